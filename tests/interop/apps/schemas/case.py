"""case.py - what the generators of app_schemas.py return, and the random values that they share.

A generator is generate_case(rng, client, conf), with the registry's client and the serializer's configuration.
"""
import math
import struct
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from confluent_kafka.schema_registry import SchemaReference

VALUES_PER_SCHEMA = 20


@dataclass
class Case:
    values: list
    serialize: Callable          # (value, context) returns the record's bytes
    check_json: Callable         # (parsed JSON from weir, value) raises if they differ
    check_record: Callable       # (bytes from weir, value, context) deserializes, and raises if they differ
    produce_flags: Sequence = ()
    invalid: Sequence = ()       # JSON values that weir must refuse


def register_reference(rng, client, name, schema):
    subject = f"reference-{rng.getrandbits(64)}"
    client.register_schema(subject, schema)
    return SchemaReference(name, subject, 1)


def draw_integer(rng, low, high):
    """Favors the limits, and covers every magnitude."""
    return rng.choice([low, high, rng.randint(low, high), rng.randint(low, high) >> rng.randint(0, high.bit_length())])


def draw_text(rng):
    return "".join(rng.choices('abcXYZ019 "\\/\n\0\x1b\x7f<é€\u2028\ufeff😀', k=rng.choice([0, 1, 3, 8, 70])))


def round_to_float(number):
    return struct.unpack("f", struct.pack("f", number))[0]


def draw_real(rng, code):
    """`code` is "f" or "d", as for struct."""
    any_bits = struct.unpack(code, rng.randbytes(struct.calcsize(code)))[0]
    special = rng.choice([0.0, -0.0, math.inf, -math.inf, math.nan])
    number = rng.choice([any_bits, special, round(rng.uniform(-1e4, 1e4), rng.randrange(6))])
    return math.nan if math.isnan(number) else round_to_float(number) if code == "f" else number

"""random_avro.py - random Avro schemas, with values for the serializer and the JSON that weir must show."""
import base64
import json
import math
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal

from apps.schemas.case import VALUES_PER_SCHEMA, Case, draw_integer, draw_real, draw_text, register_reference, round_to_float
from confluent_kafka.schema_registry import Schema
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from lib.cluster import expect_eq


@dataclass
class Type:
    name: str        # in a union
    schema: object
    draw: Callable   # returns a value and its JSON


@dataclass(eq=False)
class ShownFloat:
    """Equals each JSON number that rounds to this 32-bit value."""
    number: float

    def __eq__(self, shown):
        return isinstance(shown, float) and round_to_float(shown) == self.number


@dataclass(eq=False)
class ShownBranch:
    """Equals both forms of a union's value.  Encoding it to the same bytes proves that the form was unambiguous."""
    name: str
    value: object

    def __eq__(self, shown):
        return shown in (self.value, {self.name: self.value})


def make_scalar(name, draw, show=lambda value: value, schema=None):
    return Type(name, schema or name, lambda: (value := draw(), show(value)))


def show_bytes(value):
    return base64.b64encode(value).decode()


def show_time(value):
    places = "microseconds" if value.microsecond % 1000 else "milliseconds" if value.microsecond else "seconds"
    return value.isoformat(timespec=places).replace("+00:00", "Z")


class Generator:
    def __init__(self, rng):
        self.rng, self.n_names, self.defined = rng, 0, []

    def make_name(self, kind, outer_space):
        """Returns a full name, and a schema that states it in one of the three ways."""
        self.n_names += 1
        name, space = f"T{self.n_names}", self.rng.choice(["shop", "com.example"])
        space, attributes = self.rng.choice([(outer_space, {"name": name}), (space, {"name": f"{space}.{name}"}),
                                             (space, {"name": name, "namespace": space})])
        return f"{space}.{name}".lstrip("."), {"type": kind, **attributes}

    def make_primitive(self):
        rng = self.rng
        return rng.choice([
            make_scalar("boolean", lambda: rng.random() < 0.5),
            make_scalar("int", lambda: draw_integer(rng, -2**31, 2**31 - 1)),
            make_scalar("long", lambda: draw_integer(rng, -2**63, 2**63 - 1)),
            make_scalar("float", lambda: draw_real(rng, "f"), lambda v: ShownFloat(v) if math.isfinite(v) else json.dumps(v)),
            make_scalar("double", lambda: draw_real(rng, "d"), lambda v: v if math.isfinite(v) else json.dumps(v)),
            make_scalar("bytes", lambda: rng.randbytes(rng.choice([1, 2, 3, 1600])), show_bytes),
            make_scalar("string", lambda: draw_text(rng))])

    def make_logical(self):
        rng = self.rng
        unit, micros = rng.choice([("millis", 1000), ("micros", 1)])

        def draw_time():
            step = timedelta(microseconds=micros)
            return datetime.min + step * draw_integer(rng, 0, (datetime.max - datetime.min) // step)
        name, logical, draw, show = rng.choice([
            ("string", "uuid", lambda: uuid.UUID(bytes=rng.randbytes(16)), str),
            ("int", "date", lambda: draw_time().date(), date.isoformat),
            ("int" if unit == "millis" else "long", f"time-{unit}", lambda: draw_time().time(), show_time),
            ("long", f"timestamp-{unit}", lambda: draw_time().replace(tzinfo=UTC), show_time),
            ("long", f"local-timestamp-{unit}", draw_time, show_time)])
        return make_scalar(name, draw, show, {"type": name, "logicalType": logical})

    def make_decimal(self, space):
        precision = self.rng.randint(1, 60)
        scale, limit = self.rng.randint(0, precision), 10**precision - 1
        name, fixed = self.make_name("fixed", space)
        name, schema = self.rng.choice([(name, {**fixed, "size": precision // 2 + 1}), ("bytes", {"type": "bytes"})])
        return make_scalar(name, lambda: Decimal(f"{draw_integer(self.rng, -limit, limit)}e-{scale}"), "{:f}".format,
                           {**schema, "logicalType": "decimal", "precision": precision, "scale": scale})

    def make_enum(self, space):
        name, schema = self.make_name("enum", space)
        symbols = self.rng.sample(["NEW", "PAID", "NaN", "a", "b"], self.rng.randint(1, 5))
        return make_scalar(name, lambda: self.rng.choice(symbols), schema={**schema, "symbols": symbols})

    def make_fixed(self, space):
        (name, schema), size = self.make_name("fixed", space), self.rng.randint(1, 20)
        return make_scalar(name, lambda: self.rng.randbytes(size), show_bytes, {**schema, "size": size})

    def make_array(self, item):
        def draw():
            pairs = [item.draw() for _ in range(self.rng.randrange(4))]
            return [value for value, _ in pairs], [shown for _, shown in pairs]
        return Type("array", {"type": "array", "items": item.schema}, draw)

    def make_map(self, item):
        keys = ["int", "string", "map", draw_text(self.rng)]    # a map can look like a named branch
        return Type("map", {"type": "map", "values": item.schema},
                    lambda: draw_object(dict.fromkeys(self.rng.sample(keys, self.rng.randrange(3)), item)))

    def make_union(self, branches):
        branches.insert(self.rng.randint(0, len(branches)), make_scalar("null", lambda: None))

        def draw():
            branch = self.rng.choice(branches)
            value, shown = branch.draw()
            return (branch.name, value), ShownBranch(branch.name, shown) if len(branches) > 2 else shown
        return Type("union", [branch.schema for branch in branches], draw)

    def make_branches(self, space, depth):
        branches = {}
        for _ in range(self.rng.randint(1, 5)):
            n_defined, branch = len(self.defined), self.make_type(space, depth)
            if branch.name in (*branches, "union"):
                del self.defined[n_defined:]
            else:
                branches[branch.name] = branch
        return list(branches.values())

    def make_record(self, outer_space, depth):
        name, schema = self.make_name("record", outer_space)
        space, _, short_name = name.rpartition(".")
        fields = {f"f{i}": self.make_type(space, depth) for i in self.rng.sample(range(20), self.rng.randint(1, 6))}
        if self.rng.random() < 0.3:
            fields["next"] = self.make_union([Type(name, short_name, lambda: draw_object(fields))])
        if space:
            self.defined.append(Type(name, name, lambda: draw_object(fields)))
        return Type(name, {**schema, "fields": [{"name": key, "type": field.schema} for key, field in fields.items()]},
                    lambda: draw_object(fields))

    def make_type(self, space, depth):
        makers = [self.make_primitive] * 4 + [self.make_logical] * 2
        makers += [lambda: self.make_decimal(space), lambda: self.make_enum(space), lambda: self.make_fixed(space)]
        if self.defined:
            makers += [lambda: self.rng.choice(self.defined)]
        if depth:
            makers += [lambda: self.make_union(self.make_branches(space, depth - 1))] * 4
            makers += [lambda: self.make_record(space, depth - 1), lambda: self.make_array(self.make_type(space, depth - 1)),
                       lambda: self.make_map(self.make_type(space, depth - 1))] * 2
        return self.rng.choice(makers)()


def draw_object(types):
    pairs = {key: member.draw() for key, member in types.items()}
    return {key: value for key, (value, _) in pairs.items()}, {key: shown for key, (_, shown) in pairs.items()}


def generate_case(rng, client, conf):
    generator, references = Generator(rng), []
    for _ in range(rng.randrange(3)):
        record = generator.make_record("", 0)
        references.append(register_reference(rng, client, record.name, Schema(json.dumps(record.schema), "AVRO", [*references])))
    root = generator.make_primitive() if rng.random() < 0.15 else generator.make_record("", 3)
    schema = Schema(json.dumps({"type": root.name} if root.schema == root.name else root.schema), "AVRO", references)
    serializer, deserializer = AvroSerializer(client, schema, conf=conf), AvroDeserializer(client)
    with_prefix = AvroSerializer(client, schema, conf={"subject.name.strategy": conf["subject.name.strategy"]})

    def check_record(data, pair, context):
        original = with_prefix(pair[0], context)
        expect_eq(repr(deserializer(data, context)), repr(deserializer(original, context)), "the deserialized value")
        expect_eq(data, original, "the encoded value")
    return Case([root.draw() for _ in range(VALUES_PER_SCHEMA)], lambda pair, context: serializer(pair[0], context),
                lambda shown, pair: expect_eq(shown, pair[1], "the decoded value"), check_record)

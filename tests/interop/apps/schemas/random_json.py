"""random_json.py - random JSON Schemas and values.  The serializer decides which values are valid."""
import json

from apps.schemas.case import VALUES_PER_SCHEMA, Case, draw_integer, draw_text, register_reference
from confluent_kafka.schema_registry import Schema
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.serialization import MessageField, SerializationContext, SerializationError
from lib.cluster import expect_eq

DRAFTS = ["http://json-schema.org/draft-07/schema#", "https://json-schema.org/draft/2020-12/schema"]
KINDS = ["null", "boolean", "integer", "number", "string", "array", "object"]
KEYS = ["a", "b", "ab", "é/"]
INVALID_PER_SCHEMA = 3    # each needs a process


def draw_value(rng, depth, kind=None):
    return {
        "null": lambda: None,
        "boolean": lambda: rng.random() < 0.5,
        "integer": lambda: rng.choice([rng.randrange(5), draw_integer(rng, -2**63, 2**64 - 1)]),
        "number": lambda: rng.choice([rng.randrange(9) / 2, rng.uniform(-1, 1) * 10**rng.randint(-300, 15)]),
        "string": lambda: rng.choice([*KEYS, draw_text(rng)]),
        "array": lambda: [draw_value(rng, depth - 1) for _ in range(rng.randrange(4))],
        "object": lambda: {key: draw_value(rng, depth - 1) for key in rng.sample(KEYS, rng.randrange(4))},
    }[kind or rng.choice(KINDS if depth else KINDS[:-2])]()


def make_schema(rng, depth, refs, kind=None):
    """Returns a schema with keywords for values of this kind."""
    def make_child():
        return make_schema(rng, depth - 1, refs)

    def make_peer():
        return make_schema(rng, depth - 1, refs, kind)

    def make_bound(*keywords):
        return {rng.choice(keywords): rng.randint(1, 3)}

    if depth < 0:
        return {"type": rng.sample(KINDS, 5)}
    numbers = [lambda: make_bound("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf")]
    by_kind = {
        "integer": numbers,
        "number": numbers,
        "string": [lambda: make_bound("minLength", "maxLength"), lambda: {"pattern": rng.choice(["^a", "[0-9é]", "^..?b"])}],
        "array": [lambda: make_bound("minItems", "maxItems"), lambda: {"uniqueItems": True},
                  lambda: {"prefixItems": [make_child()]}, lambda: {rng.choice(["items", "contains"]): make_child()}],
        "object": [lambda: make_bound("minProperties", "maxProperties"), lambda: {"required": [rng.choice(KEYS)]},
                   lambda: {"properties": {key: make_child() for key in rng.sample(KEYS, 2)}},
                   lambda: {"patternProperties": {"^a": make_child()}}, lambda: {"dependentRequired": {"a": ["b"]}},
                   lambda: {rng.choice(["additionalProperties", "unevaluatedProperties", "propertyNames"]): make_child()}],
    }
    makers = 3 * by_kind[kind or rng.choice(list(by_kind))] + [
        lambda: {"type": rng.sample(KINDS, 5)},
        lambda: {"enum": [draw_value(rng, 1, kind) for _ in range(8)]},
        lambda: {rng.choice(["allOf", "anyOf", "oneOf"]): [make_peer(), make_peer()]},
        lambda: {"not": make_peer()},
        lambda: {keyword: make_peer() for keyword in ("if", "then", "else")},
        *(lambda ref=ref: {"$ref": ref} for ref in refs)]
    return {keyword: operand for make in rng.sample(makers, 2) for keyword, operand in make().items()}


def expect_same(got, value):
    """Compares texts, because 1, 1.0 and True are equal in Python."""
    expect_eq(json.dumps(got), json.dumps(value), "the value")


def generate_case(rng, client, conf):
    kind, draft = rng.choice([*KINDS[2:], "object"]), {"$schema": rng.choice(DRAFTS)}
    other = Schema(json.dumps(draft | make_schema(rng, 1, [], kind)), "JSON")
    root = {**draft, "definitions": {"d": make_schema(rng, 1, ["other.json"], kind)},
            "properties": {"v": make_schema(rng, 2, ["other.json", "#/definitions/d"], kind), "next": {"$ref": "#"}}}
    schema = Schema(json.dumps(root), "JSON", [register_reference(rng, client, "other.json", other)])
    serializer, deserializer = JSONSerializer(schema, client, conf=conf), JSONDeserializer(None, schema_registry_client=client)
    valid, invalid = [{"free": draw_value(rng, 3, "object")}], []
    for _ in range(2 * VALUES_PER_SCHEMA):
        value = {"v": draw_value(rng, 2, kind)}
        value = rng.choice([value, {"next": value}])
        try:
            serializer(value, SerializationContext("in", MessageField.VALUE, []))
            valid.append(value)
        except SerializationError:
            invalid.append(value)
    return Case(valid, serializer, expect_same, lambda data, value, context: expect_same(deserializer(data, context), value),
                invalid=invalid[:INVALID_PER_SCHEMA])

"""random_protobuf.py - random .proto files and messages.  protoc compiles them, and json_format gives the expected JSON."""
import copy
import itertools
import json
import tempfile
import uuid
from pathlib import Path

from apps.schemas.case import VALUES_PER_SCHEMA, Case, draw_integer, draw_real, draw_text, register_reference
from confluent_kafka.schema_registry import Schema, prefix_schema_id_serializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from grpc_tools import protoc  # Debian's protoc has no editions
from lib.cluster import expect_eq

KEYS = ["bool", "string", *(kind + bits for kind in ("int", "uint", "sint", "fixed", "sfixed") for bits in ("32", "64"))]
SCALARS = [*KEYS, "bytes", "float", "double"]
TOOLS = Path(protoc.__file__).parent
INCLUDES = [TOOLS / "_proto", TOOLS.parent]
IMPORTS = [*(f"google/protobuf/{name}.proto" for name in "any duration empty field_mask struct timestamp wrappers".split()),
           *(f"google/type/{path.name}" for path in sorted(TOOLS.parent.glob("google/type/*.proto")))]
FEATURES = {"field_presence": ["EXPLICIT", "IMPLICIT"], "repeated_field_encoding": ["PACKED", "EXPANDED"],
            "message_encoding": ["LENGTH_PREFIXED", "DELIMITED"]}


def compile_files(texts):
    """Returns a pool with these files and IMPORTS."""
    pool = descriptor_pool.DescriptorPool()
    with tempfile.TemporaryDirectory() as folder:
        for name, text in texts.items():
            Path(folder, name).write_text(text)
        args = ["protoc", *(f"-I{path}" for path in [folder, *INCLUDES]), f"-o{folder}/set", *IMPORTS, *texts]
        expect_eq(protoc.main(args), 0, f"protoc's exit code for {texts}")
        for file in descriptor_pb2.FileDescriptorSet.FromString(Path(folder, "set").read_bytes()).file:
            pool.Add(file)
    return pool


BUILT_IN = {f"{file.package}.{name}": file.name for file in map(compile_files({}).FindFileByName, IMPORTS)
            for name in sorted([*file.message_types_by_name, *file.enum_types_by_name])}


class ProtoFile:
    """`imported` maps the types that fields may have to their files."""

    def __init__(self, rng, package, imported):
        self.rng, self.package, self.imported = rng, package, imported
        self.syntax, self.serials = rng.choice(["proto2", "proto3", "2023"]), itertools.count()
        self.messages, self.imports = [], set()
        lines = [f"enum E {{ ZERO = 0; LOW = {draw_integer(rng, -2**31, -1)}; HIGH = 0x7f; }}"]
        lines += [self.make_message(package, 2) for _ in range(rng.randint(1, 2))]
        if self.syntax == "2023":
            lines += [f"option features.{name} = {rng.choice(values)};" for name, values in FEATURES.items()]
        self.text = "\n".join([f'{"edition" if self.syntax == "2023" else "syntax"} = "{self.syntax}";', f"package {package};",
                               *(f'import "{name}";' for name in sorted(self.imports)), *lines])

    def draw_type(self):
        own = self.rng.choice([*self.messages, f"{self.package}.E"])
        spellings = [own, "." + own, own.removeprefix(self.package + ".")]
        name = self.rng.choice(self.rng.choice([SCALARS, SCALARS, spellings, list(self.imported), list(self.imported)]))
        if name in self.imported:
            self.imports.add(self.imported[name])
        return name

    def make_field(self, number, in_oneof=False):
        rng, kind, name = self.rng, self.draw_type(), f"field_no{next(self.serials)}"
        labels = {"proto2": ["optional", "required" if kind in SCALARS else "optional"], "proto3": ["optional", ""], "2023": ["", ""]}
        label = "" if in_oneof else rng.choice([*labels[self.syntax], "repeated", "map"])
        options = ["deprecated = false", f'json_name = "other{number}"']
        if label == "map":
            label, kind = "", f"map<{rng.choice(KEYS)}, {kind}>"
        elif self.syntax == "proto2" and rng.random() < 0.1 and label != "required":
            return f"{label} group G{next(self.serials)} = {number} {{ optional {kind} {name} = 1; }}"
        elif label == "repeated" and kind in SCALARS and kind not in ("string", "bytes"):
            options = ([f"features.repeated_field_encoding = {value}" for value in FEATURES["repeated_field_encoding"]]
                       if self.syntax == "2023" else ["packed = true", "packed = false"])
        elif self.syntax == "2023" and kind in SCALARS and not label and not in_oneof:
            options = [f"features.field_presence = {value}" for value in [*FEATURES["field_presence"], "LEGACY_REQUIRED"]]
        return f"{label} {kind} {name} = {number} {rng.choice(['', f'[{rng.choice(options)}]'])};"

    def make_message(self, scope, depth):
        rng, name = self.rng, f"M{next(self.serials)}"
        self.messages.append(f"{scope}.{name}")
        parts = [self.make_message(f"{scope}.{name}", depth - 1) for _ in range(rng.randint(0, depth))]
        numbers = rng.sample([*range(1, 20), 2048, 2**29 - 1], rng.randint(3, 14))
        parts += [self.make_field(number) for number in numbers[2:]]
        parts.append(f"oneof choice {{ {' '.join(self.make_field(number, True) for number in numbers[:2])} }}")
        rng.shuffle(parts)
        return "\n".join([f"message {name} {{", *parts, "}"])


def draw_scalar(rng, field):
    if enum := field.enum_type:
        unknown = [] if enum.is_closed or enum.name == "NullValue" else [-77]
        return rng.choice([value.number for value in enum.values] + unknown)
    return {
        field.CPPTYPE_BOOL: lambda: rng.random() < 0.5,
        field.CPPTYPE_INT32: lambda: draw_integer(rng, -2**31, 2**31 - 1),
        field.CPPTYPE_INT64: lambda: draw_integer(rng, -2**63, 2**63 - 1),
        field.CPPTYPE_UINT32: lambda: draw_integer(rng, 0, 2**32 - 1),
        field.CPPTYPE_UINT64: lambda: draw_integer(rng, 0, 2**64 - 1),
        field.CPPTYPE_FLOAT: lambda: draw_real(rng, "f"),
        field.CPPTYPE_DOUBLE: lambda: draw_real(rng, "d"),
        field.CPPTYPE_STRING: lambda: draw_text(rng) if field.type == field.TYPE_STRING else rng.randbytes(rng.randrange(6)),
    }[field.cpp_type]()


def fill_field(rng, message, field, depth):
    target = getattr(message, field.name)
    if field.message_type and field.message_type.GetOptions().map_entry:
        key, value = field.message_type.fields
        if value.message_type:
            fill_message(rng, target[draw_scalar(rng, key)], depth)
        else:
            target[draw_scalar(rng, key)] = draw_scalar(rng, value)
    elif field.message_type:
        fill_message(rng, target.add() if field.is_repeated else target, depth)
    elif field.is_repeated:
        target.append(draw_scalar(rng, field))
    else:
        setattr(message, field.name, draw_scalar(rng, field))


def fill_message(rng, message, depth):
    message.SetInParent()
    nanos = rng.choice([0, 5 * 10**8, 1000, rng.randrange(10**9)])
    match message.DESCRIPTOR.name:
        case "Timestamp":
            message.seconds, message.nanos = draw_integer(rng, -62135596800, 253402300799), nanos
        case "Duration":
            sign = rng.choice([-1, 1])
            message.seconds, message.nanos = sign * draw_integer(rng, 0, 315576000000), sign * nanos
        case "FieldMask":
            message.paths.extend(rng.sample(["id", "user.first_name", "a_b_c"], rng.randrange(4)))
        case "Value":
            json_format.ParseDict(rng.choice([None, False, 0, rng.random(), draw_text(rng), [], {}, [{"": [None]}]]), message)
        case "Any":
            name = "google.protobuf." + rng.choice(["Any", "Duration", "Empty", "Value", "Int64Value"])
            message.Pack(draw_message(rng, message.DESCRIPTOR.file.pool, rng.choice([name, "shop.orders.M0"]), 0))
        case _:
            for field in message.DESCRIPTOR.fields:
                if field.is_required or ((depth or not field.message_type) and rng.random() < 0.7):
                    for _ in range(rng.randint(1, 3) if field.is_repeated else 1):
                        fill_field(rng, message, field, depth - 1)
    return message


def draw_message(rng, pool, name, depth):
    return fill_message(rng, message_factory.GetMessageClass(pool.FindMessageTypeByName(name))(), depth)


def format_json(value):
    """Texts are compared, because True equals 1 and 0.0 equals -0.0 in Python."""
    return json.dumps(json.loads(json.dumps(value), parse_int=float), sort_keys=True)


def generate_case(rng, client, conf):
    other = ProtoFile(rng, "shop.common", BUILT_IN)
    root = ProtoFile(rng, "shop.orders", BUILT_IN | {name.removeprefix("shop."): "other.proto" for name in other.messages})
    pool, name = compile_files({"other.proto": other.text, "root.proto": root.text}), rng.choice(root.messages)
    values = [draw_message(rng, pool, name, 2) for _ in range(VALUES_PER_SCHEMA)]
    is_text, written = rng.random() < 0.5, None

    def write_id(payload, context, schema_id):
        """The serializer registers only descriptors, so the text is added as the next version."""
        nonlocal written
        if written is None:
            written = copy.copy(schema_id)
            if is_text:
                reference = register_reference(rng, client, "other.proto", Schema(other.text, "PROTOBUF"))
                text = client.register_schema_full_response(conf["subject.name.strategy"](), Schema(root.text, "PROTOBUF", [reference]))
                written.id, written.guid = text.schema_id, uuid.UUID(text.guid)
        return conf.get("schema.id.serializer", prefix_schema_id_serializer)(payload, context, written)

    def convert_message(message):
        return json_format.MessageToDict(message, preserving_proto_field_name=True, descriptor_pool=pool)

    def check_json(got, value):
        expect_eq(format_json(got), format_json(convert_message(value)), "the value")

    def check_record(data, value, context):
        check_json(convert_message(ProtobufDeserializer(type(value))(data, context)), value)
        prefix = written.id_to_bytes()
        expect_eq(data[:len(prefix)], prefix, "the schema id and the message indexes")
        # Map entries have no order, so only the order of the bytes may differ.
        expect_eq(sorted(data[len(prefix):]), sorted(value.SerializeToString()), "the payload's bytes")

    serializer = ProtobufSerializer(type(values[0]), client, conf | {"schema.id.serializer": write_id})
    return Case(values, serializer, check_json, check_record, ("--value-message", name))

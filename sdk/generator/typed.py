"""What Go and Java share: both declare a type for each object, and know when a member is absent."""
from .schema import METHODS, SCHEMAS, WRAPPERS, Schema, is_named, parameters, pascal, resolve

# The enumerations that get constants. Their members stay strings, so that newer values pass.
ENUMS = {name: one["enum"] for name, one in SCHEMAS.items() if "enum" in one}
EVENTS = [one["$ref"].split("/")[-1] for one in SCHEMAS["Event"]["oneOf"]]


def classify(schema: Schema) -> tuple[str, Schema]:
    """The kind of a value, apart from null, and its schema. An object's kind is its name."""
    name, schema = str(schema.get("$ref", "")).split("/")[-1], resolve(schema)
    if name and is_named(schema) or name in ("Metadata", "Point"):
        return name, schema
    if "oneOf" in schema:
        (only,) = (one for one in schema["oneOf"] if one.get("type") != "null")
        return classify(only)
    if schema.get("x-amount"):
        return "overdraft" if "unlimited" in schema["pattern"] else "amount", schema
    if name == "Scale":
        return "scale", schema
    untyped = "string" if "enum" in schema else "any"
    return schema.get("format") or schema.get("type") or untyped, schema


def is_nullable(schema: Schema) -> bool:
    return any(one.get("type") == "null" for one in resolve(schema).get("oneOf", []))


def is_given(schema: Schema) -> bool:
    """Whether the application passes this object in."""
    return schema.get("additionalProperties") is False


def parameter_types() -> dict[str, tuple[str, Schema]]:
    """For each method and wrapper that has parameters: the name of their type, and its schema."""
    return {name: (pascal(name) + "Params", parameters(name)) for name in [*METHODS, *WRAPPERS]
            if parameters(name)["properties"]}


def describe(member: Schema) -> str:
    """The documentation of a member, with its allowed values."""
    text, values = str(member.get("description", "")), member.get("enum", [])
    if len(values) > 1 and not all(value in text for value in values):
        text = f"{text}; " * bool(text) + "one of " + ", ".join(values)
    return text

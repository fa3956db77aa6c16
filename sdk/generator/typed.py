"""What Go and Java share: both declare a type for each object, and know when a member is absent."""
from .schema import METHODS, SCHEMAS, WRAPPERS, Schema, is_named, parameters, pascal, resolve

# The enumerations that get constants. Their members stay strings, so that newer values pass.
ENUMS = {name: one["enum"] for name, one in SCHEMAS.items() if "enum" in one}
EVENTS = [one["$ref"].split("/")[-1] for one in SCHEMAS["Event"]["oneOf"]]
# More constants, for plain strings: the method and the parameter that list their values.
CHOICES = {"AccountState": ("account.update", "state"), "NormalSide": ("account.open", "normal"),
           "UserRole": ("user.create", "role"), "UserPermission": ("user.create", "may"),
           "LimitPeriod": ("rule.create", "per"), "RuleSide": ("rule.create", "each"),
           "BatchMode": ("payment.batch", "mode")}
# The fields that decide what kind of payment a request is, and how much it moves.
DECISIVE = "hold_seconds refund capture release raise lower amount amounts keep".split()
OBJECTS = {
    "Account": "an account, with its settings and balances",
    "AccountBalance": "the balance of an account after a payment",
    "Approval": "the approvals that one rule requires, and the users who gave them",
    "BackupCheck": "the result of a check of a backup",
    "BatchItem": "one payment of a batch, with the fields of payment.create",
    "BatchOutcome": "the result or the error of one item of a batch",
    "BatchRefusal": "an item of a batch that failed, and why",
    "BatchResult": "the result of an item of a batch that succeeded",
    "BusyClient": "what one client uses of a node",
    "Condition": "a test of an account that must pass, or the payment is refused",
    "Currency": "a currency and its number of decimals",
    "ErrorData": "the part of an error for programs: its code, details, and whether to retry",
    "ErrorOriginal": "the earlier request that a request conflicts with",
    "Key": "an API key of a user, without its secret",
    "Leg": "one movement of a payment, from a debit account to a credit account",
    "LegResult": "one movement of a payment, as the ledger recorded it",
    "Mandate": "a permission for a user to pay from accounts that are not its own",
    "NewestBackup": "the newest backup that is known",
    "OffSiteCopy": "the newest backup that was copied off site",
    "NodeClock": "the state of a node's clock",
    "NodeStatus": "the state of one node of the cluster",
    "Payment": "a recorded payment of any kind, with its current status",
    "Problem": "a health problem of the cluster or a node",
    "RecentErrors": "a summary of a node's recent errors",
    "RpcError": "an error as a node reports it",
    "Rule": "a limit on what accounts pay, receive or hold",
    "Simulated": "what one payment of a simulation would do",
    "SimulatedItem": "one payment of a simulation, whose id is optional",
    "StatementLine": "one line of an account's statement",
    "Sums": "the summed balances of the accounts with one normal side",
    "Total": "the totals of one currency",
    "User": "a user, with its role, accounts and API keys",
}


def classify(schema: Schema) -> tuple[str, Schema]:
    """The kind of a value, apart from null, and its schema. An object's kind is its name."""
    name, schema = str(schema.get("$ref", "")).split("/")[-1], resolve(schema)
    if name and is_named(schema) or name in ("Metadata", "Point"):
        return name, schema
    if "oneOf" in schema:
        (only,) = (one for one in schema["oneOf"] if one.get("type") != "null")
        return classify(only)
    if schema.get("x-amount"):  # for x-unlimited, the parameters have a flag of their own
        is_overdraft = "unlimited" in schema["pattern"] and "x-unlimited" not in schema
        return "overdraft" if is_overdraft else "amount", schema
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


def summarize(name: str) -> str:
    """What a named object is, as a noun phrase."""
    for method, one in METHODS.items():
        if name == pascal(method) + "Result":
            return f"the result of {method}. {one['summary']}"
    if name in EVENTS:
        return "an event of the type " + " or ".join(SCHEMAS[name]["properties"]["type"]["enum"])
    if name not in OBJECTS:
        raise SystemExit(f"generate: describe {name} in OBJECTS of sdk/generator/typed.py")
    return OBJECTS[name]


def choices(name: str) -> list[str]:
    method, field = CHOICES[name]
    member = resolve(parameters(method)["properties"][field])
    return list(resolve(member.get("items", member))["enum"])


def foreign_fields(name: str) -> list[str]:
    """The fields which show that stored JSON was not meant for this wrapper."""
    if name not in WRAPPERS or name == "follow":
        return []
    return [field for field in DECISIVE if field not in parameters(name)["properties"]]

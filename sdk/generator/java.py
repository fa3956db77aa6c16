"""Java: a record for each result, a fluent class for each set of parameters, and the methods."""
import html
import re
from typing import Iterable, Iterator

from .schema import (ADVICE, CONTINUED, METHODS, NOTICE, READS, SCHEMAS, TOP, UPDATES, VERSION,
                     WRAPPERS, Schema, fill, groups, lower_camel, members, named_schemas, not_null,
                     pascal, row)
from .typed import (CHOICES, ENUMS, EVENTS, choices, classify, describe, foreign_fields, is_given,
                    is_nullable, parameter_types, summarize)

PACKAGE = "sdk/java/src/main/java/payledger"
MODEL = f"{PACKAGE}/model"
PLAIN = {"string": "String", "uuid": "UUID", "integer": "Long", "scale": "Integer",
         "boolean": "Boolean", "date-time": "Instant", "amount": "BigInteger", "any": "JsonNode",
         "overdraft": "Overdraft", "Metadata": "ObjectNode", **dict.fromkeys(ENUMS, "String")}
PRIMITIVES = {"Long": "long", "Integer": "int", "Boolean": "boolean"}
ABSENT = {"long": "0L", "int": "0", "boolean": "false"}
MODES = {"reserve": "HELD", "reserve_more": "RAISED", "payment.batch": "TALLIED",
         **dict.fromkeys(CONTINUED, "CONTINUED")}
IMPORTS = [f"{package}.{name}" for package, names in {
    "com.fasterxml.jackson.annotation": "JsonCreator JsonIgnore JsonInclude JsonProperty",
    "com.fasterxml.jackson.databind": "JsonNode node.ObjectNode",
    "java": "math.BigInteger time.Instant", "payledger": "Overdraft Params",
    "java.util": "ArrayList List Map Set UUID concurrent.CompletableFuture function.Function",
}.items() for name in names.split()]


# A further component would break the programs that construct this record.
ENDED_METHOD = """
  /** Returns the indexes of the resent holds that have ended and reserve nothing. */
  @JsonProperty(value = "ended", access = JsonProperty.Access.READ_ONLY)
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  public List<Long> ended() {
    List<Long> found = new ArrayList<>();
    for (int i = 0; results != null && i < results.size(); i++) {
      BatchResult item = results.get(i).result();
      if (item != null && PaymentKind.HOLD.equals(item.kind())
          && !List.of(PaymentStatus.HELD, PaymentStatus.PENDING).contains(item.status())) {
        found.add((long) i);
      }
    }
    return found;
  }
"""


def camel(name: str) -> str:
    name = lower_camel(name)
    return {"final": "finalOnly", "wait": "waitForEvents"}.get(name, name)


def escaped(text: str) -> str:
    text = html.escape(text, False).replace("*/", "*&#47;").replace("@", "&#64;")
    return text.replace("\\", "&#92;")


def javadoc(text: str, indent: str = "", tags: Iterable[str] = ()) -> str:
    text = escaped(text)
    if block := "".join(fill(f"@{escaped(tag)}", f"{indent} * ") for tag in tags):
        first = fill(f"{text[0].upper()}{text[1:]}.", f"{indent} * ", "")
        return f"{indent}/**\n{first}{indent} *\n{block}{indent} */\n"
    lines = fill(f"/** {text[0].upper()}{text[1:]}.\0*/", indent, " * ") if text else ""
    return lines.replace("\0", " ")


def spell(schema: Schema, primitive: bool = False) -> str:
    kind, schema = classify(schema)
    if kind == "array":
        return f"List<{spell(schema['items'])}>"
    if kind == "object":
        return f"Map<String, {spell(schema.get('additionalProperties', {}))}>"
    text = PLAIN.get(kind, kind)
    return PRIMITIVES.get(text, text) if primitive else text


def component(member: Schema, required: bool) -> str:
    """The type of a record's component. An absent flag is false."""
    return spell(member, (required or spell(member) == "Boolean") and not is_nullable(member))


def record(name: str, summary: str, schema: Schema) -> Iterator[str]:
    components = []
    for field, member, required, _ in members(schema):
        marks = f'@JsonProperty("{field}")' + " @JsonInclude" * (required and is_nullable(member))
        components.append(f"\n    {marks} {component(member, required)} {camel(field)}")
    yield javadoc(summary + ". An absent member is null, or false for a flag", tags=[
        f"param {camel(field)} {describe(member)}" for field, member, _, text in members(schema)
        if text])
    parent = " implements Event" * (name in EVENTS)
    body = ENDED_METHOD if name == "PaymentBatchResult" else ""
    yield f"public record {name}({','.join(components)}){parent} {{{body}}}\n"


def setters(name: str, field: str, member: Schema) -> Iterator[str]:
    kind, text = classify(member)[0], spell(member, True)
    forms = [(text, "set", "value")]
    if kind == "Point":
        forms = [("long", "set", "value"), ("Instant", "set", "value")]
    elif kind == "Metadata":
        forms.append(("Map<String, ?>", "set", "value"))
    elif kind == "amount":
        forms = [("long", "setAmount", "BigInteger.valueOf(value)"), (text, "setAmount", "value")]
    elif text == "List<BigInteger>":
        forms = [(text, "setAmounts", "value")]
    elif text.startswith("List<"):
        forms.append((text[5:-1] + "...", "set", "List.of(value)"))
    if "x-unlimited" in member:
        yield (f"\n  /** Sets no {field}. */\n  public {name} unlimited() {{\n"
               f'    set("{field}", "unlimited");\n    return this;\n  }}\n')
    for given, setter, value in forms:
        if "x-not-null" in member and (setter, value) == ("set", "value") and given not in ABSENT:
            setter = "setNotNull"
        yield "\n" + javadoc(describe(member), "  ")
        yield (f"  public {name} {camel(field)}({given} value) {{\n"
               f'    {setter}("{field}", {value});\n    return this;\n  }}\n')


def fluent(name: str, summary: str, schema: Schema, method: str = "") -> Iterator[str]:
    foreign = "".join(f', "{field}"' for field in foreign_fields(method))
    required = [field for field, _, needed, _ in members(schema) if needed]
    yield javadoc(summary + f". Required: {', '.join(map(camel, required))}" * bool(required))
    yield (f"public final class {name} extends Params {{\n  /** Starts without any field. */\n"
           f"  public {name}() {{\n    super({', '.join(map(quoted, required))});\n  }}\n\n"
           "  /** Restores what {@link #toJson} returned. */\n"
           "  @JsonCreator(mode = JsonCreator.Mode.DELEGATING)\n"
           f"  public {name}(ObjectNode json) {{\n    this();\n"
           f"    restore(json{foreign});\n  }}\n")
    if foreign or method == "payment.create":
        for item, user in (("BatchItem", "batch"), ("SimulatedItem", "simulation")):
            yield (f"\n  /** Returns the payment as an item of a {user}. */\n"
                   f"  public {item} to{item}() {{\n    return new {item}(toJson());\n  }}\n")
    for field, member, _, _ in members(schema):
        yield from setters(name, field, member)
        if name == "Condition" or field == "id":  # results contain conditions
            yield (f"\n  /** Returns the field {field}, or null. */\n"
                   f"  public {spell(member)} {camel(field)}() {{\n"
                   f'    return get("{field}", {spell(member)}.class);\n  }}\n')
    yield "}\n"


def quoted(text: str) -> str:
    return f'"{text}"'


def constants(name: str) -> Iterator[str]:
    yield javadoc(f"The values of {name}. They are strings, because a newer server may send others")
    yield f"public final class {name} {{\n"
    for value in ENUMS.get(name) or choices(name):
        yield f'  public static final String {value.upper().replace(".", "_")} = "{value}";\n'
    yield f"\n  private {name}() {{}}\n}}\n"


def event() -> Iterator[str]:
    yield javadoc("A change of the ledger. Test for its record with instanceof")
    yield "public interface Event {\n"
    common = {field: spell(member, True) for field, member, _, _ in members(SCHEMAS[EVENTS[0]])
              if all(field in SCHEMAS[one]["required"] for one in EVENTS)}
    yield "".join(f"  {kind} {field}();\n\n" for field, kind in common.items())
    yield """  /**
   * Whether a payment is refused for good. An item of an aborted atomic batch also appears as
   * payment.refused, but its id may be posted later.
   */
  @JsonIgnore
  default boolean isFinalRefusal() {
    return this instanceof PaymentEvent event && type().equals(EventType.PAYMENT_REFUSED)
        && event.error() != null && Boolean.TRUE.equals(event.error().data().recorded());
  }

  /** An event whose type is newer than this library. */
"""
    components = ", ".join(f"{kind} {field}" for field, kind in common.items())
    yield fill(f"record Unknown({components}, JsonNode json) implements Event {{}}", "  ") + "}\n"


def methods(name: str, indent: str) -> Iterator[str]:
    protocol = name if name in METHODS else "payment.create"
    verb, result = lower_camel(name.split(".")[-1]), pascal(protocol) + "Result"
    summary = METHODS[name]["summary"] if name in METHODS else WRAPPERS[name][3]
    forms = [("", "null")]
    if name in parameter_types():
        kind, schema = parameter_types()[name]
        forms = forms * (not schema["required"]) + [(f"{kind} params", "params")]
    mode = "POSTED" if name in WRAPPERS and WRAPPERS[name][2] else MODES.get(name, "PLAIN")
    for given, passed in forms:
        arguments = f'"{protocol}", {passed}, {result}.class'
        blocking = (result, f"invoke({arguments}, Mode.{mode})", summary)
        later = f"Like {verb}, without blocking"
        if rows := METHODS[protocol].get("x-rows"):
            blocking = (f"Listing<{spell(row(name))}, {result}>",
                        f"listing({arguments}, {result}::{camel(rows)})", summary)
            later = "Fetches one page without blocking. Pass its cursor to get the next"
        future = (f"CompletableFuture<{result}>", f"invokeAsync({arguments}, Mode.{mode})", later)
        for suffix, (returns, body, text) in (("", blocking), ("Async", future)):
            yield f"\n{javadoc(text, indent)}"
            yield (f"{indent}public {returns} {verb}{suffix}({given}) {{\n"
                   f"{indent}  return {body};\n{indent}}}\n")


def api() -> Iterator[str]:
    yield "/** The methods of the protocol. {@link Client} implements them. */\n"
    yield "public abstract class Api {\n"
    for name, values in (("READS", READS), ("UPDATES", UPDATES)):
        listed = ", ".join(map(quoted, values))
        yield fill(f"static final Set<String> {name} = Set.of({listed});", "  ")
    yield "  static final Map<String, List<String>> NOT_NULL = Map.ofEntries("
    yield ",".join(f'\n      Map.entry("{name}", List.of({", ".join(map(quoted, fields))}))'
                   for name, fields in not_null().items()) + ");\n"
    yield "  static final Map<String, String> ADVICE = Map.of("
    yield ",".join(f'\n      "{name}", "{text}"' for name, text in ADVICE.items()) + ");\n"
    yield "  static final Map<String, Class<? extends Event>> EVENTS = Map.ofEntries("
    yield ",".join(f'\n      Map.entry("{value}", {name}.class)' for name in EVENTS
                   for value in SCHEMAS[name]["properties"]["type"]["enum"]) + ");\n"
    yield """
  /** What happens to a result. */
  enum Mode {
    PLAIN,
    POSTED, // a payment that is not posted fails
    HELD, // a hold that is not held fails
    RAISED, // a raise fails unless its hold is held
    TALLIED, // a batch gets its counts and its list of refusals
    CONTINUED // the cursor is followed to its end
  }

  Api() {}

  abstract <T> T invoke(String method, Params params, Class<T> type, Mode mode);

  abstract <T> CompletableFuture<T> invokeAsync(
      String method, Params params, Class<T> type, Mode mode);

  abstract <R, P> Listing<R, P> listing(
      String method, Params params, Class<P> type, Function<P, List<R>> rows);
"""
    for name in WRAPPERS:
        if name != "follow":
            yield from methods(name, "  ")
    for group, names in groups().items():
        kind = pascal(group) + "Methods"
        yield (f"\n  /** Returns the methods of the group {group}. */\n"
               f"  public {kind} {group}() {{\n    return new {kind}();\n  }}\n\n"
               f"  /** The methods of the group {group}. */\n  public final class {kind} {{\n"
               f"    private {kind}() {{}}\n")
        for name in names:
            yield from methods(name, "    ")
        yield "  }\n"
    yield "}\n"


def decoded(schema: Schema, json: str, records: list[str]) -> str:
    """The expression that converts a JsonNode. It adds the records that it needs to the list."""
    kind, schema = classify(schema)
    if kind == "array":
        return f"Json.list({json}, item -> {decoded(schema['items'], 'item', records)})"
    if kind in PLAIN:
        return f"Json.scalar({json}, {PLAIN[kind]}.class)"
    if kind not in records:
        records.append(kind)
    return f"read{kind}({json})"


def decoders() -> Iterator[str]:
    yield javadoc("Builds the result of a payment as Json.bind would, but without reflection")
    yield "final class Decoders {\n  private Decoders() {}\n"
    records = ["PaymentCreateResult"]
    for name in records:
        cases, names = "", []
        yield (f"\n  static {name} read{name}(JsonNode json) {{\n    if (!json.isObject()) {{\n"
               f"      return Json.bind(json, {name}.class);\n    }}\n")
        for field, member, required, _ in members(named_schemas()[name]):
            absent = ABSENT.get(component(member, required))
            yield f"    {spell(member)} {camel(field)} = null;\n"
            names.append(f"{camel(field)} == null ? {absent} : " * bool(absent) + camel(field))
            cases += f'        case "{field}" -> {camel(field)} = '
            cases += decoded(member, "value", records) + ";\n"
        yield ("    for (var members = json.fields(); members.hasNext(); ) {\n"
               "      var member = members.next();\n      JsonNode value = member.getValue();\n"
               f"      switch (member.getKey()) {{\n{cases}        default -> {{}}\n"
               "      }\n    }\n")
        yield fill(f"return new {name}({', '.join(names)});", "    ") + "  }\n"
    yield "}\n"


def source(package: str, parts: Iterable[str], imports: list[str]) -> str:
    body = "".join(parts)
    words = set(re.findall(r"\w+", re.sub(r"(?s)/\*.*?\*/", "", body)))
    used = "".join(f"import {one};\n" for one in sorted(imports)
                   if one.rpartition(".")[2] in words and one.rpartition(".")[0] != package)
    return f"// {NOTICE}\npackage {package};\n\n" + f"{used}\n" * bool(used) + body


def outputs() -> dict[str, str]:
    model = {name: constants(name) for name in [*ENUMS, *CHOICES]} | {"Event": event()}
    for name, schema in named_schemas(ended=False).items():
        if "properties" in schema:
            about = (name, summarize(name), schema)
            model[name] = fluent(*about) if is_given(schema) else record(*about)
    for method, (name, schema) in parameter_types().items():
        called = method if method in METHODS else lower_camel(method)
        model[name] = fluent(name, f"The parameters of {called}", schema, method)
    files = {f"{MODEL}/{name}.java": source("payledger.model", parts, IMPORTS)
             for name, parts in model.items()}
    imports = IMPORTS + [f"payledger.model.{name}" for name in model]
    for name, parts in (("Api", api()), ("Decoders", decoders())):
        files[f"{PACKAGE}/{name}.java"] = source("payledger", parts, imports)
    files["sdk/java/pom.xml"] = re.sub("<version>.*</version>", f"<version>{VERSION}</version>",
                                       (TOP / "sdk/java/pom.xml").read_text(), count=1)
    return files

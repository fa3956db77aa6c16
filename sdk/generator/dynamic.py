"""TypeScript and Python, whose types describe plain objects and are spelled alike."""
import json
import keyword
import re
import sys
from typing import Iterable, Iterator

from .schema import (ADVICE, CONTINUED, METHODS, NOTICE, READS, REMOVED, TOP, UPDATES, VERSION,
                     WRAPPERS, Schema, amount_names, fill, groups, is_named, lower_camel, members,
                     named_schemas, not_null, parameters, pascal, resolve, row)
from .typed import is_given

# The client's function for each method that needs more than `call`.
THROUGH = {"payment.batch": "tallied", **dict.fromkeys(CONTINUED, "finish")}
# A node rejects null in these only for a refund, a capture or a sweep.
SOMETIMES_NOT_NULL = ("amount", "amounts", "total")


def spell(schema: Schema, python: bool, given: bool, prefix: str = "") -> str:
    """The type of a schema. `given`: the application passes the value in."""
    def pick(in_python: str, in_typescript: str) -> str:
        return in_python if python else in_typescript

    def inner(one: Schema) -> str:
        return spell(one, python, given, prefix)

    if "$ref" in schema and is_named(resolve(schema)):
        return prefix + str(schema["$ref"]).split("/")[-1]
    schema = resolve(schema)
    kind = schema.get("type")
    if "properties" in schema:
        sys.exit(f"generate: give this object a name in components.schemas: {schema}")
    if schema.get("x-amount"):
        unlimited = "unlimited" in schema["pattern"]
        return pick("int" + ' | Literal["unlimited"]' * unlimited,
                    "bigint" + " | 'unlimited'" * unlimited)
    if "enum" in schema:
        return pick(f"Literal{json.dumps(schema['enum'])}", " | ".join(map(repr, schema["enum"])))
    if "oneOf" in schema:
        return " | ".join(map(inner, schema["oneOf"]))
    if kind == "array":
        item = inner(schema["items"])
        return pick(f"{'Sequence' if given else 'List'}[{item}]",
                    "readonly " * given + (f"({item})[]" if "|" in item else f"{item}[]"))
    if kind == "object":
        value = inner(schema.get("additionalProperties", {}))
        return pick(f"{'Mapping' if given else 'Dict'}[str, {value}]", f"Record<string, {value}>")
    if given and schema.get("format") == "date-time":
        return pick("str | datetime", "string | Date")
    if given and schema.get("format") == "uuid":
        return pick("str | UUID", "string")
    return pick(*{"string": ("str", "string"), "integer": ("int", "number"),
                  "boolean": ("bool", "boolean"), "null": ("None", "null"),
                  None: ("Any", "unknown")}[kind])


def jsdoc(text: str, indent: str) -> str:
    lines = fill(f"/** {text.replace('*/', '* /')}\0*/", indent, " * ") if text else ""
    return lines.replace("\0", " ")


def typescript_types() -> Iterator[str]:
    given = {pascal(name) + "Params": parameters(name) for name in [*METHODS, *WRAPPERS]}
    for name, schema in (named_schemas() | given).items():
        if "properties" not in schema:
            yield "\n" + fill(f"export type {name} = {spell(schema, False, False)}", more="  ")
        elif schema["properties"]:
            is_given = schema.get("additionalProperties") is False
            yield f"\nexport interface {name} {{\n"
            for field, member, required, text in members(schema):
                absent = " | undefined" * (is_given and not required and "x-not-null" not in member)
                yield jsdoc(text, "  ") + fill(
                    f"{field}{'?' * (not required)}: {spell(member, False, is_given)}{absent}",
                    "  ", "  ")
            yield "}\n"


def typescript_api() -> Iterator[str]:
    yield """import type { Listing } from '../listing.js'
import type { CallOptions } from '../options.js'
import type * as t from './types.js'

export abstract class Api {
  abstract call(method: string, params?: object, options?: CallOptions): Promise<unknown>
  protected abstract wrap(name: string, params: object, options?: CallOptions):
  Promise<t.PaymentCreateResult>
  protected abstract list<Row, Page>(method: string, member: string, params?: object,
    options?: CallOptions): Listing<Row, Page>
  protected abstract finish(method: string, params: object, options?: CallOptions): Promise<unknown>
  protected abstract tallied(method: string, params: object, options?: CallOptions):
  Promise<unknown>
"""
    for name, (_, _, _, summary) in WRAPPERS.items():
        if summary:
            name = lower_camel(name)
            yield "\n" + jsdoc(f"{summary}.", "  ")
            yield (f"  {name}(params: t.{name[0].upper()}{name[1:]}Params, "
                   f"options?: CallOptions):\n  Promise<t.PaymentCreateResult> {{\n"
                   f"    return this.wrap('{name}', params, options)\n  }}\n")
    for group, names in groups().items():
        yield f"\n  readonly {group} = {{\n"
        for name in names:
            schema, result = parameters(name), f"t.{pascal(name)}Result"
            given = f"t.{pascal(name)}Params" if schema["properties"] else "Record<string, never>"
            returns = f"Promise<{result}>"
            through = THROUGH.get(name, "call")
            body = f"this.{through}('{name}', params, options) as {returns}"
            if "x-rows" in METHODS[name]:
                returns = f"Listing<{spell(row(name), False, False, 't.')}, {result}>"
                body = f"this.list('{name}', '{METHODS[name]['x-rows']}', params, options)"
            yield (f"{jsdoc(METHODS[name]['summary'] + '.', '    ')}    {name.split('.')[1]}: "
                   f"(params{'?' * (not schema['required'])}: {given}, options?: CallOptions):\n"
                   f"    {returns} =>\n      {body},\n")
        yield "  }\n"
    yield "}\n"


def tables(python: bool) -> Iterator[str]:
    yield f'\nVERSION = "{VERSION}"\n' if python else f"\nexport const VERSION = '{VERSION}'\n"
    sets = {"AMOUNT_NAMES": amount_names(), "READS": READS, "UPDATES": UPDATES}
    if not python:
        given = [*map(parameters, METHODS), *filter(is_given, named_schemas().values())]
        sets["PARAMETER_NAMES"] = sorted({name for one in given for name in one["properties"]})
    for name, values in sets.items():
        yield (f"{name} = frozenset([\n" if python else f"export const {name} = new Set([\n")
        yield fill(", ".join(map(repr, values)), "    " if python else "  ", "") + "])\n"
    removed = {name + "_" * (python and keyword.iskeyword(name)):
               text if python else " ".join(map(lower_camel, text.split()))
               for name, text in REMOVED.items()}
    found: Schema = {"NOT_NULL": not_null(), "ADVICE": ADVICE, "REMOVED": removed}
    for name, table in found.items():
        kind = "string[]" if name == "NOT_NULL" else "string"
        yield f"{name} = {{\n" if python else \
            f"export const {name}: Record<string, {kind} | undefined> = {{\n"
        yield from (fill(f"{key!r}: {value!r},", "    " if python else "  ")
                    for key, value in table.items())
        yield "}\n"
    if not python:
        yield ("export const WRAPPERS: Record<string, "
               "{ posts: boolean, required: string[], allowed: string[] }> = {\n")
        for name, (required, optional, posts, _) in WRAPPERS.items():
            yield fill(f"{lower_camel(name)}: {{ posts: {json.dumps(posts)}, "
                       f"required: {required.split()}, "
                       f"allowed: {required.split() + optional.split()} }},", "  ", "  ")
        yield "}\n"


PYTHON_HEAD = """from __future__ import annotations

from datetime import datetime
from typing import {}
from uuid import UUID
"""


def python_line(text: str, indent: str) -> str:
    """Wraps a line that ends in a long bracketed list."""
    head, bracket, rest = text.partition("[")
    if rest.startswith("Literal["):  # a list of choices
        head, rest = f"{head}[Literal", rest.removeprefix("Literal[")
    if len(indent + text) <= 100:
        return f"{indent}{text}\n"
    # The default stays with the bracket.
    rest = re.sub(r"\]( \| None)? = ", lambda end: end[0].replace(" ", "\0"), rest)
    return f"{indent}{head}{bracket}\n" + fill(rest, indent + "    ", "").replace("\0", " ")


def python_types() -> Iterator[str]:
    yield '"""The types of results, events and nested parameters."""\n' + PYTHON_HEAD.format(
        "Any, Dict, List, Literal, Mapping, Sequence, TypedDict, Union")
    for name, schema in named_schemas().items():
        if "properties" not in schema:
            kind = spell(schema, True, False)
            kind = f"Union[{kind.replace(' |', ',')}]" if "oneOf" in schema else kind
            yield "\n\n" + python_line(f"{name} = {kind}", "")
            continue
        # Python 3.9 has no NotRequired, so the required members are in a base class.
        parts = [[one for one in members(schema) if one[2] == required] for required in (1, 0)]
        heads = [f"_{name}(TypedDict)", f"{name}(_{name}, total=False)"] if all(parts) else [
            f"{name}(TypedDict)", f"{name}(TypedDict, total=False)"]
        given = schema.get("additionalProperties") is False
        if reserved := [one for one in parts[1] if keyword.iskeyword(one[0])]:
            # A class body cannot name a keyword, so such members get a base class of their own.
            parts[1] = [one for one in parts[1] if one not in reserved]
            kinds = json.dumps({one[0]: spell(one[1], True, given) for one in reserved})
            yield "\n\n" + fill(f'_{name}Words = TypedDict("_{name}Words", {kinds}, total=False)')
            heads[1] = heads[1].replace(", total", f", _{name}Words, total")
        for head, part in zip(heads, parts):
            yield f"\n\nclass {head}:\n" if part else ""
            for field, member, _, text in part:
                kind = spell(member, True, given)
                yield fill(f"#: {text}", "    ", "#: ") if text else ""
                yield python_line(f"{field}: {kind}", "    ")


def python_method(name: str, asynchronous: bool) -> Iterator[str]:
    fields = [(field + "_" * keyword.iskeyword(field), field, member, required, text)
              for field, member, required, text in members(parameters(name))]
    method = METHODS.get(name, {})
    returns = f"t.{pascal(name if method else 'payment.create')}Result"
    if "x-rows" in method:
        rows = spell(row(name), True, False, "t.")
        returns = f"{'Async' * asynchronous}Listing[{rows}, {returns}]"
        call = f'self._client._list("{name}", "{method["x-rows"]}", fields, timeout)'
    else:
        returns = f"Coroutine[Any, Any, {returns}]" if asynchronous else returns
        through = "_" + THROUGH.get(name, "call")
        call = f'self._client.{through}("{name}", fields, timeout)' if method else \
            f'self._pay("{name}", fields, timeout, {WRAPPERS[name][2]})'
    schema = parameters(name)
    kept = [field for field, member in schema["properties"].items()
            if "x-not-null" in member or field in SOMETIMES_NOT_NULL]
    yield "\n    @explained" * (
        "metadata" in schema["properties"] or any(one in ADVICE for one in schema["required"]))
    yield f"\n    def {name.split('.')[-1]}{'_' * keyword.iskeyword(name)}(\n        self, *,\n"
    for argument, field, member, required, _ in fields:
        kind = spell(member, True, True, "t.").removesuffix(" | None")
        default = "" if required else " | None" * ("x-not-null" not in member) + \
            (" = OMITTED" if field in kept else " = None")
        yield python_line(f"{argument}: {kind}{default},", " " * 8)
    yield f"        timeout: float | None = None,\n    ) -> {returns}:\n"
    yield fill(f'"""{method.get("summary") or WRAPPERS[name][3]}.', " " * 8, "")
    yield "\n        Args:\n" if fields else ""
    yield from (fill(f"{one[0]}: {one[4]}", " " * 12) for one in fields)
    yield '        """\n        fields = present(\n'
    lists = [json.dumps(one) + "," for one in (schema["required"], kept)]
    for text in [" ".join(lists)] if len(" ".join(lists)) <= 88 else lists:
        yield fill(text, " " * 12, " ")
    pairs = ", ".join(f'"{one[1]}":\0{one[0]}' for one in fields)
    yield fill(f"{{{pairs}}})", " " * 12, " ").replace("\0", " ")
    yield f"        result: {returns}\n        result = {call}\n        return result\n"


def python_api(asynchronous: bool) -> Iterator[str]:
    kind = "Async" * asynchronous
    yield PYTHON_HEAD.format(
        f"TYPE_CHECKING, Any, {'Coroutine, ' * asynchronous}Literal, Mapping, Sequence")
    yield ("\nfrom . import types as t\n"
           "from ._checks import OMITTED, explained, no_attribute, present\n"
           f"from ._json import Fields\nfrom ._listing import {kind}Listing\n")
    for group, names in groups().items():
        yield (f"\n\nclass {pascal(group)}Methods:\n"
               f"    def __init__(self, client: Api) -> None:\n        self._client = client\n")
        for name in names:
            yield from python_method(name, asynchronous)
    yield "\n\nclass Api:\n    def __init__(self) -> None:\n"
    yield from (f"        self.{group} = {pascal(group)}Methods(self)\n" for group in groups())
    yield ("\n    if not TYPE_CHECKING:  # a type checker would then accept every name\n"
           "        __getattr__ = no_attribute\n")
    for head in ("_call(self, method: str, fields: Fields, timeout: float | None)",
                 "_finish(self, method: str, fields: Fields, timeout: float | None)",
                 "_list(self, method: str, member: str, fields: Fields, timeout: float | None)",
                 "_tallied(self, method: str, fields: Fields, timeout: float | None)",
                 "_pay(self, name: str, fields: Fields, timeout: float | None, posts: bool)"):
        yield f"\n    def {head} -> Any:\n        raise NotImplementedError\n"
    for name in WRAPPERS:
        if name != "follow":
            yield from python_method(name, asynchronous)


def outputs() -> dict[str, str]:
    def source(comment: str, parts: Iterable[str]) -> str:
        return f"{comment} {NOTICE}\n" + "".join(parts)

    package = re.sub(r'"version": ".*"', f'"version": "{VERSION}"',
                     (TOP / "sdk/typescript/package.json").read_text(), count=1)
    root = {"//": "Generated by sdk/generate, so that npm can install sdk/typescript from git.",
            **json.loads(re.sub(r"\./(dist|build)", r"./sdk/typescript/\1", package))}
    return {
        "sdk/typescript/src/generated/types.ts": source("//", typescript_types()),
        "sdk/typescript/src/generated/api.ts": source("//", typescript_api()),
        "sdk/typescript/src/generated/tables.ts": source("//", tables(False)),
        "sdk/typescript/package.json": package,
        "package.json": json.dumps(root, indent=2) + "\n",
        "sdk/python/payledger/types.py": source("#", python_types()),
        "sdk/python/payledger/_sync_api.py": source("#", python_api(False)),
        "sdk/python/payledger/_async_api.py": source("#", python_api(True)),
        "sdk/python/payledger/_tables.py": source("#", tables(True)),
    }

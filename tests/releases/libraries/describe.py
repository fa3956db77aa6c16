"""Prints the public interface of the Python library in the directory given, as README.md says."""
import dis
import importlib
import inspect
import json
import sys
import typing

sys.dont_write_bytecode = True
sys.path.insert(0, sys.argv[1])
PROTOCOLS = {"__enter__", "__exit__", "__aenter__", "__aexit__", "__iter__", "__aiter__",
             "__next__", "__anext__", "__await__"}
found = {}


def note(name, has=(), needs=()):
    found[name] = {"has": sorted(set(has)), "needs": sorted(needs)}


def is_ours(value):
    return getattr(value, "__module__", "").partition(".")[0] == "payledger"


def describe_function(name, function):
    has, needs = ["async" if inspect.iscoroutinefunction(function) else "plain"], []
    for index, one in enumerate(inspect.signature(function).parameters.values()):
        if one.kind in (one.VAR_POSITIONAL, one.VAR_KEYWORD):
            has.append(one.kind.name)
            continue
        if one.kind != one.POSITIONAL_ONLY:
            has.append(one.name)
        if one.kind != one.KEYWORD_ONLY:
            has.append(f"{one.name} at {index}")
        if one.default is one.empty:
            needs.append(one.name)
        elif one.default is not None:
            has.append(f"{one.name}={one.default!r}")
    note(name, has, needs)


def attributes_of(cls):
    """The public attributes that its constructors set."""
    return [step.argval for base in cls.__mro__ if is_ours(base) and "__init__" in vars(base)
            and inspect.isfunction(base.__init__) for step in dis.get_instructions(base.__init__)
            if step.opname == "STORE_ATTR" and not step.argval.startswith("_")]


def describe_class(name, cls, public):
    members = [member for base in cls.__mro__ if is_ours(base) for member in vars(base)
               if not member.startswith("_") or member in PROTOCOLS]
    bases = [f"extends {base.__name__}" for base in cls.__mro__[1:]
             if base.__name__ in public or issubclass(base, BaseException)]
    note(name, [*members, *attributes_of(cls), *bases])
    for member in members:
        if inspect.isfunction(getattr(cls, member)):
            describe_function(f"{name}.{member}", getattr(cls, member))


def describe(name, value, public):
    if typing.is_typeddict(value):
        note(name, value.__annotations__)
    elif typing.get_origin(value) is typing.Literal:
        note(name, map(repr, typing.get_args(value)))
    elif inspect.isclass(value):
        describe_class(name, value, public)
        if inspect.isfunction(value.__init__):
            describe_function(f"{name}()", value.__init__)
    elif inspect.isfunction(value):
        describe_function(name, value)


def main():
    for name in ("payledger", "payledger.testing", "payledger.types"):
        module = importlib.import_module(name)
        public = getattr(module, "__all__", None) or [
            key for key in vars(module) if key[0].isupper() and key not in (*dir(typing), "UUID")]
        note(name, public)
        for key in public:
            describe(f"{name}.{key}", getattr(module, key), public)
    payledger = importlib.import_module("payledger")
    for cls in (payledger.Client, payledger.AsyncClient):
        client = cls("http://127.0.0.1:1")  # it connects on first use
        for key in attributes_of(cls):
            if is_ours(type(getattr(client, key))):
                describe_class(f"payledger.{cls.__name__}.{key}", type(getattr(client, key)), ())
    print(json.dumps(found))


main()

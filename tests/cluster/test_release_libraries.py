"""The client libraries keep the names, classes and arguments of each release."""
import asyncio
import json
import pathlib
import shutil

from harness import TREE, case
from releases import LIBRARIES, library_interfaces

# (file, old text, new text, what must be reported)
BREAKS = [
    ("python/payledger/__init__.py", '"new_key", ', "", "python payledger lost new_key"),
    ("python/payledger/_errors.py", "class Refused(LedgerError)", "class Refused(Exception)",
     "python payledger.Refused lost extends LedgerError"),
    ("python/payledger/_sync_api.py", "        closed: bool,\n",
     "        closed: bool, why: str,\n", "python payledger.Client.access.set needs why"),
    ("typescript/src/shared.ts", "export { idFrom }", "export { idFrom as idOf }",
     "typescript node lost idFrom"),
    ("typescript/src/node.ts", "newId(): string", "newId(seed: number): string",
     "typescript node.newId needs argument 0"),
    ("go/ids.go", "func NewID()", "func NewID(seed int)", "go payledger lost NewID func() string"),
    ("java/src/main/java/payledger/Ids.java", "public static UUID idFrom", "static UUID idFrom",
     "java payledger.Ids lost static java.util.UUID idFrom(java.util.UUID, java.lang.String)"),
]


async def breaks_of(checkout):
    today = await asyncio.to_thread(library_interfaces, checkout)
    found = []
    recorded = "".join(file.read_text("utf-8") for file in sorted(LIBRARIES.glob("*.jsonl")))
    for old in map(json.loads, recorded.splitlines()):
        name = old["name"]
        new = today.get(name, {"has": [], "needs": []})
        found += [f"{name} lost {one}" for one in old["has"] if one not in new["has"]]
        found += [f"{name} needs {one}" for one in new["needs"] if one not in old["needs"]]
    return found


@case(120)
async def the_interface_of_each_release_is_kept(_run):
    found = await breaks_of(TREE)
    assert not found, "\n".join(found[:40])


@case(120)
async def a_break_of_the_interface_is_found(run):
    checkout = pathlib.Path(run.cluster().dir)
    for part in ("python/payledger", "typescript/src", "go", "java/src"):
        shutil.copytree(pathlib.Path(TREE, "sdk", part), checkout / "sdk" / part)
    for name, old, new, _ in BREAKS:
        file = checkout / "sdk" / name
        assert old in file.read_text("utf-8"), f"{name} no longer has {old!r}"
        file.write_text(file.read_text("utf-8").replace(old, new, 1), "utf-8")
    found = await breaks_of(checkout)
    assert not [wanted for *_, wanted in BREAKS if wanted not in found], found

"""Prints the public classes and members of the Java library in a directory. See README.md."""
import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path

JACKSON = ":".join(f"/usr/share/java/jackson-{name}.jar"
                   for name in ("core", "databind", "annotations"))
CLASS = re.compile(r"^(public )?[a-z ]*(?:class|interface) ([\w.$]+)(.*?)\{\n(.*?)^\}", re.M | re.S)


def declarations(library):
    with tempfile.TemporaryDirectory() as classes:
        subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-cp", JACKSON, "-d", classes,
                        *Path(library, "src/main").rglob("*.java")], check=True)
        return subprocess.check_output(
            ["javap", "-protected", *sorted(Path(classes).rglob("*.class"))], text=True)


def describe(text):
    classes = {name: rest for _, name, *rest in CLASS.findall(text)}
    public = [name for is_public, name, *_ in CLASS.findall(text) if is_public]
    found = {}
    for name in public:
        heading, body = classes[name]
        has = ["class"]
        for base in re.findall(r"(?:extends |implements |, ?)([\w.$]+)", heading):
            if base in classes and base not in public:  # only its members are visible
                body += classes[base][1]
            else:
                has.append(f"extends {base}")
        if "extends java.lang.Record" in has:  # its constructor grows with the protocol
            body = re.sub(rf"  public {re.escape(name)}\(.*\n", "", body)
        has += [re.sub(r"\b(public|final|synchronized) ", "", line.strip(" ;"))
                for line in body.splitlines()]
        found[name] = {"has": sorted(set(has)), "needs": []}
    return found


print(json.dumps(describe(declarations(sys.argv[1]))))

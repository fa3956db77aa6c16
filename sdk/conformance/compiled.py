"""Builds the Go and Java drivers, and translates between their JSON and that of the cases."""
import ast
import os
import re
import shutil
from pathlib import Path

SDK = Path(__file__).resolve().parent.parent
JACKSON = ":".join(f"/usr/share/java/jackson-{name}.jar"
                   for name in ("core", "databind", "annotations"))
QUICK_JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]  # these runs are short
# Nothing is downloaded, and the caller's own settings do not apply.
ENVIRONMENT = {"GOPROXY": "off", "GOFLAGS": "-buildvcs=false", "GOWORK": "off",
               "GOCACHE": str(SDK.parent / "build/go-cache"), "MAVEN_OPTS": " ".join(QUICK_JVM)}
AMOUNT_NAMES = ast.literal_eval(re.search(
    r"AMOUNT_NAMES = frozenset\((.*?)\)", (SDK / "python/payledger/_tables.py").read_text(),
    re.DOTALL)[1])
TIME = re.compile(r"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)\.?(\d*)Z")
JAVA_SOURCES = "src/main/java/payledger"


def copy_sources(language, top):
    """Copies a library and its driver into one directory, which it returns."""
    place = top / language
    shutil.copytree(SDK / language / (JAVA_SOURCES if language == "java" else ""), place)
    shutil.copytree(SDK / "conformance" / language, place, dirs_exist_ok=True)
    return place


async def build(run, place, changed=None, base=None):
    """Returns the driver's command. For a mutant, javac takes all but `changed` from `base`."""
    language = place.name
    assert shutil.which("go" if language == "go" else "javac"), \
        f"the compiler for {language} is missing: run scripts/install-deps --test"
    if language == "go":
        await run("go", "build", "-o", "run", "./driver", cwd=place, seconds=300,
                  env={**os.environ, **ENVIRONMENT})
        return [place / "run"]
    path = f"{place}/classes:{base[-2] if base else JACKSON}"
    await run("javac", *(f"-J{one}" for one in QUICK_JVM), "-cp", path, "-d", place / "classes",
              *(changed or place.rglob("*.java")), seconds=300)
    return ["java", *QUICK_JVM, "-Dfile.encoding=UTF-8", "-cp", path, "payledger.Driver"]


def untagged(line):
    """Typed parameters need no tags: amounts and times are strings, as in the protocol."""
    return re.sub(r'\{"\$(?:int|time)": ("[^"]*")\}', r"\1", line)


def plain(value, name=""):
    """Turns a driver's amounts into integers, and gives its times nine decimals."""
    if isinstance(value, dict):
        return {key: one if key == "metadata" else plain(one, key) for key, one in value.items()}
    if isinstance(value, list):
        return [plain(one, name) for one in value]
    if isinstance(value, str) and name in AMOUNT_NAMES and value != "unlimited":
        return int(value)
    time = isinstance(value, str) and TIME.fullmatch(value)
    return f"{time[1]}.{time[2]:0<9}Z" if time else value

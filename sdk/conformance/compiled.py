"""Builds the Go and Java drivers, and translates between their JSON and that of the cases."""
import ast
import asyncio
import fcntl
import hashlib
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
EXAMPLE = SDK.parent / "examples/checkout"
COMPILE_SECONDS_MAX = 600
# Lets the drivers stretch the time limit of an attempt, which is a constant: file, text, factor.
STRETCH = {"go": ("lane.go", "limit: attemptTime", "time.Duration(AttemptFactor.Load())"),
           "java": ("Flight.java", "attemptMs = ATTEMPT_MS", 'Long.getLong("attemptFactor", 1)')}


def copy_sources(language, top):
    """Copies a library and its driver into one directory, which it returns."""
    place = top / language
    shutil.copytree(SDK / language / (JAVA_SOURCES if language == "java" else ""), place)
    shutil.copytree(SDK / "conformance" / language, place, dirs_exist_ok=True)
    name, limit, factor = STRETCH[language]
    before, after = (place / name).read_text().split(limit)
    (place / name).write_text(f"{before}{limit} * {factor}{after}")
    return place


def command(place, base=None):
    if place.name == "go":
        return [place / "run"]
    path = f"{place}/classes:{base[-2] if base else JACKSON}"
    return ["java", *QUICK_JVM, "-Dfile.encoding=UTF-8", "-cp", path, "payledger.Driver"]


async def go(run, directory, *arguments):
    return await run("go", *arguments, cwd=directory, seconds=COMPILE_SECONDS_MAX,
                     env={**os.environ, **ENVIRONMENT})


async def build_go_tests(run, directory, program):
    await go(run, directory, "test", "-c", "-vet=off", "-ldflags=-w", "-o", program)


async def build(run, place, changed=None, base=None):
    """Returns the driver's command. For a mutant, javac takes all but `changed` from `base`."""
    driver = command(place, base)
    if place.name == "go":
        unoptimized = ["-gcflags=payledger/...=-N -l -dwarf=false"] if changed else []
        await go(run, place, "build", *unoptimized, "-ldflags=-w", "-o", "run", "./driver")
    else:
        await run("javac", *(f"-J{one}" for one in QUICK_JVM), "-cp", driver[-2], "-d",
                  place / "classes", *(changed or place.rglob("*.java")),
                  seconds=COMPILE_SECONDS_MAX)
    return driver


async def fingerprint(run, language):
    """A hash of the compiler's version and of all that `prepare` compiles."""
    assert shutil.which("go" if language == "go" else "javac"), \
        f"the compiler for {language} is missing: run scripts/install-deps --test"
    version = await (go(run, SDK, "env", "GOVERSION", "GOEXPERIMENT") if language == "go"
                     else run("javac", "--version"))
    digest = hashlib.sha256(version.encode() + Path(__file__).read_bytes())
    for top in (SDK / language, SDK / "conformance" / language, EXAMPLE):
        for path in sorted(top.rglob("*")):
            if path.suffix in (f".{language}", ".mod"):
                digest.update(bytes(path.relative_to(top)) + path.read_bytes())
    return digest.hexdigest()[:16]


async def prepare(run, language):
    """Compiles a driver and the language's own tests, unless build/sdk has them already."""
    top = SDK.parent / "build/sdk" / await fingerprint(run, language)
    place = top / language
    top.mkdir(parents=True, exist_ok=True)
    with (top / "lock").open("w") as lock:
        await asyncio.to_thread(fcntl.flock, lock, fcntl.LOCK_EX)
        if not (top / "done").exists():
            shutil.rmtree(place, ignore_errors=True)
            await build(run, copy_sources(language, top))
            if language == "go":
                await build_go_tests(run, place, place / "tests")
                await build_go_tests(run, EXAMPLE, place / "example")
            (top / "done").touch()
    return command(place)


def untagged(line):
    """Typed parameters need no tags: amounts and times are strings, as in the protocol."""
    return re.sub(r'\{"\$(?:int|time)": ("[^"]*")\}', r"\1", line)


def plain(value, name=""):
    """Turns a driver's amounts into integers, and gives its times nine decimals."""
    if isinstance(value, dict):
        return {key: one if key.endswith("metadata") else plain(one, key)
                for key, one in value.items()}
    if isinstance(value, list):
        return [plain(one, name) for one in value]
    if isinstance(value, str) and name in AMOUNT_NAMES and value != "unlimited":
        return int(value)
    time = isinstance(value, str) and TIME.fullmatch(value)
    return f"{time[1]}.{time[2]:0<9}Z" if time else value

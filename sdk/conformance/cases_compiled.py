"""Go and Java as users get them, and what is particular to each language."""
import re
import zipfile

import compiled
from cases_packages import EDITIONS, commit_copy, scratch
from cases_programs import blocks
from world import SDK, Ledger, case, run

CONSUMER_POM = """<project><modelVersion>4.0.0</modelVersion>
<groupId>shop</groupId><artifactId>shop</artifactId><version>1</version>
<properties><maven.compiler.release>17</maven.compiler.release></properties>
<dependencies><dependency><groupId>payledger</groupId><artifactId>payledger</artifactId>
<version>{}</version></dependency><dependency><groupId>com.fasterxml.jackson.core</groupId>
<artifactId>jackson-databind</artifactId><version>2.x</version></dependency></dependencies>
<build><plugins><plugin><artifactId>maven-compiler-plugin</artifactId>
<version>${{compiler.version}}</version></plugin></plugins></build></project>
"""
INTO_A_CLONE = """git init -q; git add .
git -c user.name=test -c user.email=test@test -c commit.gpgsign=false commit --allow-empty -qm test
rm -rf "$PWD-clone"; git clone -q . "$PWD-clone"; cd "$PWD-clone"
"""


def readme(t, language):
    return blocks((SDK / t.target.language / "README.md").read_text(), language)


def readme_program(t, closing):
    """The README's program, with the later examples before its closing braces."""
    first, *later = readme(t, t.target.language)
    assert first.endswith(closing)
    return first.removesuffix(closing) + "".join(later) + closing


async def prints_as_documented(t, line, program, script, project, **environment):
    """Runs a script that installs the library and starts the program, on an empty ledger."""
    ledger = await Ledger.start(t.world.build, nodes=1)
    output = await run("sh", "-ec", script, seconds=240, cwd=project, env={
        **t.world.environment(), "PAYLEDGER_NODES": ledger.urls("http")[0], **environment})
    ledger.cluster.close()
    lines = re.sub(r"\x1b\[\d*m", "", output).splitlines()  # Maven writes these even when quiet
    assert lines == [*line.splitlines(), *re.findall(r"// prints (.*)", program)], output


async def does_not_compile(t, project, command):
    return await run("sh", "-c", f"! {command} 2>&1", cwd=project, env=t.world.environment())


async def install_go_workspace(t, top, recipe, program, line, **environment):
    """Vendored workspaces: one whose root is above the module, and one whose root is the module."""
    for project, root in ((top / "above/shop", ".."), (top / "same", ".")):
        start, finish = ("", "") if project.exists() else (
            f'go mod init shop; go -C {root} work init "$PWD"', "go work vendor")
        project.mkdir(parents=True, exist_ok=True)
        (project / "main.go").write_text(program)
        await prints_as_documented(t, line, program, f"{start}\n{recipe}{finish}\ngo run .",
                                   project, GOWORK="", **environment)


async def install_go(t, top, repository, _version, line):
    program = readme_program(t, "}\n").replace('"fmt"', '"errors"\n"fmt"')
    archive = top / "payledger-go.tar.gz"
    await run("git", "-C", repository, "archive", "-o", archive, "--prefix=payledger/",
              "HEAD:sdk/go")
    for number, recipe in enumerate(readme(t, "sh")):
        for vendor in ("", "go mod vendor"):
            project = top / f"project{number}-{bool(vendor)}"
            start, finish = ("", "") if project.exists() else ("go mod init shop", vendor)
            project.mkdir(exist_ok=True)
            (project / "main.go").write_text(program)
            await prints_as_documented(
                t, line, program, f"{start}\n{recipe}go mod tidy\n{finish}\n{INTO_A_CLONE}"
                "go build ./...; go run .", project, REPO=repository.as_uri(), ARCHIVE=str(archive))
        if "vendor" in await compiled.go(run, top, "help", "work"):  # since Go 1.22
            await install_go_workspace(t, top / f"workspace{number}", recipe, program, line,
                                       REPO=repository.as_uri(), ARCHIVE=str(archive))
    (project / "main.go").write_text(program.replace("Units(5000)", "Units(19.99)"))
    assert re.search("19.99.*int64", await does_not_compile(t, project, "go build"))


async def install_java(t, top, repository, version, line):
    program, (recipe,) = readme_program(t, "    }\n  }\n}\n"), readme(t, "sh")
    (top / "pom.xml").write_text(CONSUMER_POM.format(version))
    source = top / "src/main/java/Shop.java"
    source.parent.mkdir(parents=True, exist_ok=True)
    source.write_text(program)
    installed = f"{top}/maven/payledger/payledger/{version}/payledger-{version}"
    path = f"{installed}.jar:{compiled.JACKSON}"
    await prints_as_documented(
        t, line, program, f'mvn() {{ "$REPO/sdk/java/mvn-debian" "$@"; }}\n{recipe}'
        f"mvn --quiet compile\njava $MAVEN_OPTS -cp target/classes:{path} Shop",
        top, REPO=str(repository), MAVEN_REPO=str(top / "maven"), TMPDIR=str(top))
    with zipfile.ZipFile(f"{installed}-sources.jar") as sources:
        assert "payledger/Client.java" in sources.namelist()
    source.write_text(program.replace("amount(5000)", "amount(19.99)"))
    assert "amount(double)" in await does_not_compile(t, top, f"javac -cp {path} {source}")


@case(lambda target: target.compiled, full=True)
async def the_library_installs_and_its_readme_runs(t):
    top = scratch(t)
    install = install_go if t.target.language == "go" else install_java
    for edition in EDITIONS:
        await install(t, top, await commit_copy(top, *edition), *edition)


@case(lambda target: target.language == "go")
async def the_example_service_passes_its_test(t):
    (driver,) = await t.world.command("go")
    await run(driver.with_name("example"), seconds=240, cwd=compiled.EXAMPLE,
              env=t.world.environment())


@case(lambda target: target.compiled)
async def the_tests_of_the_language_pass(t):
    command = t.target.command or await t.world.command(t.target.language)
    environment = t.world.environment()
    if t.target.language == "go":
        tests = command[0].with_name("tests")
        await run(tests, seconds=240, cwd=tests.parent, env=environment)
    else:
        await run(*command[:-1], "checks.Checks", seconds=240,
                  env={**environment, "PAYLEDGER_CA": "none.pem"})


@case(lambda target: target.language == "java")
async def an_empty_key_variable_is_an_error_unless_a_key_is_given(t):
    command = t.target.command or await t.world.command("java")
    output = await run(*command[:-1], "checks.KeyChecks",
                       env={**t.world.environment(), "PAYLEDGER_KEY": ""})
    assert output.startswith("PAYLEDGER_KEY is empty"), output


@case(lambda target: target.language == "java")
async def a_lack_of_heap_ends_no_client(t):
    command = t.target.command or await t.world.command("java")
    await run(*command[:-1], "payledger.HeapChecks", seconds=240, env=t.world.environment())


@case(lambda target: target.language == "java")
async def no_lock_can_freeze_virtual_threads(t):
    command = t.target.command or await t.world.command("java")
    await run(*command[:-1], "payledger.PinningChecks", seconds=240, env=t.world.environment())

"""The packages as users get them: installed outside the checkout, and loaded in a browser."""
import functools
import http.server
import json
import os
import re
import shutil
import tempfile
import threading
from pathlib import Path

from cases_programs import blocks, readme
from chromium import Browser
from world import SDK, Ledger, case, run

TOOLS = SDK / "node_modules" / ".bin"
VERSION = json.loads((SDK.parent / "package.json").read_text())["version"]
# A project installs these in turn: an older release, an earlier commit of this one, and this one.
# Each has a version, and a line that it prints when it is loaded.
EDITIONS = (("0.0.1", "library: older release"), (VERSION, "library: earlier commit"),
            (VERSION, ""))
VERSIONED = ("package.json", "sdk/typescript/package.json", "sdk/package-lock.json",
             "sdk/python/payledger/_tables.py", "sdk/java/pom.xml")
PRINTS = {"sdk/typescript/src/shared.ts": "console.log('%s')\n",
          "sdk/python/payledger/__init__.py": "print('%s')\n",
          "sdk/go/edition.go": 'package payledger\nimport "fmt"\nfunc init() {fmt.Println("%s")}'}
PAY_JS = """
const { Client, newId } = require('payledger')
require('payledger/testing')
new Client().pay({ id: newId(), debit: process.env.BANK, credit: process.env.SHOP, amount: 1n })
  .then((paid) => console.log(paid.status, require.resolve('payledger')))
"""
PAY_PYTHON = """
import os, payledger, payledger.testing
paid = payledger.Client().pay(id=payledger.new_id(), debit=os.environ["BANK"],
                              credit=os.environ["SHOP"], amount=1)
print(paid["status"], payledger.__file__)
"""
WRONG_TS = """
// @ts-expect-error an amount is a bigint
await client.pay({ id, debit: 'a', credit: 'b', amount: 1 })
// @ts-expect-error a hold needs hold_seconds
await client.reserve({ id, debit: 'a', credit: 'b', amount: 1n })
"""
WRONG_PYTHON = """
client.pay(id=new_id(), amount=1.5)  # type: ignore[arg-type]
text: str = carol["posted"]  # type: ignore[assignment]
"""


def scratch(t):
    directory = Path(tempfile.mkdtemp(prefix="payledger-sdk-"))

    async def remove():
        shutil.rmtree(directory)
    t.cleanups.append(remove)
    return directory


async def commit_copy(top, version, line):
    """Commits an edition of the libraries to the repository in `top`, which keeps built files."""
    repository = top / "repository"
    for name in PRINTS:
        (repository / name).unlink(missing_ok=True)
    shutil.copytree(SDK, repository / "sdk", dirs_exist_ok=True,
                    ignore=shutil.ignore_patterns("node_modules", "dist", "*.tgz"))
    for name in ("package.json", ".gitignore"):
        shutil.copy(SDK.parent / name, repository)
    for path in (repository / name for name in VERSIONED):
        path.write_text(re.sub(f'(?<=[">]){re.escape(VERSION)}(?=["<])', version, path.read_text()))
    if line:
        for name, code in PRINTS.items():
            with (repository / name).open("a") as source:
                source.write(code % line)
        client = repository / "sdk/java/src/main/java/payledger/Client.java"
        client.write_text(client.read_text().removesuffix("}\n") +
                          f'static {{ System.out.println("{line}"); }} }}')
    await run("sh", "-ec", "git init -q; git add .; git -c user.name=test -c user.email=test@test "
              "-c commit.gpgsign=false commit -qm test", cwd=repository)
    return repository


async def install_each_way(t, prepare, pay):
    """Runs each installation recipe of the guide in a project of its own, for each edition."""
    top = scratch(t)
    recipes = [one for one in blocks((SDK.parent / "docs/guides/sdks.md").read_text(), "sh")
               if ("pip install" if t.target.python else "npm install") in one]
    assert len(recipes) >= 2
    environment = {
        **t.world.environment(), "PYTHONPATH": "", "REPO": str(top / "repository"),
        "BANK": t.bank, "SHOP": t.shop, "PAYLEDGER_NODES": t.ledger.urls("http")[0],
        "npm_config_prefer_offline": "true", "npm_config_audit": "false",
        "npm_config_update_notifier": "false",
        "npm_config_allow_git": "none",  # the default of npm 12
        # Debian's hatchling and aiohttp, not PyPI's. For pip, "0" turns isolation off.
        "PIP_NO_INDEX": "1", "PIP_NO_BUILD_ISOLATION": "0", "PIP_NO_CACHE_DIR": "1"}
    for version, line in EDITIONS:
        repository = await commit_copy(top, version, line)
        for number, recipe in enumerate(recipes):
            project = top / f"project{number}"
            project.mkdir(exist_ok=True)
            output = await run("sh", "-ec", f'{prepare}\n{recipe}{pay} "$0"',
                               PAY_PYTHON if t.target.python else PAY_JS, seconds=240, cwd=project,
                               env={**environment, "npm_config_ignore_scripts":
                                    "false" if "git+" in recipe else "true"})
            assert output.splitlines()[-1].startswith(f"posted {project}/"), output
            assert "".join(re.findall("library: .*", output)) == line, (recipe, line, output)
    if not t.target.python:  # without scripts, npm cannot build a package from git
        (top / "unbuilt").mkdir()
        await run("sh", "-c", '! sh -ec "$0"', f"{prepare}\n{recipes[-1]}", seconds=240,
                  cwd=top / "unbuilt", env={**environment, "npm_config_ignore_scripts": "true"})
    return repository, project


@case(lambda target: target.name == "node-http", full=True)
async def the_npm_package_installs_and_pays(t):
    repository, project = await install_each_way(
        t, "[ -e package.json ] || echo '{}' >package.json", "node -e")
    tarball = repository / f"sdk/typescript/payledger-{VERSION}.tgz"
    await run(TOOLS / "publint", "run", "--strict", tarball)
    await run(TOOLS / "attw", "--no-definitely-typed", tarball)
    (project / "readme.mts").write_text("\n".join(blocks(readme(t.target), "js")) + WRONG_TS)
    await run(TOOLS / "tsc", "--strict", "--noEmit", "--skipDefaultLibCheck", "--module", "node16",
              "--target", "es2022", "readme.mts", cwd=project)
    packages = json.loads((SDK / "package-lock.json").read_text())["packages"]
    assert not [name for name, one in packages.items() if "//" in one.get("resolved", "")], \
        "the lock file names a registry host"


@case(lambda target: target.name == "python-sync", full=True)
async def the_python_package_installs_and_pays(t):
    _, project = await install_each_way(
        t, "/usr/bin/python3 -m venv --without-pip --system-site-packages env; . env/bin/activate",
        "python -c")
    (project / "readme.py").write_text("\n".join(blocks(readme(t.target), "python")) + WRONG_PYTHON)
    (project / "mypy.ini").write_text("[mypy]\n[mypy-aiohttp.*]\nfollow_imports = skip\n")
    await run("/usr/bin/mypy", "--strict", "--python-executable", "env/bin/python", "readme.py",
              seconds=240, cwd=project, env={**os.environ, "MYPYPATH": ""})


class Files(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


@case(lambda target: target.name == "node-fetch", full=True)
async def chromium_pays_over_fetch_and_websocket(t):
    server = http.server.ThreadingHTTPServer(
        ("127.0.0.1", 0), functools.partial(Files, directory=SDK))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    origin = f"http://127.0.0.1:{server.server_port}"
    assert shutil.which("chromium"), "chromium is missing: run scripts/install-deps --test"
    browser = Browser(shutil.which("chromium"))
    try:
        ledger = await Ledger.start(t.world.build, nodes=1, top=f'origins = {{"{origin}"}}')
        await t.open_accounts(ledger)
        _, key = await t.user(ledger)
        await browser.open()
        page = await browser.page(f"{origin}/conformance/")
        for scheme in ("http", "ws"):
            given = json.dumps({"nodes": [f"{scheme}://127.0.0.1:{t.world.dead_port}",
                                          *ledger.urls(scheme)],
                                "key": key, "bank": t.bank, "shop": t.shop})
            ids = await browser.evaluate(
                page, f"import('./smoke.mjs').then((m) => m.smoke({given}))")
            assert await ledger.posted([{"params": {"id": one}} for one in ids]) == [1] * 50
        ledger.cluster.close()
    finally:
        await browser.close()
        server.shutdown()
        server.server_close()

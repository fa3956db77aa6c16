"""The tables of the manual agree with the tables in the code and with the real programs.

tests/unit/gateway/test_protocol.c does the same for error codes, roles and command fields.
"""
import re
from pathlib import Path

from harness import TREE, case
from manual import page_text

UNITS = {"": 1, "bytes": 1, "ms": 1, "KiB": 1 << 10, "MiB": 1 << 20, "days": 86400}


def rows(page):
    """The cells of each table row of a page."""
    return [[cell.strip() for cell in line.strip("|").split("|")]
            for line in page_text(page).splitlines() if line.startswith("| ")]


def assert_same(page, documented, real):
    documented, real = set(documented), set(real)
    assert real, "nothing was found to compare with"
    assert documented == real, \
        f"{page} lacks {sorted(real - documented)}, and wrongly has {sorted(documented - real)}"


def constant(expression):
    """The value of a C expression over the constants of base/limits.h."""
    limits = re.sub(r"/\*.*?\*/", "", page_text("base/limits.h"), flags=re.DOTALL)
    defined = {"MEBIBYTE": "1 << 20", **dict(re.findall(r"(\w+) =\s+([^,}]+)", limits))}
    numbers = re.sub(r"\b[A-Z]\w+", lambda name: str(constant(defined[name[0]])), expression)
    return eval(f"({numbers.replace('/', '//')})", {"__builtins__": {}})


@case()
async def limits(_run):
    table = [row for row in rows("docs/reference/limits.md") if row[2].startswith("`")]
    assert len(table) > 30, table
    for what, value, name in table:
        number, _, unit = value.replace(",", "").partition(" ")
        assert int(number) * UNITS[unit] == constant(name.strip("`")), (what, value, name)


@case()
async def configuration_keys(_run):
    page = "docs/reference/configuration.md"
    table = {row[0].strip("`"): row for row in rows(page) if row[0].startswith("`")}
    keys = re.findall(r"^    (STRING|NUMBER|SWITCH|LIST)\((\w+)(?:, (.*))?\)",
                      page_text("node/config/config_scan.h"), re.MULTILINE)
    assert_same(page, table, (name for _, name, _ in keys))
    for kind, name, values in keys:
        if kind == "NUMBER":
            default, least, most = map(constant, values.split(", "))
            assert table[name][1:3] == [str(default), f"{least} to {most}"], (table[name], values)
        else:
            assert (table[name][1] == "required") == (values == "NULL"), table[name]


@case()
async def metrics(run):
    page = "docs/reference/metrics.md"
    cluster = await run.common(nodes=1)
    connection = cluster.connection(1)
    connection.request("GET", "/metrics")
    text = connection.getresponse().read().decode()
    connection.close()
    assert_same(page, ((row[0].strip("`"), row[1]) for row in rows(page) if row[0][0] == "`"),
                re.findall(r"^# TYPE (\w+) (\w+)$", text, re.MULTILINE))


@case()
async def alerts(_run):
    page = "docs/operations/monitoring.md"
    assert_same(page, re.findall(r"`(Payledger\w+)`", page_text(page)),
                re.findall(r"- alert: (\w+)", page_text("monitoring/alerts.yml")))


@case()
async def commands(run):
    page = "docs/reference/cli.md"
    cluster = run.cluster()
    table = [found[1] for row in rows(page)
             if (found := re.match(r"`(?!payledgerd)([a-z]+(?: [a-z]+)?)", row[0]))]
    listed = re.findall(r"^  payledger (.{16})", cluster.tool("help").stdout, re.MULTILINE)
    assert_same(page, table, (re.match(r"[a-z]+( [a-z]+)?", one)[0] for one in listed))
    common = set(re.findall(r"^  (--[\w-]+)", cluster.tool("help").stdout, re.MULTILINE))
    assert_same(page, re.findall(r"^\| `(--[\w-]+)", page_text(page), re.MULTILINE), common)
    assert_same(page, re.findall(r"^\| `payledgerd ([a-z]+)", page_text(page), re.MULTILINE),
                re.findall(r"^(?:usage:)? +payledgerd ([a-z]+)", cluster.daemon("--help").stdout,
                           re.MULTILINE))


@case()
async def quoted_log_messages_exist(_run):
    page = "docs/operations/troubleshooting.md"
    sources = "".join(path.read_text(encoding="utf-8")
                      for top in ("base", "consensus", "gateway", "ledger", "node")
                      for path in Path(TREE, top).rglob("*.[ch]"))
    strings = re.sub(r'"\s+"', "", sources)
    quoted = [text for row in rows(page) for text in re.findall(r"`([^`]+)`", row[0])]
    assert len(quoted) > 30, quoted
    missing = [text for text in quoted if text not in strings]
    assert not missing, f"{page} quotes text that no program prints: {missing}"


@case()
async def start_states(_run):
    documented = [row[0].strip("`") for row in rows("docs/internals/architecture.md")
                  if re.fullmatch("`[a-z]+`", row[0])]
    real = re.findall(r'^    \{"(\w+)", ', page_text("node/start.c"), re.MULTILINE)
    assert real and documented == real, (documented, real)

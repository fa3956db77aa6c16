"""monitoring/grafana.json: every query has data in a real Prometheus that scrapes real nodes."""
import asyncio
import json
import math
import re
import subprocess
import tempfile
import urllib.parse
import urllib.request
from pathlib import Path

from backups import Backup
from book import Book, Pulse
from cluster import free_ports, wait_until
from harness import TREE, case, require_program

DASHBOARD = json.loads(Path(TREE, "monitoring", "grafana.json").read_text())


async def query(port, expression):
    """The values of a query. Grafana would replace the variables in the same way."""
    text = expression.replace("$job", "payledger").replace("$__rate_interval", "5s")
    url = f"http://127.0.0.1:{port}/api/v1/query?" + urllib.parse.urlencode({"query": text})
    with await asyncio.to_thread(urllib.request.urlopen, url) as response:
        return [(row["metric"], float(row["value"][1]))
                for row in json.load(response)["data"]["result"]]


async def shows(port, expected):
    """Waits until all queries have data, and the named panels show these values."""
    async def look():
        for panel in DASHBOARD["panels"]:
            for target in panel["targets"]:
                rows = await query(port, target["expr"])
                assert rows and all(math.isfinite(value) for _, value in rows), (target, rows)
                labels = set(re.findall(r"{{(\w+)}}", target.get("legendFormat", "")))
                if panel["title"] in expected:
                    assert expected[panel["title"]](rows), (panel["title"], rows)
                else:
                    assert all(labels <= set(metric) for metric, _ in rows), (target, rows)
        return True
    await wait_until("the dashboard's data", 30, look, 0.5)


def only(wanted):
    return lambda rows: [value for _, value in rows] == [wanted]


@case(10)
async def a_figure_with_a_legend_shows_its_name(_run):
    """Grafana leaves the name out if a stat panel has one value, unless textMode asks for it."""
    named = [panel for panel in DASHBOARD["panels"]
             if panel["type"] == "stat" and "legendFormat" in panel["targets"][0]]
    assert "Problems" in [panel["title"] for panel in named]
    assert all(panel["options"]["textMode"] == "value_and_name" for panel in named)


@case(30)
async def the_certificate_panel_turns_red_with_the_notice(_run):
    """The limits are those of docs/operations/certificates.md#expiry-warnings."""
    panel, = [one for one in DASHBOARD["panels"] if one["title"] == "Certificate expiry"]
    steps = panel["fieldConfig"]["defaults"]["thresholds"]["steps"]
    assert (steps[0]["color"], steps[1]["value"]) == ("red", 0)
    expression = panel["targets"][-1]["expr"].replace("$job", "payledger")
    day_s, left_s = 86400, 20 * 3600
    tests = [{"interval": "1m", "input_series": [
        {"series": f'payledger_certificate_due_{name}_seconds{{job="payledger"}}',
         "values": str(value)}
        for name, value in (("end_timestamp", left_s), ("lifetime", life_s))],
        "promql_expr_test": [{"expr": f"round({expression})", "eval_time": "0m",
                              "exp_samples": [{"labels": "{}", "value": left_s - notice_s}]}]}
        for life_s, notice_s in ((day_s, 25920), (89 * day_s, 89 * 25920), (0, 30 * day_s),
                                 (90 * day_s - 1, 30 * day_s), (365 * day_s, 30 * day_s))]
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump({"tests": tests}, file)
        file.flush()
        done = subprocess.run([require_program("promtool", "prometheus"), "test", "rules",
                               file.name], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done


@case(90)
async def every_query_has_data(run):
    program = require_program("prometheus", "prometheus")
    cluster = await run.started(nodes=3)
    leader, follower = await cluster.wait_leader(), await cluster.follower()
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    targets = [f"127.0.0.1:{node.client_port}" for node in cluster.nodes.values()]
    Path(cluster.dir, "prometheus.yml").write_text(json.dumps({"scrape_configs": [{
        "job_name": "payledger", "scrape_interval": "500ms",
        "static_configs": [{"targets": targets}]}]}))
    port, = free_ports(1)
    prometheus = subprocess.Popen(
        ["setpriv", "--pdeathsig", "KILL", program, "--config.file=prometheus.yml",
         "--storage.tsdb.path=tsdb", f"--web.listen-address=127.0.0.1:{port}", "--log.level=error"],
        cwd=cluster.dir)
    try:
        async with Pulse(cluster, leader, book.bank, await book.customer(client), 0.05):
            await shows(port, {"Payments accepted": only(1), "Spare nodes": only(1),
                               "Problems": only(0), "Books balanced": only(0),
                               "Backup check": only(0)})
            backup = Backup(cluster)
            await asyncio.to_thread(backup.add, leader)
            assert (await asyncio.to_thread(backup.check)).returncode == 0
            await shows(port, {"Backup check": only(1), "Problems": lambda rows: any(
                metric["code"] == "backup_same_disk" for metric, _ in rows)})
            cluster.kill(follower)
            await shows(port, {"Spare nodes": only(0), "Problems": lambda rows: any(
                metric == {"code": "node_silent", "about": str(follower)} for metric, _ in rows)})
        jobs = DASHBOARD["templating"]["list"][1]["query"]
        name, label = re.fullmatch(r"label_values\((\w+), (\w+)\)", jobs).groups()
        assert {metric[label] for metric, _ in await query(port, name)} == {"payledger"}
    finally:
        prometheus.kill()
        prometheus.wait()

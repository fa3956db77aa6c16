"""An operator's tasks: each comes to its end, an upgrade raises the level once, and each backup
gives the ledger that the cluster had at its seq."""

from .events import Balances
from .finding import Findings
from .replicas import sightings


def check(run):
    findings = Findings()
    for time, value in run.failed_tasks:
        findings.error(f"{value['task']} failed at {time / 1e9:.3f} s: {value['text']}",
                       slow=value["slow"])
    done = {window.fault for window in run.windows if window.effective}
    raised = sum(event["type"] == "cluster.upgraded" for event in run.events.values())
    if "upgrade" in done and raised != 1:
        findings.error(f"an upgrade was done, and the level was raised {raised} times")
    if "backup" in done and len({value["seq"] for _, value in run.backups}) < 2:
        findings.doubt("no backup added anything to another")
    restored = {value["number"]: value for _, value in run.restores}
    digests = {s.seq: s.digest for s in sightings(run)} if restored else {}
    for _, backup in run.backups:
        name = f"backup {backup['number']} (seq {backup['seq']}, from {backup['node']})"
        balances = Balances(run.events)
        if backup["number"] not in restored or not balances.advance(backup["seq"]):
            findings.doubt(f"{name} was not compared")
            continue
        for text in _differences(backup, restored[backup["number"]], digests, balances):
            findings.error(f"{name}, restored: {text}", seqs=[backup["seq"]])
    return findings.result(backups=len(run.backups), restored=len(restored))


def _differences(backup, restored, digests, balances):
    if (restored["seq"], restored["digest"]) != (backup["seq"], backup["digest"]):
        yield f"it ends at seq {restored['seq']} with digest {restored['digest']}"
    then = {"seq": restored["until"], "digest": digests[restored["until"]]}
    if restored["earlier"] != then:
        yield f"an earlier moment is {restored['earlier']}, the cluster had {then}"
    if not restored.get("events"):
        yield "the node does not serve it"
        return
    for back, event in enumerate(restored["events"]):
        if event != balances.events.get(backup["seq"] - back):
            yield f"another event at seq {backup['seq'] - back}"
    shown = {row["id"]: int(row["posted"]) * (-1 if row["normal"] == "debit" else 1)
             for row in restored["accounts"]}
    kept = {account: sides["credits_posted"] - sides["debits_posted"]
            for account, sides in balances.accounts.items()}
    for account in sorted(shown.keys() | kept.keys()):
        if shown.get(account) != kept.get(account):
            yield f"account {account} has {shown.get(account)}, it had {kept.get(account)}"

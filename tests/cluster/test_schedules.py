"""The schedules of the backup jobs when the clocks change."""
import re
from datetime import datetime, timedelta
from pathlib import Path

import yaml

from harness import TREE, case, require_program
from subprocesses import output

SUMMER_ENDS, SUMMER_BEGINS = "2027-10-30 23:00:00 UTC", "2027-03-27 23:00:00 UTC"


def runs(timer, after, count):
    """The next runs of a timer on a machine in Berlin, in UTC."""
    unit = Path(TREE, f"scripts/packaging/payledger-{timer}.timer").read_text()
    printed = output("env", "TZ=Europe/Berlin", require_program("systemd-analyze", "systemd"),
                     "calendar", f"--base-time={after}", f"--iterations={count}",
                     *re.findall(r"^OnCalendar=(.*)", unit, re.M))
    times = re.findall(r"\(in UTC\): \w+ (.*) UTC", printed)
    assert len(times) == count, printed
    return [datetime.fromisoformat(one) for one in times]


@case()
async def backups_keep_their_interval_when_the_clocks_change(_run):
    for night in SUMMER_ENDS, SUMMER_BEGINS:
        for timer, minutes in ("backup", 1), ("off-site", 60):
            times = runs(timer, night, 300 // minutes)
            gaps = {later - earlier for earlier, later in zip(times, times[1:])}
            assert gaps == {timedelta(minutes=minutes)}, (timer, night, gaps)
    checks = [runs("backup-check", night, 1)[0].hour for night in (SUMMER_ENDS, SUMMER_BEGINS)]
    assert checks == [2, 1], "the check runs at 03:00 local time"


@case()
async def only_the_nightly_cron_job_uses_local_time(_run):
    objects = yaml.safe_load_all(Path(TREE, "deploy/kubernetes/backup.yaml.in").read_text())
    assert [one["spec"].get("timeZone") for one in objects
            if one["kind"] == "CronJob"] == ["Etc/UTC", None]

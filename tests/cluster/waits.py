"""Waits for an absent node: what status says about them, and the command that ends them."""
import asyncio
import pathlib
import re

from cluster import wait_until
from journal_transfer import sealed

BOOT_ID_AT = 17


def reboot(cluster, *numbers):
    """Makes the last process of these stopped nodes one of another boot."""
    for number in numbers:
        marker = pathlib.Path(cluster.data_dir(number), "run")
        if marker.exists():
            marker.write_bytes(sealed(marker.read_bytes()[:BOOT_ID_AT] + 36 * b"0"))


async def reported_wait(cluster, asked, code, absent):
    """Waits until status names the absent node (a number or a pattern) and the command. Returns
    the waiting node."""
    command = f"payledgerd proceed --without {absent}"

    async def reported():
        status = await cluster.status(asked)
        assert re.search(command, status["summary"]), status["summary"]
        assert code != "vote_withheld" or "only cut off" in status["summary"], status["summary"]
        return next((problem["node"] for problem in status["problems"]
                     if problem["code"] == code and re.search(command, problem["text"])), None)
    return await wait_until(f"the problem {code}", 40, reported)


def proceed(cluster, number, absent):
    return cluster.daemon("proceed", "--config", cluster.config, "--node", str(number),
                          "--without", str(absent))


async def proceed_until_paying(cluster, asked, absent):
    """Runs each command that status names for the absent node (a number or a pattern)."""
    commands = []

    async def pays():
        status = await cluster.status(asked)
        if named := re.search(rf"proceed --without ({absent})` on node (\d)", status["summary"]):
            commands.append(await asyncio.to_thread(proceed, cluster, named[2], named[1]))
        assert status["payments_accepted"], status["summary"]
        return True
    await wait_until("payments to run", 90, pays, 0.5)
    assert any(command.returncode == 0 for command in commands)


async def has_agreed(cluster, number):
    """Waits until the node has recorded that a quorum has the results of its ledger."""
    digest = bytes.fromhex((await cluster.wait_equal())[1])

    async def recorded():
        return digest in pathlib.Path(cluster.data_dir(number), "agreed").read_bytes()
    await wait_until(f"node {number} to store the agreed position", 30, recorded)

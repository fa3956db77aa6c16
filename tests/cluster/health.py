"""Waits for what cluster.status says about the cluster's health."""
import signal

from cluster import wait_until


def problems(status, code):
    """The texts of the current problems with this code, by node."""
    return {one["node"]: one["text"] for one in status["problems"]
            if one["code"] == code and not one["over"]}


async def shown(cluster, number, what, holds, seconds=30):
    """Waits for a status of this node for which `holds` is true, and returns it."""
    async def probe():
        status = await cluster.status(number)
        return holds(status) and status
    return await wait_until(what, seconds, probe, 0.2)


async def all_spare(cluster, seconds=30):
    for number in cluster.running():
        await shown(cluster, number, "every spare node",
                    lambda status: status["spare"] == len(cluster.running()) // 2, seconds)


async def reload(cluster, *numbers):
    for number in numbers:
        before = len(cluster.log_text(number))
        cluster.signal(number, signal.SIGHUP)

        async def done(number=number, before=before):
            return "reloaded" in cluster.log_text(number)[before:]
        await wait_until("the reload", 10, done)

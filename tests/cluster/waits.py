"""Waits for an absent node: what status says about them, and the command that ends them."""
from cluster import wait_until


async def reported_wait(cluster, asked, code, absent):
    """Waits until status names the absent node and the command. Returns the waiting node."""
    command = f"payledgerd proceed --without {absent}"

    async def reported():
        status = await cluster.status(asked)
        assert command in status["summary"], status["summary"]
        return next((problem["node"] for problem in status["problems"]
                     if problem["code"] == code and command in problem["text"]), None)
    return await wait_until(f"the problem {code}", 40, reported)


def proceed(cluster, number, absent):
    return cluster.daemon("proceed", "--config", cluster.config, "--node", str(number),
                          "--without", str(absent))

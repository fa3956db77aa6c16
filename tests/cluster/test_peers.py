"""Programs of different releases beside each other: what they have in common goes on, and where
they have nothing in common each says which of them is too old."""
from cluster import wait_until
from harness import case
from node_logs import logged
from peer_port import LINK, hello, peer_asks

VERSION_REFUSED = 2


@case(40)
async def forms_of_the_handshake_are_compared(run):
    cluster = await run.started()
    cluster.kill(2)
    for forms in ((7, 8), (5, 5)):
        raw, answer = await peer_asks(cluster, 2, 1, hello(cluster, 2, 1, LINK, forms))
        assert answer[:8] == b"PDER" + bytes([6, 6, LINK, VERSION_REFUSED]), answer
        assert await raw.ended()
        raw.close()

    async def said():  # of the first; such lines have a distance
        return "requires handshake version 7, and this node supports 6" in cluster.log_text(1)
    await wait_until("the log to name the forms", 10, said)
    raw, answer = await peer_asks(cluster, 2, 1, hello(cluster, 2, 1, LINK, (1, 9)))
    assert answer[7] == 0, "a form in common is enough"
    raw.close()


@case(40)
async def an_old_peer_is_refused_with_the_way_to_upgrade(run):
    cluster = await run.started()
    cluster.kill(2)
    raw, answer = await peer_asks(cluster, 2, 1, hello(cluster, 2, 1, LINK, (5, 5)))
    assert answer[7] == VERSION_REFUSED
    raw.close()
    await logged(cluster, 1, "upgrade all nodes to 0.6.3 first, or stop them all")

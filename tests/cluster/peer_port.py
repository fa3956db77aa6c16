"""Connects to a node's peer port as another node would."""
import asyncio
import os
import ssl
import struct

from cluster import patient
from raw import Raw

RAFT, LINK, COPY = 1, 2, 3


def context(ca=None, cert=None, key=None):
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    made.check_hostname = False
    made.verify_mode = ssl.CERT_NONE
    if ca:
        made.load_verify_locations(ca)
    if cert:
        made.load_cert_chain(cert, key)
    return made


def hello(cluster, sender, target, kind, forms=(5, 6)):
    """What a node says first to a peer, from the note that says who it is."""
    with open(os.path.join(cluster.data_dir(sender), "identity"), "rb") as file:
        cluster_id = file.read()[16:48]
    return struct.pack("<4sBBBB32sQQQ", b"PDER", *forms, kind, 0, cluster_id, sender, target, 0)


async def peer_asks(cluster, sender, target, frame):
    """Connects with the sender's own certificate; gives the connection and the answer."""
    tls = context(cert=os.path.join(cluster.pki, f"node{sender}.pem"),
                  key=os.path.join(cluster.pki, f"node{sender}.key"))
    raw = await Raw.connect(cluster, port=cluster.nodes[target].peer_port, tls=tls)
    await raw.send(frame)
    return raw, await asyncio.wait_for(raw.reader.readexactly(64), patient(5))


async def peer_says(cluster, sender, target, kind, data):
    """Sends it after the handshake; gives the open connection."""
    raw, answer = await peer_asks(cluster, sender, target, hello(cluster, sender, target, kind))
    assert answer[7] == 0, f"the hello is refused: {answer[7]}"
    await raw.send(data)
    return raw

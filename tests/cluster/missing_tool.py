"""Runs `payledgerd missing` and sends the requests that it prints."""
import os


def missing(cluster, folder, number, **options):
    node = f"127.0.0.1:{cluster.nodes[number].client_port}"
    return cluster.daemon("missing", "--from", folder, "--node", node, **options)


def send(cluster, text, **options):
    """Sends requests; returns (done, refused)."""
    path = os.path.join(cluster.dir, "requests")
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    node = f"127.0.0.1:{cluster.nodes[1].client_port}"
    done = cluster.tool("call", "--file", path, "--node", node, **options)
    words = done.stderr.splitlines()[-1].split()
    return int(words[0]), int(words[2])

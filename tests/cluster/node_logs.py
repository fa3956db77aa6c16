"""Waits for a line in a node's log."""
import re

from cluster import wait_until


def said(cluster, number, pattern):
    """A probe for wait_until: does the node's log have such a line?"""
    async def probe():
        return re.search(pattern, cluster.log_text(number))
    return probe


async def logged(cluster, number, text, after=0):
    async def there():
        return text in cluster.log_text(number)[after:]
    await wait_until(f"node {number} to say '{text}'", 20, there)

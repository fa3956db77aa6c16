"""Reads the commands of a runbook in docs/operations."""
import re
import textwrap

from manual import page_text


def section(link):
    page, anchor = link.split("#")
    parts = re.split(r"^#+ (.*)\n", page_text(f"docs/operations/{page}"), flags=re.M)
    return parts[[part.lower().replace(" ", "-") for part in parts].index(anchor) + 1]


def blocks(link, node=1):
    text = re.sub(r"(--node |NODE=)\d", rf"\g<1>{node}", section(link))
    return [textwrap.dedent(one) for one in re.findall(r"```\w+\n(.*?) *```", text, re.S)]

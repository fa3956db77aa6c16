"""The options of a client, and their validation."""
from __future__ import annotations

import os
import re
import ssl
from pathlib import Path
from typing import Sequence
from urllib.parse import urlsplit

from ._checks import OMITTED
from ._tables import VERSION

TIMEOUT_DEFAULT = 15.0


def required_key(key: str | None) -> str:
    if key is None or isinstance(key, str) and not key.strip():
        raise ValueError("the key is empty; with_key does not fall back to PAYLEDGER_KEY")
    return key


def check_timeout(timeout: float) -> float:
    if isinstance(timeout, bool) or not isinstance(timeout, (int, float)):
        raise TypeError(f"timeout must be a number of seconds, not {type(timeout).__name__}")
    if not timeout > 0:
        raise ValueError(f"timeout must be greater than 0, not {timeout}")
    return timeout


def _node_url(node: str, tls: bool) -> str:
    if not isinstance(node, str):
        raise TypeError(f"a node must be a str, not {type(node).__name__}")
    if re.search("@|plk1_", node):
        raise ValueError("a node address must not contain credentials; use the option key")
    text = f"{'https' if tls else 'http'}://{node}" if re.fullmatch(r"[^/]+:[0-9]+", node) else node
    try:
        url = urlsplit(text)
        valid = (url.hostname or "").encode("idna") and url.port != 0 and text.isascii() and \
            re.fullmatch(r"(?i)(http|ws)s?://[^?#\x00-\x20\x7f]+", text)
    except ValueError:
        valid = None
    if not valid:
        raise ValueError(f"node {node!r} is neither HOST:PORT nor an http, https, ws or wss URL")
    if tls and url.scheme not in ("https", "wss"):
        raise ValueError(f"ca is set, but node {node} does not use TLS; use https or wss")
    return f"{url.scheme}://{url.netloc}{url.path.rstrip('/').removesuffix('/v1')}/v1"


def _environment_ca() -> str | None:
    path = os.environ.get("PAYLEDGER_CA")
    if not path:
        return None
    try:
        text = Path(path).read_text("ascii", "ignore")
    except OSError as error:
        raise ValueError(f"PAYLEDGER_CA: cannot read {path}: {error.strerror}") from None
    if "-----BEGIN CERTIFICATE-----" not in text:
        raise ValueError(f"PAYLEDGER_CA: {path} is not a PEM certificate")
    return text


class Settings:
    def __init__(self, nodes: str | Sequence[str] | None, key: str, ca: str | None,
                 timeout: float, in_order: bool) -> None:
        if not isinstance(in_order, bool):
            raise TypeError(f"in_order must be a bool, not {type(in_order).__name__}")
        self.in_order = in_order
        if key is None:
            raise TypeError('key must not be None: pass a key, "" for none, or omit it to use '
                            "PAYLEDGER_KEY")
        if key is OMITTED:
            key = os.environ.get("PAYLEDGER_KEY", "")
            if "PAYLEDGER_KEY" in os.environ and not key.strip():
                raise ValueError("PAYLEDGER_KEY is empty: set it to an API key, or unset it")
        for name, value in (("key", key), ("ca", ca)):
            if value is not None and not isinstance(value, str):
                raise TypeError(f"{name} must be a str, not {type(value).__name__}")
        if ca is not None and "-----BEGIN CERTIFICATE-----" not in ca:
            raise ValueError("ca must be the PEM text of a certificate, not a file name")
        nodes = os.environ.get("PAYLEDGER_NODES", "") if nodes is None else nodes
        nodes = nodes.replace(",", " ").split() if isinstance(nodes, str) else list(nodes)
        if ca is None and not any(re.match("(?i)(http|ws)://", str(node)) for node in nodes):
            ca = _environment_ca()
        self.nodes = list(dict.fromkeys(_node_url(node, ca is not None) for node in nodes))
        if not self.nodes:
            raise ValueError("no nodes: pass nodes or set PAYLEDGER_NODES")
        self.key = key.strip()
        if self.key and not re.fullmatch(r"plk1_[A-Za-z0-9_-]{43}", self.key):
            raise ValueError("the key is malformed: an API key is plk1_ followed by 43 characters")
        self.timeout = check_timeout(timeout)
        self.headers = {"Content-Type": "application/json",
                        "User-Agent": f"payledger-python/{VERSION}"}
        if self.key:
            self.headers["Authorization"] = f"Bearer {self.key}"
        self.tls: ssl.SSLContext | None = None
        if any(url.startswith(("https", "wss")) for url in self.nodes):
            try:
                self.tls = ssl.create_default_context(cadata=ca)
            except ssl.SSLError as error:
                raise ValueError("ca is not a valid PEM certificate") from error

"""Posts to a webhook receiver, directly or through a proxy."""
from __future__ import annotations

import base64
import contextlib
import http.client
import ipaddress
import re
import select
import signal
import socket
import urllib.request
from typing import NamedTuple
from urllib.parse import unquote, urlsplit

import h11

from .text import Failure

RESPONSE_BYTES_MAX = 64 << 10  # of the head; a longer body only ends the connection
ERRORS = (OSError, ValueError, http.client.HTTPException, h11.ProtocolError)


class Response(NamedTuple):
    status: int
    retry_after: str


def parse_proxy(url: str) -> tuple[str, int, dict[str, str]]:
    """The host and port of a proxy, and the headers that it needs."""
    try:
        parts = urlsplit(url if "://" in url else f"http://{url}")
        if parts.scheme != "http" or not (parts.hostname and parts.hostname.encode("idna")):
            raise ValueError
        login = unquote(f"{parts.username}:{parts.password or ''}").encode()
        return parts.hostname, parts.port or 80, {} if parts.username is None else {
            "Proxy-Authorization": f"Basic {base64.b64encode(login).decode()}"}
    except ValueError:  # its message could quote a password
        raise Failure("the proxy must be like http://proxy.example:3128") from None


class Endpoint:
    """http.client opens the connection, with TLS and a proxy's tunnel. h11 parses the
    response, and decides whether the connection can be used again."""

    def __init__(self, url: str, allow_http: bool, proxy: str | None, seconds_max: float) -> None:
        try:
            parts = urlsplit(url)
            host, tls = parts.hostname or "", parts.scheme == "https"
            port = parts.port or (443 if tls else 80)
            if not (re.fullmatch("(?i)https?://[!-~]+", url) and host.encode("idna")) \
                    or "@" in parts.netloc:
                raise ValueError
        except ValueError:
            raise Failure("the URL must be like https://example.com/hook, in ASCII and without "
                          "a user name or password") from None
        self.name = parts.netloc  # the rest of the URL may hold a token
        self.target = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
        self.headers = {"Host": parts.netloc}
        if proxy == "env":
            proxy = None if urllib.request.proxy_bypass(self.name) else \
                urllib.request.getproxies().get(parts.scheme)
        peer, peer_port, proxy_headers = parse_proxy(proxy) if proxy else (host, port, {})
        for hop in (host, peer):
            local = hop == "localhost"
            with contextlib.suppress(ValueError):
                local = ipaddress.ip_address(hop).is_loopback
            if not (tls or local or allow_http):
                raise Failure(f"plain HTTP would expose payments on the way to {hop}. Use https, "
                              "or pass --allow-http")
        self.opener = (http.client.HTTPSConnection if tls else http.client.HTTPConnection)(
            peer, peer_port)
        if proxy and tls:
            self.opener.set_tunnel(host, port, {"Host": self.name, **proxy_headers})
        elif proxy:
            self.target = f"http://{self.name}{self.target}"
            self.headers.update(proxy_headers)
        self.protocol, self.seconds_max = h11.Connection(h11.CLIENT), seconds_max
        # A socket's timeout would not end a response that arrives byte by byte.
        signal.signal(signal.SIGALRM, self.time_out)

    def time_out(self, *_: object) -> None:
        raise TimeoutError(f"no response within {self.seconds_max:g} s")

    def is_reusable(self) -> bool:
        """Bytes that arrive between two requests must not pass for the second one's response."""
        return (self.opener.sock is not None
                and self.protocol.our_state is self.protocol.their_state is h11.DONE
                and not self.protocol.trailing_data[0]
                and not select.select([self.opener.sock], [], [], 0)[0])

    def next_event(self, peer: socket.socket) -> object:
        while (event := self.protocol.next_event()) is h11.NEED_DATA:
            data = peer.recv(RESPONSE_BYTES_MAX)
            if not data and self.protocol.their_state is h11.SEND_RESPONSE:
                raise ConnectionError("the connection was closed without a response")
            self.protocol.receive_data(data)
        return event

    def exchange(self, body: bytes, headers: dict[str, str]) -> Response:
        peer = self.opener.sock
        request = h11.Request(method="POST", target=self.target, headers=[
            *self.headers.items(), *headers.items(), ("Content-Length", str(len(body)))])
        peer.sendall(b"".join(self.protocol.send(one) or b"" for one in (
            request, h11.Data(data=body), h11.EndOfMessage())))
        while not isinstance(head := self.next_event(peer), h11.Response):
            pass  # an interim response
        wait = dict(head.headers).get(b"retry-after", b"")
        with contextlib.suppress(*ERRORS):  # the status counts, whatever the body is
            size = 0
            while size < RESPONSE_BYTES_MAX and isinstance(part := self.next_event(peer), h11.Data):
                size += len(part.data)
        return Response(head.status_code, wait.decode("latin-1"))

    def post(self, body: bytes, headers: dict[str, str]) -> Response:
        """Returns the final response, or raises one of ERRORS."""
        reused = self.is_reusable()
        try:
            try:
                # It repeats, because a connect tries the host's next address after an error.
                signal.setitimer(signal.ITIMER_REAL, self.seconds_max, self.seconds_max)
                if reused:
                    self.protocol.start_next_cycle()
                else:
                    self.opener.close()
                    self.protocol = h11.Connection(h11.CLIENT, RESPONSE_BYTES_MAX)
                    self.opener.connect()
                return self.exchange(body, headers)
            finally:
                signal.setitimer(signal.ITIMER_REAL, 0)
        except ERRORS as error:
            signal.setitimer(signal.ITIMER_REAL, 0)  # the alarm may have cut the call above short
            self.opener.close()
            if reused and not isinstance(error, TimeoutError):  # it was closed while idle
                return self.post(body, headers)
            raise

"""Delivers events to one endpoint as Standard Webhooks: in order, and at least once."""
from __future__ import annotations

import base64
import fcntl
import hmac
import json
import os
import random
import re
import time
from argparse import Namespace
from datetime import datetime, timezone
from email.utils import parsedate_to_datetime
from pathlib import Path

from payledger import Client, Refused, __version__, encode, is_final_refusal
from payledger.types import Event

from . import ledger
from .endpoint import ERRORS, Endpoint
from .text import FAILED, Failure, encoding_of, log

ATTEMPT_SECONDS_MAX = 15.0
BACKOFF_SECONDS_MIN, BACKOFF_SECONDS_MAX = 1.0, 300.0
RETRY_AFTER_SECONDS_MAX = 3600.0
FAILING_SECONDS_MAX = 72 * 3600.0
SAVE_SECONDS = 1.0
STATE_VERSION = 1  # release 0.2.0 wrote this format without the number
SECRET_BYTES_MIN, SECRET_BYTES_MAX = 24, 64  # as Standard Webhooks specifies
SMALL_FILE_BYTES_MAX = 16 << 10  # the secret file and the state file


def read_small(path: Path) -> bytes:
    with path.open("rb") as file:
        content = file.read(SMALL_FILE_BYTES_MAX + 1)
    if len(content) > SMALL_FILE_BYTES_MAX:
        raise ValueError(f"the file has more than {SMALL_FILE_BYTES_MAX} bytes")
    return content


class Secrets:
    """The signing secrets. No message shows the content of their file."""

    def __init__(self, path: Path) -> None:
        self.path, self.content, self.problem = path, b"", ""
        self.keys: list[bytes] = []
        self.refresh()

    def refresh(self) -> None:
        """Reads the file. While it is invalid, as during an edit, the previous secrets stay."""
        try:
            content = read_small(self.path)
            if content != self.content or not self.keys:
                self.keys, self.content = self.parse(content), content
            self.problem = ""
        except (OSError, ValueError) as error:
            problem = f"{self.path}: {getattr(error, 'strerror', error)}"
            if not self.keys:
                raise Failure(problem) from None
            if problem != self.problem:
                log(f"{problem}; signing with the previous secrets")
            self.problem = problem

    @staticmethod
    def parse(content: bytes) -> list[bytes]:
        keys = []
        text = content.decode(encoding_of(content), "replace").replace("\ufeff", "").rstrip("\x1a")
        for number, line in enumerate(map(str.strip, text.splitlines()), 1):
            if not line or line.startswith("#"):
                continue
            found = re.fullmatch("whsec_([A-Za-z0-9+/]+)=*", line)
            key = base64.b64decode(found[1] + "==") if found and len(found[1]) % 4 != 1 else b""
            if not SECRET_BYTES_MIN <= len(key) <= SECRET_BYTES_MAX:
                raise ValueError(f"line {number} is not whsec_ followed by {SECRET_BYTES_MIN} to "
                                 f"{SECRET_BYTES_MAX} bytes in base64")
            keys.append(key)
        if not keys:
            raise ValueError('there is no secret. Add the line "whsec_$(openssl rand -base64 32)"')
        return keys

    def headers(self, id_: str, body: bytes) -> dict[str, str]:
        self.refresh()
        timestamp = str(int(time.time()))
        signed = f"{id_}.{timestamp}.".encode() + body
        signatures = (base64.b64encode(hmac.digest(key, signed, "sha256")) for key in self.keys)
        return {"webhook-id": id_, "webhook-timestamp": timestamp,
                "webhook-signature": " ".join(f"v1,{one.decode()}" for one in signatures),
                "Content-Type": "application/json",
                "User-Agent": f"payledger-connect/{__version__}"}


class State:
    """The cursor of the last delivered event."""

    def __init__(self, path: Path, filters: dict[str, list[str]]) -> None:
        self.path, self.filters, self.saved_at = path, filters, 0.0
        self.cursor = self.saved = ""
        try:
            stored = json.loads(read_small(self.path))
            if (version := stored.get("version", 1)) > STATE_VERSION:
                raise Failure(f"{path} has format version {version}, and this program reads up to "
                              f"version {STATE_VERSION}. Upgrade payledger-connect")
            self.cursor = self.saved = stored["cursor"].strip()
            same = stored["filter"] == filters
            if not self.cursor:
                raise ValueError
        except FileNotFoundError:
            return
        except (ValueError, LookupError, TypeError, AttributeError, RecursionError):
            raise Failure(f"{path} is not a state file of payledger-connect. Restore it, or "
                          "start again with a new file and --from") from None
        if not same:
            raise Failure(f"{path} was made for the filter {json.dumps(stored['filter'])}. Give "
                          "the same --account and --type, or use a new state file")

    def save(self) -> None:
        if self.cursor == self.saved:
            return
        with open(f"{self.path}.new", "w", encoding="utf-8") as file:
            stored = {"version": STATE_VERSION, "cursor": self.cursor, "filter": self.filters}
            print(json.dumps(stored), file=file, flush=True)
            os.fsync(file.fileno())
        os.replace(file.name, self.path)
        directory = os.open(self.path.parent, os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)
        self.saved, self.saved_at = self.cursor, time.monotonic()


def retry_after(value: str) -> float:
    """The seconds that a Retry-After header asks for. It has a number or a date."""
    try:
        if value.strip().isdigit():
            seconds = float(value)
        else:
            date = parsedate_to_datetime(value)
            seconds = date.replace(tzinfo=date.tzinfo or timezone.utc).timestamp() - time.time()
    except (TypeError, ValueError, OverflowError):
        return 0
    return min(seconds, RETRY_AFTER_SECONDS_MAX)


def deliver(event: Event, endpoint: Endpoint, secrets: Secrets, state: State) -> None:
    id_ = f"evt_{event['cursor']}"
    body = encode({"type": event["type"], "timestamp": event["time"], "data": event})
    began, backoff = time.monotonic(), BACKOFF_SECONDS_MIN
    while True:
        wait, gone = backoff * random.uniform(0.8, 1), False
        try:
            response = endpoint.post(body, secrets.headers(id_, body))
            if 200 <= response.status < 300:
                return
            cause, gone = f"HTTP {response.status}", response.status == 410
            cause += " (redirects are not followed)" if 300 <= response.status < 400 else ""
            wait = max(wait, retry_after(response.retry_after))
        except ERRORS as error:
            cause = f"{type(error).__name__}: {error!s:.200}"
        state.save()
        born = datetime.fromisoformat(event["time"][:19]).replace(tzinfo=timezone.utc)
        failed = (f"{id_} (age {max(0, time.time() - born.timestamp()):.0f} s) was not delivered "
                  f"to {endpoint.name}: {cause}")
        if gone or time.monotonic() - began >= FAILING_SECONDS_MAX:
            raise Failure(f"{failed}; giving up. A restart continues with this event, unless you "
                          f"pass --skip {id_}", FAILED)
        log(f"{failed}; retrying in {wait:.0f} s")
        time.sleep(wait)
        backoff = min(2 * backoff, BACKOFF_SECONDS_MAX)


def run(client: Client, options: Namespace) -> int:
    endpoint = Endpoint(options.url, options.allow_http, options.proxy, ATTEMPT_SECONDS_MAX)
    secrets = Secrets(options.secret_file)
    filters = {name: sorted(set(values)) for name, values in
               (("accounts", options.account), ("types", options.type)) if values}
    path = options.state.resolve()
    with open(f"{path}.lock", "wb") as lock:  # the state file itself gets replaced
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Failure(f"another process is using {path}", FAILED) from None
        send(client, options, endpoint, secrets, State(path, filters))
    return 0


def send(client: Client, options: Namespace, endpoint: Endpoint, secrets: Secrets,
         state: State) -> None:
    if not state.cursor and options.start is None:
        raise Failure(f"{options.state} does not exist, so say where to start: --from 0, "
                      "--from now or --from TIME")
    seq = ledger.now(client)[0]
    if not state.cursor:
        if options.start != "now":
            zone = None if options.start.isdigit() else ledger.zone_in_use(client, options.tz)
            seq = ledger.seq_at(client, options.start, "--from", zone)
        empty = client.call("event.list", {**state.filters, "from": seq, "to": seq})
        state.cursor = empty["cursor"]
        state.save()
    for account in (one for one in options.account if not one.endswith("*")):
        try:
            client.account.get(id=account)
        except Refused:
            log(f"note: there is no account {account} yet, or the key cannot see it")
    log(f"delivering the events after {state.cursor} to {endpoint.name}")
    try:
        for page in ledger.follow(client, state.cursor, state.filters):
            for event in page["events"]:
                if f"evt_{event['cursor']}" in options.skip:
                    log(f"skipped evt_{event['cursor']}")
                elif event["type"] != "payment.refused" or is_final_refusal(event):
                    deliver(event, endpoint, secrets, state)
                state.cursor = event["cursor"]
                if time.monotonic() - state.saved_at >= SAVE_SECONDS:
                    state.save()
            state.cursor = page["cursor"] or state.cursor
            state.save()
    finally:
        state.save()

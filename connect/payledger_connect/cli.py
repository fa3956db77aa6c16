"""The command line, and the exit status of each kind of error."""
from __future__ import annotations

import argparse
import importlib
import io
import os
import re
import signal
import sqlite3
import sys
import threading
from pathlib import Path
from typing import Any, NoReturn

from payledger import Client, LedgerError, Unavailable, __version__

from .ledger import zone_in_use
from .text import FAILED, INVALID, UNREACHABLE, Failure, log
from .zones import parse_zone

NODES_DEFAULT = "127.0.0.1:2346,127.0.0.1:2347,127.0.0.1:2348"
TIMEOUT_MS_DEFAULT, TIMEOUT_MS_MAX = 15000, 3600000
FOLLOWERS = ("webhook", "postgres")  # they run until they are stopped
STOP_SECONDS_MAX = 5.0
INTERRUPTED = 128 + signal.SIGINT
ADVICE = {"login_required": ". Put the key of a read user in PAYLEDGER_KEY",
          "cursor_foreign": '. The ledger was restored, or is another one: see "Resume after a '
                            'restore" in docs/guides/events.md'}


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        raise Failure(f"{message}; see {self.prog} --help")


def parser() -> Parser:
    shared = Parser(add_help=False, argument_default=argparse.SUPPRESS)
    add = shared.add_argument_group("connection (the API key is in PAYLEDGER_KEY)").add_argument
    add("--node", action="append", metavar="HOST:PORT",
        help="a node; repeatable (default: PAYLEDGER_NODES, or the local cluster)")
    add("--ca", metavar="FILE", help="use TLS with this CA certificate (default: PAYLEDGER_CA)")
    add("--timeout", type=int, metavar="MS",
        help=f"how long to retry a request (default: {TIMEOUT_MS_DEFAULT})")

    def command(group: Any, name: str, module: str, text: str) -> Any:
        one = group.add_parser(name, help=text, description=text, parents=[shared])
        one.set_defaults(module=module)
        return one.add_argument

    top = Parser(prog="payledger-connect", parents=[shared],
                 description="Connect payledger to other software. It only reads the ledger.")
    top.add_argument("--version", action="version", version=f"payledger-connect {__version__}")
    commands = top.add_subparsers(required=True, metavar="COMMAND")
    many: dict[str, Any] = {"action": "append", "default": []}
    zone: dict[str, Any] = {"type": parse_zone, "metavar": "ZONE",
                            "help": "the zone of dates: Europe/Berlin or +01:00 "
                                    "(default: the ledger's, or UTC)"}
    original: dict[str, Any] = {"action": "store_true",
                                "help": "add the original's reference to captures and refunds"}

    add = command(commands, "webhook", "webhook", "send each event to a URL, signed and in order")
    add("url", metavar="URL")
    add("--secret-file", type=Path, required=True, metavar="FILE", help="one whsec_ secret a line")
    add("--state", type=Path, required=True, metavar="FILE", help="where to keep the position")
    add("--from", dest="start", metavar="0|now|TIME", help="where to start if there is no state")
    add("--tz", **zone)
    add("--account", **many, metavar="PATTERN", help="only events of these accounts; repeatable")
    add("--type", **many, help="only events of this type; repeatable")
    add("--skip", **many, metavar="ID", help="pass over the event with this webhook-id")
    add("--allow-http", action="store_true", help="allow plain HTTP beyond this machine")
    add("--proxy", metavar="URL|env",
        help="send through this HTTP proxy, or follow https_proxy, http_proxy and no_proxy")

    add = command(commands, "postgres", "postgres", "keep a copy of the ledger in PostgreSQL")
    add("conninfo", metavar="CONNINFO", help="a libpq connection string or URI")
    add("--schema", default="payledger", help="the schema of the tables (default: payledger)")

    export = commands.add_parser("export", help="write csv, hledger or camt053", parents=[shared])
    formats = export.add_subparsers(dest="format", required=True, metavar="FORMAT")
    for name, text in (("csv", "write one row for each posted leg"),
                       ("hledger", "write a journal that asserts every balance")):
        add = command(formats, name, "export", text)
        add("--from", dest="start", default="0", metavar="POINT", help="a seq, date or time")
        add("--to", dest="end", metavar="POINT", help="a seq, date or time (default: now)")
        add("--month", metavar="YYYY-MM", help="the period is this month")
        add("--tz", **zone)
        add("--original-reference", **original)
        add("--effective", action="store_true",
            help="select days by effective time, and add the column effective_at" if name == "csv"
            else "write the effective time as the secondary date, for hledger --date2")
        if name == "hledger":
            add("--account-type", **many, metavar="ACCOUNT=TYPE",
                help="give this account and those below it a type: A, L, E, R, X or C; repeatable")
            add("--skip-types", action="store_true",
                help="write no other types, so that your own declarations apply")
    add = command(formats, "camt053", "camt_export", "write a monthly ISO 20022 statement")
    add("account", metavar="ACCOUNT")
    add("--month", required=True, metavar="YYYY-MM", help="the month")
    add("--tz", **zone)
    add("--original-reference", **original)
    add("--effective", action="store_true",
        help="select payments by effective time, and write it as the value date")
    add("--iban", help="identify the account by this IBAN instead of its id")

    add = command(commands, "reconcile", "reconcile", "compare an account with a bank statement")
    add("account", metavar="ACCOUNT", help="the debit-normal account that mirrors the bank's")
    add("files", nargs="+", metavar="FILE", help="statements in camt.053 or CSV; - is stdin")
    add("--from", dest="start", metavar="DATE", help="the first day (default: that of camt.053)")
    add("--to", dest="end", metavar="DATE", help="the last day (default: that of camt.053)")
    add("--month", metavar="YYYY-MM", help="the period; CSV needs this, or --from and --to")
    add("--tz", **zone)
    add("--effective", action="store_true", help="date the ledger's payments by effective time")
    add("--days", type=int, default=3, help="how far the two dates may differ (default: 3)")
    add("--opening-balance", metavar="AMOUNT", help="the bank's balance before the first day")
    add("--closing-balance", metavar="AMOUNT", help="the bank's balance after the last day")
    add("--opening-difference", metavar="AMOUNT",
        help="a known difference from before the period: the bank's balance minus the ledger's")
    add("--allow-in-transit", action="store_true",
        help="exit with 0 if the balances agree and only payments in transit are unmatched")
    add("--bank-account", metavar="ID", help="the IBAN or id to read from camt.053 with several")
    add("--column", **many, metavar="FIELD=NAME",
        help="read date, amount, in, out, direction, fee, balance, currency or reference from the "
             "CSV column with this name or number")
    add("--set", **many, metavar="FIELD=VALUE", help="give all lines this value")
    add("--ignore", **many, metavar="NAME", help="skip this column")
    add("--where", **many, metavar="NAME=VALUE", help="read only these rows; != skips them")
    add("--no-header", action="store_true", help="the columns have only numbers, from 1")
    add("--encoding", help="such as cp1250 (default: UTF-8, UTF-16 or Windows-1252)")
    add("--direction", **many, metavar="WORD=in|out", help="the meaning of a direction word")
    add("--out-sign", choices=("+", "-"), metavar="+|-",
        help="the sign of money out; the other sign marks a reversal")
    add("--negate", action="store_true", help="money out is positive, as on a card's statement")
    add("--major-units", action="store_true", help="read 500 as 500.00")
    add("--decimal-mark", choices=(".", ","), metavar=".|,", help="the mark before the decimals")
    add("--date-order", choices=("dmy", "mdy", "ymd"), help="how to read 01/02/2026")
    return top


def connect(given: dict[str, Any]) -> Client:
    nodes = ",".join(given.get("node", [])) or os.environ.get("PAYLEDGER_NODES") or NODES_DEFAULT
    ca = given.get("ca", os.environ.get("PAYLEDGER_CA"))
    if not 1 <= (timeout := given.get("timeout", TIMEOUT_MS_DEFAULT)) <= TIMEOUT_MS_MAX:
        raise Failure(f"--timeout must be from 1 to {TIMEOUT_MS_MAX}")
    try:
        return Client(nodes, ca=Path(ca).read_text("ascii", "ignore") if ca else None,
                      timeout=timeout / 1000)
    except OSError as error:
        raise Failure(f"{ca}: {error.strerror}") from None
    except ValueError as error:
        raise Failure(f"{ca} is not a PEM certificate" if str(error).startswith("ca must")
                      else str(error)) from None


def stop(*_: object) -> None:
    """Python discards an exception that is raised inside a finalizer, so a timer backs it up. The
    followers lose nothing if they end abruptly."""
    timer = threading.Timer(STOP_SECONDS_MAX, os._exit, [0])
    timer.daemon = True
    timer.start()
    sys.exit(0)


def run() -> int:
    # argparse would take a negative offset or amount for an option.
    arguments: list[str] = []
    for word in sys.argv[1:]:
        if arguments and re.fullmatch("--(tz|[a-z]+-balance|opening-difference)", arguments[-1]):
            word = f"{arguments.pop()}={word}"
        arguments.append(word)
    options = parser().parse_args(arguments)
    if options.module in FOLLOWERS:
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, stop)
    module = importlib.import_module(f".{options.module}", __package__)
    client = connect(vars(options))
    if options.module not in FOLLOWERS:
        options.tz = zone_in_use(client, options.tz)
    status: int = module.run(client, options)
    sys.stdout.flush()
    return status


def main() -> int:
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(encoding="utf-8")
    try:
        return run()
    except Failure as error:
        log(str(error))
        return error.status
    except LedgerError as error:
        text = "an API key is required" if error.code == "login_required" else \
            re.sub("If the nodes use TLS.*", "if the nodes use TLS, pass --ca", str(error))
        text = text.removesuffix(f" ({error.code})")
        log(f"{text} ({error.code}){ADVICE.get(error.code, '')}")
        return UNREACHABLE if isinstance(error, Unavailable) else \
            INVALID if error.code.endswith("_invalid") else FAILED
    except ImportError as error:
        name = (error.name or "psycopg").partition(".")[0]
        name = name.replace("_", "-")
        log(f"this command needs {name}: run apt install python3-{name}, or pip install {name} "
            f"({error})")
        return INVALID
    except (OSError, sqlite3.Error) as error:
        if not isinstance(error, BrokenPipeError):
            log(f"cannot write: {error}")
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)  # or the exit would flush and fail again
        return FAILED
    except KeyboardInterrupt:
        return INTERRUPTED

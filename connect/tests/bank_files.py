"""Writes bank statements for January 2100, and the ledgers to compare them with."""
import re

from support import Case, open_books, pay

HEAD = "date,amount,currency,reference\n"


def entry(amount, side="CRDT", details=(), status="<Cd>BOOK</Cd>", day=13):
    inner = "".join(f"<TxDtls>{one}</TxDtls>" for one in details)
    return (f'<Ntry><Amt Ccy="EUR">{amount}</Amt><CdtDbtInd>{side}</CdtDbtInd><Sts>{status}</Sts>'
            f"<BookgDt><Dt>2100-01-{day:02}</Dt></BookgDt><AcctSvcrRef>bank's own</AcctSvcrRef>"
            f"<NtryDtls>{inner}</NtryDtls></Ntry>\n")


def statement(closing, *entries, account="1", last=14, opening=0, first=13, head=""):
    balances = "".join(
        f'<Bal><Tp><CdOrPrtry><Cd>{kind}</Cd></CdOrPrtry></Tp><Amt Ccy="EUR">{amount}</Amt>'
        f"<CdtDbtInd>{side}</CdtDbtInd><Dt><Dt>2100-01-{day:02}</Dt></Dt></Bal>\n" for
        kind, amount, side, day in (("PRCD", opening, "CRDT", first - 1),
                                    ("CLBD", closing, "CRDT", last)))
    return (f"<Stmt>{head}<Acct><Id><Othr><Id>{account}</Id></Othr></Id></Acct>\n{balances}"
            f"{''.join(entries)}</Stmt>")


def camt(*statements, version="08"):
    return (f'<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.{version}">'
            f"<BkToCstmrStmt>{''.join(statements)}</BkToCstmrStmt></Document>")


def add_books(client, payments):
    """Each payment is its day in January, the amount that came in, and its reference."""
    open_books(client)
    for day, amount, reference in payments:
        client.cluster.clock(advance_to=f"2100-01-{day:02}T10:00:00Z")
        pay(client, *("bank", "ann")[::1 if amount > 0 else -1], abs(amount), reference=reference)


class BankCase(Case):
    def command(self, content, *options):
        """A list of contents gives several files. Unless the options have a period, that of CSV
        files runs from their first ISO date to their last, or else from the 13th to the 14th."""
        paths = []
        for number, one in enumerate(content if isinstance(content, list) else [content], 1):
            paths.append(self.folder / f"file{number}")
            paths[-1].write_bytes(one if isinstance(one, bytes) else one.encode())
        data = b"".join(path.read_bytes() for path in paths).replace(b"\0", b"").decode("latin-1")
        days = sorted(re.findall(r"2100-01-[0-3]\d", data)) or ["2100-01-13", "2100-01-14"]
        period = [] if "<Document" in data or "--month" in options else [
            "--from", days[0], "--to", days[-1]]
        return ["reconcile", "bank", *paths, *period, *options]

    def verdicts(self, content, *options, status=1):
        done = self.connect(*self.command(content, *options), status=status)
        self.err = done.err.replace(f"{self.folder}/", "")
        return [(row["verdict"], row["bank_amount"], row["ledger_reference"])
                for row in done.rows()]

"""All commands read the same CSV and the same dates."""
import pathlib

from backups import prepared
from book import Book
from client import new_id
from command_line import pay_tool
from exit_statuses import DATA_STATUS, USAGE
from harness import case
from import_files import imported, line, pay

DATES = ("2025-12-31", "31.12.2025", "31.12.25", "31. 12. 2025", "12/31/2025", "31/12/2025",
         "2025/12/31", "2025.12.31.", "20251231", "31 Dec 2025", "31-DEC-25", "31Dec2025",
         "December 31, 2025", "31.12.2025 0:00", "30.12.2025, 23:00:00Z")


class Dated:
    @classmethod
    async def make(cls, run):
        self = cls()
        self.cluster = await run.common(nodes=1)
        self.client = await run.client(self.cluster, 1)
        self.book = await Book.make(self.client)
        self.payee = await self.book.customer(self.client)
        return self

    def batch(self, dates, *options, end="\n", **more):
        self.ids, path = [new_id() for _ in dates], pathlib.Path(self.cluster.dir, "dated.csv")
        path.write_text("id;debit;credit;amount;currency;effective_at\n" + "\n".join(
            f"{name};{self.book.bank};{self.payee};1,00;{self.book.currency};{date}"
            for name, date in zip(self.ids, dates)) + end)
        return pay_tool(self.cluster, "batch", str(path), *options, **more).stderr

    def pay(self, date, *options, **more):
        self.ids.append(new_id())
        return pay_tool(self.cluster, "pay", self.book.bank, self.payee,
                        f"1.00 {self.book.currency}", "--id", self.ids[-1], "--effective-at", date,
                        *options, **more).stderr

    async def times(self):
        return {(await self.client.call("payment.get", {"id": name}))["effective_at"][:16]
                for name in self.ids}


@case(60)
async def files_and_options_take_the_same_dates_in_the_zone_of_the_books(run):
    dated = await Dated.make(run)
    await dated.client.call("period.set", {"zone": "Europe/Berlin"})
    dated.batch(DATES)
    for date in DATES:
        dated.pay(date)
    await dated.client.call("period.set", {"zone": ""})
    assert await dated.times() == {"2025-12-30T23:00"}


@case(60)
async def a_date_is_never_guessed(run):
    dated = await Dated.make(run)
    wrong = "31.02.2025", "29.02.2100", "13/13/2025", "46022", "1 Ju 2025", "31.12.202", "1.1.1969"
    assert dated.batch(wrong, status=USAGE).count("must be a date") == len(wrong)
    assert dated.batch(["01/02/2025", "13/02/25"], status=USAGE).count("--date-order") == 2
    assert "several dates" in dated.pay("01/02/2025", status=USAGE)
    for order, time in (("dmy", "2025-02-01T00:00"), ("mdy", "2025-01-02T00:00")):
        dated.batch(["01/02/2025"], "--date-order", order)
        assert await dated.times() == {time}
    for cut in ("31.12.20", "2025-12-3"):
        assert "truncated" in dated.batch([cut], end="", status=USAGE)
    dated.batch(["31.12.2025"], end="")


@case(60)
async def expected_balances_are_read_as_batch_files_are(run):
    cluster = prepared(run, nodes=1)
    history = [line("2024-01-01", "currency.create", {"code": "EUR", "scale": 2}),
               *(line("2024-01-01", "account.open", {"id": name, "currency": "EUR",
                                                     "overdraft": "unlimited"}) for name in "ab"),
               pay("2024-01-02", 1, "a", "b", 150)]
    plain = "id,posted\na,-1.50\nb,1.50\n"
    for number, text in enumerate((
            plain.replace("0\n", "0,,\n"), plain.replace("posted", "posted,note,,"),
            plain.replace(",", " | "), plain + '"",""\n\x1a', "title\n" * 30 + plain,
            plain.replace("\na", "\ra"), 'note,id,posted\n5" disk,a,-1.50\n"x\ny",b,"1.50"')):
        imported(cluster, history, text, to=f"backup{number}", check=True)
    for text, cause in ((plain.replace("b,1.50", "b,150,00"), "line 3: it has 3 columns"),
                        (plain.replace("a,", 'a,"'), "line 2: field 2: unbalanced quotes"),
                        ("PK\3\4", "workbook")):
        done = imported(cluster, history, text)
        assert done.returncode == DATA_STATUS and cause in done.stderr, done

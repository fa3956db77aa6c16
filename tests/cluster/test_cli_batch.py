"""`payledger batch`: no line is paid twice, however the file was edited, and whatever broke."""
import asyncio
import json
import subprocess
import unicodedata
import uuid

from book import fresh
from cluster import wait_until
from command_line import HEAD, Batch
from exit_statuses import DONE, REFUSED, USAGE
from harness import case


@case()
async def lines_may_come_go_and_move(run):
    batch = Batch(await run.common()).setup()
    rows = [batch.row(f"{amount}.00") for amount in (1, 2, 3, 4)]
    bad = batch.row("999.00", debit=batch.alice, credit=batch.bank)
    batch.write(rows[0], bad, *rows[1:])
    assert batch.send(status=REFUSED) == (4, 0, 1, 0)
    batch.write(*rows)  # the refused line is dropped: all below it move up
    assert batch.send() == (0, 4, 0, 0)
    rows.insert(0, batch.row("5.00"))
    batch.write(*rows)
    assert batch.send() == (1, 4, 0, 0)
    batch.write("", *sorted(rows, reverse=True))
    assert batch.send() == (0, 5, 0, 0)
    moved = [",".join(reversed(row.split(","))) for row in rows]
    batch.write(*moved, head=",".join(reversed(HEAD.split(","))))
    assert batch.send() == (0, 5, 0, 0)
    # Equal lines are payments of their own, told apart by how many there are.
    batch.write(*rows, rows[2])
    assert batch.send() == (1, 5, 0, 0)
    batch.write(rows[2], *rows)
    assert batch.send() == (0, 6, 0, 0)
    assert batch.posted(batch.alice) == 1700
    # The same payments as JSON, with and without their currency.
    lines = [{"debit": batch.bank, "credit": batch.alice, "amount": f"{amount}00"}
             for amount in (1, 2, 3, 4, 5)]
    lines[0]["currency"] = batch.currency
    lines[1] = {"legs": [lines[1]]}
    batch.write(*map(json.dumps, lines), head=None)
    assert batch.send() == (0, 5, 0, 0)
    assert batch.posted(batch.alice) == 1700


@case()
async def another_machine_writes_the_same_letters(run):
    """macOS takes letters and their accents apart, Linux and Windows do not."""
    batch = Batch(await run.common()).setup()
    head = HEAD + ",reference"
    letters = fresh("\u00fcber \u00e9 ")
    apart = unicodedata.normalize("NFD", letters)
    batch.name = "z\u00fcrich " + batch.name
    batch.write(batch.row("1.00", tail="," + letters), head=head)
    assert batch.send() == (1, 0, 0, 0)
    batch.name = unicodedata.normalize("NFD", batch.name)
    batch.write(batch.row("1.00", tail="," + apart), head=head)
    assert batch.send() == (0, 1, 0, 0)
    line = {"debit": batch.bank, "credit": batch.alice, "amount": "100", "reference": apart}
    batch.write(json.dumps(line), head=None)
    assert batch.send() == (0, 1, 0, 0)
    done = batch.run("pay", batch.bank, batch.alice, f"1.00 {batch.currency}", "--reference", apart,
                     status=REFUSED)
    assert "has this reference" in done.stderr, done.stderr
    assert batch.posted(batch.alice) == 100


@case()
async def an_edited_line_is_not_paid_again(run):
    batch = Batch(await run.common()).setup()
    head = HEAD + ",reference"
    ann, ben = fresh("ann-"), fresh("ben-")
    for account in (ann, ben):
        batch.run("account", "open", account, batch.currency)

    def row(amount, credit=ann, reference="", debit=None):
        return batch.row(amount, debit=debit, credit=credit, tail="," + reference)

    def edited(*told):
        """The file is refused as a whole."""
        done = batch.run("batch", batch.path, "--name", batch.name, status=USAGE)
        assert done.stdout == "" and "nothing was sent" in done.stderr, done
        for one in told:
            assert one in done.stderr, done.stderr
    salary = fresh("salary ann ")
    batch.write(row("5.00"), row("6.00", ben), head=head)
    assert batch.send() == (2, 0, 0, 0)
    batch.write(row("5.00", reference=salary), row("6.00", ben, fresh("salary ben ")), head=head)
    edited(f"   2  {batch.bank} -> {ann} 5.00 {batch.currency}, {salary}\n", "   3  ",
           f"{batch.bank} -> {ben} 6.00 {batch.currency}  ")
    for line in (row("5.50"), row("5.00", credit=batch.alice), row("5.00", debit=batch.alice),
                 row("5.01", credit=batch.alice, reference=salary)):
        batch.write(line, row("6.00", ben), row("9.00", ben), head=head)
        edited("   2  ")
    # Once more, as one payment of JSON; and of two equal lines one.
    batch.write(json.dumps({"legs": [{"debit": batch.bank, "credit": ann, "amount": "501"}]}),
                head=None)
    edited("501 minor units")
    assert (batch.posted(ann), batch.posted(ben)) == (500, 600)
    # All that was paid is there: what else stands in the file is new.
    batch.write(row("5.00"), row("6.00", ben), row("5.00", reference=salary), head=head)
    assert batch.send() == (1, 2, 0, 0)
    # Paid lines are dropped, and others are new.
    batch.write(row("6.00", ben), head=head)
    assert batch.send() == (0, 1, 0, 0)
    batch.write(row("7.00", batch.alice), head=head)
    edited("7.00")
    assert batch.send("--as-new") == (1, 0, 0, 0)
    batch.write(row("6.01", ben), row("7.00", batch.alice), head=head)
    edited("6.01")
    assert batch.send("--as-new") == (1, 1, 0, 0)
    assert batch.send() == (0, 2, 0, 0)
    # Next month has a name of its own.
    batch.name = fresh("batch-")
    batch.write(row("5.00"), row("6.00", ben), head=head)
    assert batch.send() == (2, 0, 0, 0)
    assert (batch.posted(ann), batch.posted(ben)) == (1500, 1801)


@case()
async def what_was_refused_or_paid_back_may_be_edited(run):
    batch = Batch(await run.common()).setup()
    batch.write(batch.row("5.00"), batch.row("9.00", credit=fresh("nobody-")))
    assert batch.send(status=REFUSED) == (1, 0, 1, 0)
    batch.write(batch.row("5.00"), batch.row("9.00"))  # the account is mended
    assert batch.send() == (1, 1, 0, 0)
    payments = batch.json("history", batch.alice)["payments"]
    assert len({one["id"][:13] for one in payments}) == 1, payments
    batch.run("refund-amount", payments[0]["id"], "1.00 " + batch.currency)
    batch.write(batch.row("5.00"), batch.row("8.00"))
    done = batch.run("batch", batch.path, "--name", batch.name, status=USAGE)
    assert "nothing was sent" in done.stderr, done
    batch.run("refund-all", payments[0]["id"])
    assert batch.send() == (1, 1, 0, 0)
    assert batch.posted(batch.alice) == 1300


@case()
async def what_was_paid_back_keeps_its_reference(run):
    batch = Batch(await run.common()).setup()
    head, reference = HEAD + ",reference", fresh("salary-")
    batch.write(batch.row("5.00", tail="," + reference), head=head)
    assert batch.send() == (1, 0, 0, 0)
    batch.run("refund-all", reference)
    batch.write(batch.row("5.50", tail="," + reference), head=head)
    advice = batch.run("batch", batch.path, "--name", batch.name, status=REFUSED).stderr
    assert "needs a different one" in advice and "--again" not in advice, advice
    batch.write(batch.row("5.50", tail=f",{reference} b"), head=head)
    assert batch.send() == (1, 0, 0, 0)
    assert batch.posted(batch.alice) == 550


@case()
async def the_file_of_before_an_edit_pays_nothing(run):
    """A refused line was lowered and paid; then somebody tries the first file again."""
    batch = Batch(await run.common()).setup()
    poor = fresh("poor-")
    batch.run("account", "open", poor, batch.currency)
    batch.run("pay", batch.bank, poor, f"5.00 {batch.currency}")
    batch.write(batch.row("5.50", debit=poor))
    assert batch.send(status=REFUSED) == (0, 0, 1, 0)
    batch.write(batch.row("5.00", debit=poor))
    assert batch.send() == (1, 0, 0, 0)
    batch.run("pay", batch.bank, poor, f"50.00 {batch.currency}")
    batch.write(batch.row("5.50", debit=poor))
    done = batch.run("batch", batch.path, "--name", batch.name, "--again", status=USAGE)
    assert "nothing was sent" in done.stderr, done
    assert batch.posted(batch.alice) == 500
    assert batch.send("--again", "--as-new") == (1, 0, 0, 0)


@case()
async def refused_lines_are_tried_again_only_when_asked(run):
    batch = Batch(await run.common()).setup()
    carol = fresh("carol-")
    batch.write(batch.row("1.00"), batch.row("2.00", credit=carol),
                batch.row("3.00", debit=batch.alice, credit=batch.bank))
    assert batch.send(status=REFUSED) == (1, 0, 2, 0)
    assert batch.send("--again", status=REFUSED) == (0, 1, 2, 0)
    batch.run("account", "open", carol, batch.currency)
    batch.run("pay", batch.bank, batch.alice, f"9.00 {batch.currency}")
    done = batch.run("batch", batch.path, "--name", batch.name, status=REFUSED)
    assert "0 posted, 1 posted before, 0 refused, 2 refused before" in done.stdout, done.stdout
    assert "--again" in done.stderr, done.stderr
    assert batch.posted(carol) == 0
    assert batch.send("--again") == (2, 1, 0, 0)
    for options in ((), ("--again",)):  # each finds the attempt that was posted
        assert batch.send(*options) == (0, 3, 0, 0)
    assert (batch.posted(carol), batch.posted(batch.alice)) == (200, 700)


@case()
async def a_dropped_refusal_leaves_its_equal_line_paid(run):
    """Equal lines differ by nothing: the first was refused, the second posted, one is dropped."""
    batch = Batch(await run.common()).setup()
    shop = fresh("shop-")
    batch.run("account", "open", shop, batch.currency)
    paid = batch.row("5.00", debit=batch.alice, credit=shop)
    batch.write(paid, batch.row("5.00"), paid)
    assert batch.send(status=REFUSED) == (2, 0, 1, 0)
    batch.run("pay", batch.bank, batch.alice, f"50.00 {batch.currency}")
    batch.write(batch.row("5.00"), paid)
    for options in ((), ("--again",), ("--again", "--atomic")):
        assert batch.send(*options) == (0, 2, 0, 0)
    assert batch.posted(shop) == 500
    # There again, it is the refused one.
    batch.write(batch.row("5.00"), paid, paid)
    assert batch.send(status=REFUSED) == (0, 2, 0, 1)
    assert batch.send("--again") == (1, 2, 0, 0)
    assert batch.send() == (0, 3, 0, 0)
    assert batch.posted(shop) == 1000


@case()
async def an_atomic_file_is_tried_again_as_a_whole(run):
    batch = Batch(await run.common()).setup()
    carol = fresh("carol-")
    batch.write(batch.row("1.00"), batch.row("2.00", credit=carol))
    assert batch.send("--atomic", status=REFUSED)[:2] == (0, 0)
    batch.run("account", "open", carol, batch.currency)
    assert batch.send("--atomic", status=REFUSED)[:2] == (0, 0)
    assert batch.send("--atomic", "--again") == (2, 0, 0, 0)
    assert batch.send("--atomic") == batch.send() == (0, 2, 0, 0)
    assert (batch.posted(carol), batch.posted(batch.alice)) == (200, 100)


@case()
async def an_atomic_file_posts_without_its_refused_line(run):
    """The other lines were only aborted: nothing has to be tried `--again`."""
    batch = Batch(await run.common()).setup()
    batch.write(batch.row("1.00"), batch.row("2.00", credit=fresh("nobody-")), batch.row("3.00"))
    assert batch.send("--atomic", status=REFUSED) == (0, 0, 3, 0)
    told = batch.run("batch", batch.path, "--name", batch.name, "--atomic", status=REFUSED).stdout
    assert told.count("account_not_found") == 1 and "batch_aborted" not in told, told
    assert "2 other lines were aborted as a result" in told, told
    batch.write(batch.row("1.00"), batch.row("3.00"))
    assert batch.send("--atomic") == (2, 0, 0, 0)
    assert batch.posted(batch.alice) == 400


@case()
async def a_changed_note_is_told_not_paid(run):
    batch = Batch(await run.common()).setup()

    def line(note, debit=batch.bank):
        return json.dumps({"debit": debit, "credit": fresh_shop, "amount": "100",
                           "metadata": {"note": note}})
    fresh_shop = fresh("shop-")
    batch.run("account", "open", fresh_shop, batch.currency)
    batch.write(line("a"), line("a", debit=batch.alice), head=None)
    assert batch.send(status=REFUSED) == (1, 0, 1, 0)
    batch.write(line("b"), head=None)
    done = batch.run("batch", batch.path, "--name", batch.name, "--again", status=REFUSED)
    assert "idempotency_mismatch" in done.stdout, done.stdout
    # What was refused may get another note with its next attempt.
    batch.run("pay", batch.bank, batch.alice, f"9.00 {batch.currency}")
    batch.write(line("b", debit=batch.alice), head=None)
    assert batch.send("--as-new", status=REFUSED) == (0, 0, 0, 1)
    assert batch.send("--again", "--as-new") == (1, 0, 0, 0)
    assert batch.posted(fresh_shop) == 200


@case()
async def what_was_paid_by_its_name_is_paid_by_nothing_else(run):
    batch = Batch(await run.common()).setup()
    batch.write(batch.row("1.00"))
    assert batch.send() == (1, 0, 0, 0)

    def refused(name, told):
        done = batch.run("batch", batch.path, "--name", name, status=USAGE)
        assert told in done.stderr, done.stderr
    for name in (batch.name + " ", " " + batch.name, batch.name + "\n", ""):
        refused(name, "--name")
    batch.write(batch.row("1.00", tail="," + str(uuid.uuid4())), head=HEAD + ",id")
    refused(batch.name, "line 2: the payment has an id")
    # Two that only their notes tell apart would each take the other's place.
    line = {"debit": batch.bank, "credit": batch.alice, "amount": "100"}
    batch.write(*(json.dumps({**line, "metadata": {"order": order}}) for order in (7, 8)),
                head=None)
    refused(batch.name, "line 2: pays the same as line 1")
    assert batch.posted(batch.alice) == 100


@case(60)
async def killed_and_doubled_runs_pay_once(run):
    """Clients that are killed at any moment, two runs at once, each also with --again."""
    cluster = await run.common()
    batch = Batch(cluster, nodes=list(cluster.nodes)).setup()
    carol = fresh("carol-")
    count = 1200
    batch.write(*(batch.row("0.01", credit=carol if i % 2 else None) for i in range(count)))
    command = [run.binary("payledger"), "batch", batch.path, "--name", batch.name, "--chunk", "20",
               *batch.options]

    async def moves(account, before):
        await wait_until("payments", 20, lambda: asyncio.to_thread(
            lambda: batch.posted(account) > before), pause_s=0)

    def start(*options):
        return subprocess.Popen(command + list(options), stdout=subprocess.DEVNULL,
                                stderr=subprocess.DEVNULL)
    first = start()
    await moves(batch.alice, 0)
    first.kill()
    first.wait()
    pair = [start(), start()]
    assert [await asyncio.to_thread(one.wait) for one in pair] == [REFUSED, REFUSED]
    assert batch.posted(batch.alice) == count // 2
    batch.run("account", "open", carol, batch.currency)
    first = start("--again")
    await moves(carol, 0)
    first.kill()
    first.wait()
    pair = [start("--again"), start("--again")]
    assert [await asyncio.to_thread(one.wait) for one in pair] == [DONE, DONE]
    assert batch.send() == (0, count, 0, 0)
    assert (batch.posted(carol), batch.posted(batch.alice)) == (count // 2, count // 2)
    # Lists are read to their end.
    assert len(batch.run("history", batch.bank).stdout.splitlines()) == count + 1
    assert len(batch.json("history", batch.bank)["payments"]) == count
    done = batch.run("history", batch.bank, "--limit", "7")
    assert len(done.stdout.splitlines()) == 8 and "more rows exist" in done.stderr, done


@case()
async def of_two_runs_at_once_one_has_posted_a_line(run):
    batch = Batch(await run.common()).setup()
    count = 400
    batch.write(*(batch.row("0.01") for _ in range(count)))
    command = [run.binary("payledger"), "batch", batch.path, "--name", batch.name, "--chunk", "10",
               "--json", *batch.options]
    pair = [subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
            for _ in range(2)]
    told = [json.loads((await asyncio.to_thread(one.communicate))[0]) for one in pair]
    assert [one["posted"] + one["posted_before"] for one in told] == [count, count]
    assert sum(one["posted"] for one in told) == count


@case()
async def a_file_that_was_cut_off_pays_nothing(run):
    """Half a reference would be another one, and the whole file would pay its line again."""
    batch = Batch(await run.common()).setup()
    whole = f"{HEAD},reference\n{batch.row('5.00', tail=',salary ' + fresh('12-'))}\n"
    for size in (len(whole) - 2, len(whole) - 1):
        with open(batch.path, "w", encoding="utf-8") as file:
            file.write(whole[:size])
        done = batch.run("batch", batch.path, "--name", batch.name, status=USAGE)
        assert "may be truncated" in done.stderr, done.stderr
    assert batch.posted(batch.alice) == 0


@case()
async def a_payment_says_its_id_before_it_is_sent(run):
    """Also to programs: who hears nothing more would have to pay anew."""
    batch = Batch(await run.common()).setup()
    words = ("pay", batch.bank, batch.alice, f"1.00 {batch.currency}", "--json")
    first = batch.run(*words)
    name, identifier = first.stderr.split()[:2]
    assert (name, identifier) == ("id", json.loads(first.stdout)["id"]), first
    assert json.loads(batch.run(*words, "--id", identifier).stdout)["replayed"] is True
    assert batch.posted(batch.alice) == 100


@case()
async def no_silent_hundredfold(run):
    batch = Batch(await run.common()).setup()
    for row, told in ((batch.row("500"), "write 500.00"), (batch.row("0500"), "must be digits")):
        batch.write(row)
        done = batch.run("batch", batch.path, "--name", batch.name, status=USAGE)
        assert told in done.stderr, done.stderr
    for amount, told in ((500, '"500" is 5.00'), ("5.00", 'write "500"')):
        batch.write(json.dumps({"debit": batch.bank, "credit": batch.alice, "amount": amount}),
                    head=None)
        done = batch.run("batch", batch.path, "--name", batch.name, status=USAGE)
        assert told in done.stderr, done.stderr
    # A byte order mark is fine, and so is the standard input.
    text = f"\ufeff{HEAD}\n{batch.row('5.00')}\n"
    for posted in ("1 posted, 0 posted before", "0 posted, 1 posted before"):
        done = subprocess.run([run.binary("payledger"), "batch", "-", "--name", batch.name,
                               *batch.options], input=text, capture_output=True, text=True,
                              check=True)
        assert done.stdout.startswith(posted), done.stdout
    assert batch.posted(batch.alice) == 500

"""How `payledger history` shows the changes of a hold."""
from command_line import Cli
from harness import case


@case()
async def a_raise_is_shown_as_held_and_not_as_paid(run):
    cli = Cli(await run.common()).setup()
    hold = cli.json("reserve", cli.bank, cli.alice, f"100 {cli.currency}")["id"]
    cli.run("reserve-more", hold, f"7.77 {cli.currency}")
    for account in (cli.bank, cli.alice):
        history = cli.run("history", account).stdout
        assert "held 7.77 " in history, history

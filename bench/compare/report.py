"""Markdown tables, and the description of the machine that goes with each."""

from . import figures, machine


def table(head: list[str], rows: list) -> str:
    """A Markdown table whose columns are aligned: for the terminal and for the documents."""
    rows = [[str(cell) for cell in row] for row in rows]
    widths = [max(len(row[i]) for row in [head, *rows]) for i in range(len(head))]
    def line(cells):
        return "| " + " | ".join(
            cell.ljust(width) if i == 0 else cell.rjust(width)
            for i, (cell, width) in enumerate(zip(cells, widths))) + " |"
    rule = "|" + "|".join("-" * (width + 1) + ("-" if i == 0 else ":")
                          for i, width in enumerate(widths)) + "|"
    return "\n".join([line(head), rule, *map(line, rows)])


def plain_table(head, rows):
    """A Markdown table of sentences: not aligned."""
    lines = [head, ["---"] * len(head), *rows]
    return "\n".join("| " + " | ".join(map(str, line)) + " |" for line in lines)


def machine_text(report: dict) -> str:
    """The machine and the versions of a run."""
    about = report["machine"]
    versions = dict(about["versions"])
    if about.get("commit") and versions.get("payledger"):
        versions["payledger"] += f" ({about['commit']})"
    versions = [*versions.values(), *(f"{name} {version}" for name, version
                                      in about.get("packages", {}).items() if version)]
    return (f"{about['cpu']}, {about['cores']} cores, {about['memory_mib']} MiB, "
            f"{about['system']}, {about['disk']}; "
            f"{', '.join(filter(None, versions))}.")


def run_text(report: dict, commands: str | None = None) -> str:
    """The command of a run, and what the disk and other programs did meanwhile."""
    flushes = [row["flush_us"]["p50"] for row in report["rounds"] if "flush_us" in row]
    busy = [row["busy_share"] for row in report["rounds"] if "busy_share" in row]
    text = f"{commands or '`' + report['command'] + '`'}, {report['started'][:10]}."
    if report.get("rival"):
        text += f" The other side is {report['rival']}."
    if flushes:
        text += f" A flush of 4 KiB took {figures.ms_text(figures.median(flushes))} ms."
    if report.get("stolen_share", 0) > machine.STOLEN_SHARE_MAX:
        text += f" CPU steal time was {figures.percent_text(report['stolen_share'])}."
    worst = figures.median(busy) if busy else report["machine"]["busy_share"]
    if worst > machine.BUSY_SHARE_MAX:
        text += (f" **The machine was under other load**: {figures.percent_text(worst)} of its "
                 "cores were busy with it before a round; ratios are indications, absolute figures "
                 "are too low.")
    return text


def page(report: dict, head: list[str], rows: list) -> str:
    return f"{machine_text(report)}\n\n{run_text(report)}\n\n{table(head, rows)}\n"

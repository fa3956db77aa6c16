"""Runs the release tier piece by piece, and says what is still owed."""
import random
import time
from dataclasses import replace
from pathlib import Path

from piece import FIXED_SEED, Piece, Tree
from results import Results
from runner import Outcome, Runner

NEW_SEEDS = range(100_000, 2 ** 30)


class Release:
    def __init__(self, top: Path, pieces: list[Piece], results: Results) -> None:
        self.top = top
        self.pieces = {piece.name: piece for piece in pieces}
        self.builds = {one.name: one for piece in pieces for one in piece.builds}
        self.results = results
        self.built: dict[str, str] = {}  # the hash at which each build last ran

    def widened(self, piece: Piece) -> Piece:
        """Adds the tests that failed in this piece, and have moved to another since."""
        known = {item for one in self.pieces.values() for item in one.items}
        failed = [item for failure in self.results.read(piece.name).failures
                  for item in failure.items if item in known]
        return replace(piece, items=tuple(dict.fromkeys([*piece.items, *failed])))

    def record(self, outcomes: list[Outcome], before: Tree) -> None:
        """A pass counts only if its inputs have not changed since `before`."""
        after = Tree(self.top)
        for outcome in outcomes:
            piece = (self.pieces | self.builds).get(outcome.piece.name)
            if not piece:
                continue
            if not outcome.failed and before.hash(piece) != after.hash(piece):
                print(f"{piece.name} is still owed, because its files changed while it ran")
            elif outcome.failed or set(self.widened(piece).items) <= set(outcome.piece.items):
                self.results.add(outcome, before.hash(piece))

    def expected_s(self, piece: Piece) -> float:
        return self.results.read(piece.name).seconds or piece.seconds

    def builds_s(self, piece: Piece, tree: Tree) -> float:
        return sum(build.seconds for build in piece.builds if not (self.top / build.output).exists()
                   or self.results.read(build.name).passed != tree.hash(build))

    def run_piece(self, runner: Runner, piece: Piece, seed: str, tree: Tree) -> None:
        builds = [one for one in piece.builds if self.built.get(one.name) != tree.hash(one)]
        self.built.update({one.name: tree.hash(one) for one in builds})
        print(f"PAYLEDGER_SEED={seed} scripts/test --release {piece.name}", flush=True)
        first = len(runner.outcomes)
        try:
            runner.run_stage([[*builds, self.widened(piece)]], seed)
        finally:
            self.record(runner.outcomes[first:], tree)

    def run(self, runner: Runner, chosen: list[Piece], seed: str | None, only_owed: bool,
            seconds: float) -> None:
        end = time.monotonic() + seconds
        tree = Tree(self.top)
        for piece in chosen:
            record, code = self.results.read(piece.name), tree.hash(piece)
            if only_owed and not record.is_owed(code):
                continue
            new = str(random.choice(NEW_SEEDS)) if piece.new_seed else FIXED_SEED
            for one in [seed] if seed else record.seeds_to_repeat(code) or [new]:
                if time.monotonic() + self.builds_s(piece, tree) + self.expected_s(piece) <= end:
                    self.run_piece(runner, piece, one, tree)
                    tree = Tree(self.top)

    def status(self, chosen: list[Piece], list_owed: bool) -> tuple[int, int]:
        """Prints what has not passed. Returns the numbers of failed and of owed pieces."""
        tree = Tree(self.top)
        removed = [name for name in self.results.names() if name not in self.pieces | self.builds]
        names = {one.name for piece in chosen for one in (piece, *piece.builds)}
        records = {name: self.results.read(name) for name in sorted(names) + removed}
        sound = [piece for piece in chosen if not records[piece.name].failures]
        owed = [piece for piece in sound if records[piece.name].passed != tree.hash(piece)]
        for piece in owed if list_owed else []:
            reason = "its files changed" if records[piece.name].passed else "no result"
            print(f"owed    {piece.name:<28} {self.expected_s(piece):4.0f} s  {reason}")
        for name, record in records.items():
            for log in self.results.cleared_logs(name):
                print(f"earlier {name}: it failed, and has passed since. Once you know why, "
                      f"delete {log}")
            for seed in sorted({failure.seed for failure in record.failures}):
                if name in removed:
                    step = f"The piece is gone. Fix the cause, and delete {self.results.path(name)}"
                elif name in self.builds:
                    step = "Fix it. It runs again with the next piece that needs it."
                else:
                    changed = seed in record.seeds_to_repeat(tree.hash(self.pieces[name]))
                    step = (f"{'Its files have changed. Run' if changed else 'Fix it, and run'} "
                            f"PAYLEDGER_SEED={seed} scripts/test --release {name}")
                print(f"FAILED  {name}: {self.results.log(name, seed)}\n        {step}")
        failed = sum(bool(record.failures) for record in records.values())
        minutes = sum(map(self.expected_s, owed)) / 60
        print(f"pieces passed on this code: {len(sound) - len(owed)}, failed: {failed}, "
              f"owed: {len(owed)}" + (f" (about {max(minutes, 1):.0f} min)" if owed else ""))
        return failed, len(owed)

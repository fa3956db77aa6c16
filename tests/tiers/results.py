"""The recorded results of the release tier: one JSON file for each piece.

A pass holds while the hash of the piece's inputs stays the same. A failure holds until the same
tests pass with the same seed on other code, so neither a retry nor a new seed can clear it. A race
can pass by chance, so the log of a failure is never deleted. Any pass clears a failed build.
"""
import json
import shutil
from dataclasses import asdict, dataclass, field
from pathlib import Path

from runner import Outcome


@dataclass
class Failure:
    seed: str
    hash: str
    items: list[str]


@dataclass
class Record:
    passed: str = ""  # the hash
    seconds: float = 0  # of the last pass
    failures: list[Failure] = field(default_factory=list)

    def seeds_to_repeat(self, code: str) -> list[str]:
        """The failed seeds that the code with this hash may have fixed."""
        return sorted({one.seed for one in self.failures}
                      - {one.seed for one in self.failures if one.hash == code})

    def is_owed(self, code: str) -> bool:
        return bool(self.seeds_to_repeat(code)) if self.failures else self.passed != code


class Unreadable(Exception):
    pass


class Results:
    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def names(self) -> list[str]:
        return sorted(path.stem for path in self.directory.glob("*.json"))

    def path(self, name: str) -> Path:
        return self.directory / f"{name}.json"

    def log(self, name: str, seed: str) -> Path:
        return self.directory / f"{name}.{seed}.log"

    def cleared_logs(self, name: str) -> list[Path]:
        current = {self.log(name, failure.seed) for failure in self.read(name).failures}
        return sorted(set(self.directory.glob(f"{name}.*.log")) - current)

    def read(self, name: str) -> Record:
        try:
            fields = json.loads(self.path(name).read_text())
            return Record(str(fields["passed"]), float(fields["seconds"]),
                          [Failure(**one) for one in fields["failures"]])
        except FileNotFoundError:
            return Record()
        except (ValueError, KeyError, TypeError) as error:
            raise Unreadable(f"{self.path(name)} is not a valid result ({error}). "
                             "Delete it to run the piece again") from error

    def add(self, outcome: Outcome, code: str) -> None:
        name, seed = outcome.piece.name, outcome.seed
        record = self.read(name)
        self.directory.mkdir(parents=True, exist_ok=True)
        if outcome.failed:
            shutil.copy(outcome.log, self.log(name, seed))
            failure = Failure(seed, code, list(outcome.piece.items))
            record.failures = [one for one in record.failures if one != failure] + [failure]
            record.passed = ""
        else:
            if outcome.piece.output:
                record.failures = []
            elif seed in record.seeds_to_repeat(code):
                record.failures = [one for one in record.failures if one.seed != seed]
            record.passed, record.seconds = code, round(outcome.wall, 1)
        new = self.path(name).with_suffix(".new")
        new.write_text(json.dumps(asdict(record), indent=1) + "\n")
        new.replace(self.path(name))

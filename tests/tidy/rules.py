"""The tidy rules. Each takes a Tree and yields findings: (path, line number, what is wrong)."""
import os
import re

CODE_FOLDERS = ("base", "ledger", "consensus", "gateway", "node", "cli")
FOLDERS = CODE_FOLDERS + ("tests", "jepsen", "bench", "scripts", "cmake", ".ci", "sdk", "connect")
FILE_LINES_MAX = 600
FUNCTION_LINES_MAX = 70
COLUMNS_MAX = 100

# What a top directory may include of the others, as path prefixes.
MAY_INCLUDE = {
    "base": (),
    "ledger": ("base/",),
    "consensus": ("base/",),
    "gateway": ("base/", "ledger/"),
    "node": ("base/", "ledger/", "consensus/", "gateway/"),
    "cli": ("base/", "ledger/model/", "ledger/api/", "gateway/json/", "gateway/http/",
            "gateway/methods/"),
}

# The dependency order. The longest matching prefix gives a file its rank, and a file may not
# include a later rank. Prefixes in one string share a rank.
ORDER = (
    "base/", "base/text/", "base/system/", "base/crypto/", "base/net/",
    "ledger/model/", "ledger/api/",
    "ledger/storage/ ledger/storage/held/ ledger/storage/limits/", "ledger/dates/",
    "ledger/rules/ ledger/rules/cards/ ledger/rules/credit/ ledger/rules/tiers/",
    "ledger/read/",
    "ledger/ledger.h", "ledger/engine/", "ledger/scrub/", "ledger/archive/", "ledger/",
    "consensus/consensus.h", "consensus/transport/", "consensus/log/", "consensus/raft/",
    "gateway/json/", "gateway/http/", "gateway/call.h gateway/gateway.h", "gateway/methods/",
    "gateway/render/", "gateway/page/", "gateway/session/ gateway/events/", "gateway/",
    "node/config/", "node/datadir/", "node/legacy/", "node/tools/", "node/tools/backup/",
    "node/tools/import/", "node/tools/missing/", "node/apply/", "node/policy/",
    "node/state/", "node/request/", "node/recovery/", "node/transfer/", "node/cluster/", "node/",
    "cli/rpc/", "cli/console/", "cli/batch/", "cli/bench/",
    "cli/commands/ cli/commands/erase/", "cli/",
)
RANKS = {prefix: rank for rank, row in enumerate(ORDER) for prefix in row.split()}
DIRECTORY_FILES_MAX = 40
# The code for the first release's formats has one entry point.
LEGACY_USERS = ("node/legacy/", "node/tools/survivor.c")

# Foreign header -> where it may be included; tests may open the doors that they
# test. The pattern is matched against the name between the angle brackets.
DOORS = (
    (r"uv\.h", r"base/net/(acceptor|stream)\.[ch]|(consensus|gateway|node|cli|tests)/.*"),
    (r"raft\.h|raft/.*", r"(consensus|tests)/.*"),
    (r"lmdb\.h", r"ledger/storage/store(_\w+)?\.[ch]|tests/.*"),
    (r"wslay/.*", r"gateway/http/websocket\.c|tests/.*"),
    (r"openssl/.*", r"base/(net/(tls|certificate)|crypto/crypto)(_\w+)?\.c"
                    r"|base/net/tls_internal\.h|tests/.*"),
    (r"(cjson/)?cJSON\.h", r"gateway/json/message\.c|tests/.*"),
    (r"cmocka\.h", r"tests/support/check\.h"),
)

BANNED_CALLS = ("strcpy", "strcat", "sprintf", "vsprintf", "atoi", "atol", "atoll", "strtok",
                "rand", "srand", "alloca", "system", "gets")
# Nothing in ledger/ may depend on when, where or by chance: every replica must come to the same.
LEDGER_BANNED = r"\b(float|double|time_t|clock_gettime|gettimeofday|getrandom|random|RAND_bytes)\b"
# In two parts, so that this file does not find itself.
UNFINISHED = re.compile(r"\b(TO" r"DO|FIX" r"ME)\b")

# Sources without a test file of their own, each with the place where it is tested.
WITHOUT_TEST = {
    "base/text/args.c": "tests/unit/cli/test_args.c",
    "base/crypto/revoked.c": "tests/cluster/test_upkeep.py",
    "gateway/session/usage.c": "tests/cluster/test_on_call.py",
    "node/config_watch.c": "tests/cluster/test_on_call.py",
    "consensus/log/leftover.c": "tests/cluster/test_interrupted_log.py",
    "consensus/log/owner.c": "tests/cluster/test_mixed_files.py",
    "consensus/raft/failover.c": "tests/cluster/test_failover.py",
    "consensus/raft/log_watch.c": "tests/cluster/test_log_repair.py",
    "consensus/raft/snapshot_file.c": "tests/unit/node/datadir/test_log_repair.c",
    "node/recovery/files.c": "tests/cluster/test_deleted_files.py",
    "node/datadir/datadir_doubt.c": "tests/cluster/test_resume.py",
    "node/recovery/short_log.c": "tests/cluster/test_unclean_stop.py",
    "node/recovery/waiver.c": "tests/unit/node/recovery/test_promote.c",
    "consensus/raft/sole_voter.c": "tests/cluster/test_resize.py",
    "consensus/raft/incarnation.c": "tests/simulation/forks_replaced.c",
    "consensus/raft/stamps.c": "tests/unit/node/recovery/test_fence.c",
    "node/recovery/discarded.c": "tests/cluster/test_unclean_stop.py",
    "node/datadir/run_marker.c": "tests/cluster/test_unclean_stop.py",
    "node/datadir/proceed_request.c": "tests/cluster/test_unclean_stop.py",
    "node/tools/proceed.c": "tests/cluster/test_unclean_stop.py",
    "node/recovery/agreed.c": "tests/cluster/test_agreement.py",
    "node/datadir/agreed_marker.c": "tests/cluster/test_agreement.py",
    "node/cluster/proceed.c": "tests/cluster/test_agreement.py",
    "node/tools/backup/backup_correct.c": "tests/cluster/test_agreement.py",
    "node/datadir/audit.c": "tests/cluster/test_mixed_files.py",
    "node/datadir/file_system.c": "tests/cluster/test_file_systems.py",
    "base/system/progress.c": "tests/cluster/test_import.py",
    "cli/console/nodes.c": "tests/cluster/test_cli_addresses.py",
    "node/tools/import/import_expect.c": "tests/cluster/test_import.py",
    "node/tools/import/import_input.c": "tests/cluster/test_import.py",
    "node/tools/import/import_parse.c": "tests/cluster/test_import.py",
    "ledger/engine/alone.c": "tests/unit/node/tools/import/test_import.c",
    "ledger/api/rule_shown.c": "tests/unit/ledger/test_model.c",
    "ledger/api/user_shown.c": "tests/unit/ledger/rules/test_user.c",
    "gateway/methods/payment_parse.c": "tests/cluster/test_payment_extras.py",
    "ledger/model/followed_row.c": "tests/unit/ledger/model/test_row.c",
    "ledger/rules/cards/excess.c": "tests/cluster/test_forced.py",
    "ledger/rules/cards/rule_update.c": "tests/cluster/test_limit_changes.py",
    "ledger/rules/cards/total.c": "tests/cluster/test_lower.py",
    "ledger/rules/credit/credit_list.c": "tests/cluster/test_expiring.py",
    "ledger/rules/credit/expiry.c": "tests/cluster/test_expiring.py",
    "ledger/rules/credit/spending.c": "tests/cluster/test_expiring.py",
    "ledger/rules/credit/terms.c": "tests/cluster/test_expiring.py",
    "node/tools/missing/missing_rule.c": "tests/cluster/test_missing_obstacles.py",
    "node/tools/missing/missing_tier.c": "tests/cluster/test_missing_payees.py",
    "ledger/model/table_key.c": "tests/unit/ledger/test_table.c",
    "ledger/model/user_row.c": "tests/unit/ledger/rules/test_user.c",
    "ledger/storage/store_old.c": "tests/unit/ledger/storage/test_store_keys.c",
    "ledger/storage/key_filter.c": "tests/unit/ledger/storage/test_store_keys.c",
    "ledger/read/user_events.c": "tests/cluster/test_large_ledger.py",
    "node/apply/scrub_marker.c": "tests/cluster/test_large_ledger.py",
    "cli/batch/batch_dates.c": "tests/cluster/test_books.py",
    "cli/commands/report_options.c": "tests/cluster/test_books.py",
    "cli/commands/verb_trial.c": "tests/cluster/test_books.py",
    "cli/console/time_basis.c": "tests/cluster/test_books.py",
    "cli/console/refund_dates.c": "tests/cluster/test_credit_warnings.py",
    "cli/console/books.c": "tests/cluster/test_books.py",
    "cli/commands/verb_period.c": "tests/cluster/test_periods.py",
    "ledger/api/sum.c": "tests/cluster/test_sums.py",
    "cli/commands/dry_run.c": "tests/cluster/test_simulate.py",
    "cli/commands/dry_run_parts.c": "tests/cluster/test_simulate.py",
    "node/tools/preflight.c": "tests/cluster/test_upkeep.py",
    "ledger/rules/payment.c": "tests/unit/ledger/rules/test_execute.c",
    "ledger/rules/condition.c": "tests/unit/ledger/model/test_extras.c",
    "ledger/engine/check.c": "tests/unit/ledger/rules/test_void.c",
    "ledger/scrub/scrub_erasure.c": "tests/unit/ledger/rules/test_erasure.c",
    "ledger/rules/divide.c": "tests/unit/ledger/model/test_extras.c",
    "ledger/rules/sweep.c": "tests/unit/ledger/model/test_extras.c",
    "gateway/events/feed_share.c": "tests/unit/gateway/session/test_party.c",
    "gateway/methods/payment_conditions.c": "tests/cluster/test_payment_extras.py",
    "node/tools/backup/disks.c": "tests/cluster/test_disks.py",
    "cli/commands/pay_legs.c": "tests/cluster/test_payment_extras.py",
    "consensus/transport/ask.c": "tests/unit/consensus/transport/test_transport.c",
    "consensus/transport/copy.c": "tests/unit/consensus/transport/test_transport.c",
    "consensus/transport/dial.c": "tests/unit/consensus/transport/test_transport.c",
    "consensus/transport/endpoint.c": "tests/unit/consensus/transport/test_transport.c",
    "consensus/raft/offline.c": "tests/unit/consensus/raft/test_consensus.c",
    "node/transfer/copy_fetch.c": "tests/cluster/test_lagging.py",
    "node/transfer/replay_run.c": "tests/cluster/test_transfer_replay.py",
    "node/transfer/gap.c": "tests/cluster/test_state_gap.py",
    "node/transfer/state.c": "tests/cluster/test_transfer_journal.py",
    "node/transfer/journal_files.c": "tests/unit/node/transfer/test_journal_download.c",
    "node/transfer/journal_send.c": "tests/unit/node/transfer/test_journal_download.c",
    "node/transfer/journal_replay.c": "tests/unit/node/transfer/test_journal_download.c",
    "node/datadir/replay_marker.c": "tests/unit/node/transfer/test_journal_download.c",
    "node/transfer/copy_question.c": "tests/cluster/test_lagging.py",
    "node/transfer/copy_serve.c": "tests/cluster/test_lagging.py",
    "node/apply/ledger_answer.c": "tests/unit/node/apply/test_ledger_thread.c",
    "node/tools/join.c": "tests/cluster/test_members.py",
    "node/dev.c": "tests/cluster/test_dev.py",
    "node/dev_data.c": "tests/cluster/test_dev.py",
    "node/main.c": "tests/cluster/test_start_stop.py",
    "node/node.c": "tests/cluster/test_start_stop.py",
    "node/wiring.c": "tests/cluster/test_forwarding.py",
    "cli/batch/batch_csv.c": "tests/unit/cli/batch/test_batch_file.c",
    "cli/batch/batch_json.c": "tests/unit/cli/batch/test_batch_file.c",
    "cli/commands/rule_check.c": "tests/cluster/test_mandates.py",
    "cli/console/member.c": "tests/cluster/test_cli.py",
    "cli/main.c": "tests/cluster/test_cli.py",
    "gateway/http/http_ask.c": "tests/unit/cli/rpc/test_scrape.c",
    "node/tools/backup/backup.c": "tests/cluster/test_backup.py",
    "node/tools/backup/backup_files.c": "tests/cluster/test_backup.py",
    "node/tools/backup_barrier.c": "tests/cluster/test_backup_complete.py",
    "node/datadir/barrier_lock.c": "tests/cluster/test_backup_complete.py",
    "node/backup_service.c": "tests/cluster/test_backup_complete.py",
    "node/start_guard.c": "tests/cluster/test_start_steps.py",
    "node/tools/backup_process.c": "tests/cluster/test_backup_complete.py",
    "node/tools/missing/missing_obstacles.c": "tests/cluster/test_missing_obstacles.py",
    "cli/console/iso4217.c": "tests/cluster/test_clear_messages.py",
    "node/tools/survivor.c": "tests/cluster/test_backup.py",
    "node/start.c": "tests/cluster/test_start_stop.py",
    "node/tools/live_ledger.c": "tests/cluster/test_backup_complete.py",
    "node/tools/rebuild.c": "tests/cluster/test_rebuild.py",
    "node/datadir/next_ledger.c": "tests/unit/node/datadir/test_convert.c",
    "node/tools/backup/restore.c": "tests/cluster/test_backup.py",
    "node/tools/missing/missing_compare.c": "tests/cluster/test_missing_books.py",
    "node/tools/missing/missing_notes.c": "tests/cluster/test_missing_notes.py",
    "node/tools/missing/missing_period.c": "tests/cluster/test_missing_books.py",
    "node/tools/missing/missing_pin.c": "tests/cluster/test_missing_books.py",
    "node/tools/backup/restore_later.c": "tests/cluster/test_missing_books.py",
    "base/text/csv.c": "tests/cluster/test_csv_files.py",
    "base/text/date_text.c": "tests/cluster/test_csv_files.py",
    "node/tools/missing/missing.c": "tests/cluster/test_missing.py",
    "node/tools/missing/missing_cluster.c": "tests/cluster/test_missing.py",
    "node/tools/missing/missing_requests.c": "tests/cluster/test_missing.py",
    "node/tools/missing/missing_since.c": "tests/cluster/test_missing.py",
    "ledger/archive/uncovered.c": "tests/cluster/test_erasure.py",
    "cli/commands/erase/erase_order.c": "tests/cluster/test_erasure.py",
    "cli/commands/erase/erase_record.c": "tests/cluster/test_erasure.py",
    "cli/commands/erase/erase_related.c": "tests/cluster/test_erasure.py",
    "cli/commands/erase/erase_legless.c": "tests/cluster/test_erasure.py",
    "node/tools/missing/missing_holds.c": "tests/cluster/test_missing.py",
    "gateway/methods/params.c": "tests/cluster/test_missing.py",
    "ledger/archive/recall.c": "tests/cluster/test_missing.py",
    "ledger/rules/seen.c": "tests/unit/ledger/engine/test_classify.c",
    "node/state/module_state.c": "tests/unit/node/recovery/test_diverge.c",
    "node/recovery/poll.c": "tests/unit/node/recovery/test_diverge.c",
    "node/state/peers.c": "tests/unit/node/cluster/test_membership.c",
    "node/state/restart.c": "tests/cluster/test_lagging.py",
    "node/transfer/copy_asked.c": "tests/cluster/test_lagging.py",
    "node/cluster/overload.c": "tests/unit/node/cluster/test_handover.c",
    "node/policy/pace.c": "tests/unit/node/cluster/test_handover.c",
}


def strip(text):
    """C text with comments, strings and characters blanked out; the lines stay where they are."""
    comment, string = r"/\*.*?\*/|//[^\n]*", r'"(?:\\.|[^"\\\n])*"'
    character = r"'(?:\\.|[^'\\\n])*'"
    pattern = re.compile(f"{comment}|{string}|{character}", re.DOTALL)
    return pattern.sub(lambda found: re.sub(r"[^\n]", " ", found.group(0)), text)


# Made by runs, recorded input, or installed.
SKIPPED = ("__pycache__", "corpus", "store", "dist", "node_modules")


class Tree:
    """The project's own files below a folder, read once."""

    def __init__(self, top):
        self.top = top
        self.files = {}
        for folder in FOLDERS:
            for at, folders, names in os.walk(os.path.join(top, folder)):
                folders[:] = [name for name in folders if name not in SKIPPED]
                for name in names:
                    self._read(os.path.join(at, name))

    def _read(self, full):
        path = os.path.relpath(full, self.top)
        try:
            with open(full, encoding="utf-8") as file:
                self.files[path] = file.read()
        except UnicodeDecodeError:
            pass  # not text: a recorded input of a test

    def c_files(self):
        return {path: text for path, text in self.files.items() if path.endswith((".c", ".h"))}

    def texts(self):
        """Everything that people write: code, scripts, build files."""
        ends = (".c", ".h", ".py", ".sh", ".js", ".mjs", ".ts", ".cmake", "CMakeLists.txt")
        return {path: text for path, text in self.files.items()
                if path.endswith(ends) or text.startswith("#!")}


def includes(text):
    for number, line in enumerate(text.splitlines(), 1):
        found = re.match(r'\s*#\s*include\s*([<"])([^>"]+)[>"]', line)
        if found:
            yield number, found.group(1) == '"', found.group(2)


def rank(path):
    prefixes = [prefix for prefix in RANKS if path.startswith(prefix)]
    return RANKS[max(prefixes, key=len)] if prefixes else len(ORDER)


def include_order(tree):
    """A file includes its own directory and those before it in ORDER."""
    for path, text in tree.c_files().items():
        folder = path.split("/")[0]
        if folder not in MAY_INCLUDE:
            continue
        allowed = (folder + "/", *MAY_INCLUDE[folder])
        for number, own, name in includes(text):
            if not own or name.endswith((".def", ".inc")):
                continue  # tables, and what the build generates
            if "/" not in name:
                yield path, number, f'"{name}": own headers are included by their whole path'
            elif not name.startswith(allowed) or rank(name) > rank(path):
                yield path, number, f'{os.path.dirname(path)}/ must not include "{name}"'
            elif name.startswith("node/legacy/") and not path.startswith(LEGACY_USERS):
                yield path, number, f'only {LEGACY_USERS[1]} may include "{name}"'


def directories(tree):
    """Each source directory has its place in ORDER, and a listing that fits a screen."""
    files = {}
    for path in sorted(tree.files):
        if path.split("/")[0] in CODE_FOLDERS:
            files.setdefault(os.path.dirname(path) + "/", []).append(path)
    for folder, paths in files.items():
        for path in paths:
            if folder not in RANKS and path not in RANKS:
                yield path, 1, f"{folder} has no place in ORDER (tests/tidy/rules.py)"
        if len(paths) > DIRECTORY_FILES_MAX:
            yield paths[-1], 1, f"{folder} has {len(paths)} files, at most {DIRECTORY_FILES_MAX}"


def doors(tree):
    """Each foreign library is included in its one place."""
    for path, text in tree.c_files().items():
        for number, _, name in includes(text):
            for header, places in DOORS:
                if re.fullmatch(header, name) and not re.fullmatch(places, path):
                    yield path, number, f"<{name}> may be included only in {places}"


def banned_calls(tree):
    """Functions without bounds or checks."""
    pattern = re.compile(r"(?<![\w.>])(" + "|".join(BANNED_CALLS) + r")\s*\(")
    for path, text in tree.c_files().items():
        for number, line in enumerate(strip(text).splitlines(), 1):
            for found in pattern.finditer(line):
                yield path, number, f"{found.group(1)} is banned"


def ledger_is_deterministic(tree):
    """No clock, chance or floating point in ledger/."""
    for path, text in tree.c_files().items():
        if path.startswith("ledger/"):
            for number, line in enumerate(strip(text).splitlines(), 1):
                found = re.search(LEDGER_BANNED, line)
                if found:
                    yield path, number, f"{found.group(1)} has no place in ledger/"


def file_length(tree):
    for path, text in tree.texts().items():
        count = text.count("\n")
        if count > FILE_LINES_MAX and "Generated by" not in text.partition("\n")[0]:
            yield path, count, f"{count} lines, at most {FILE_LINES_MAX}"


def function_length(tree):
    """clang-format puts a function's braces, and nothing else, at the beginning of a line."""
    for path, text in tree.c_files().items():
        begin = None
        for number, line in enumerate(text.splitlines(), 1):
            if line == "{":
                begin = number
            elif line.startswith("}") and begin is not None:
                if number - begin - 1 > FUNCTION_LINES_MAX:
                    yield path, begin, f"a function of {number - begin - 1} lines, " \
                        f"at most {FUNCTION_LINES_MAX}"
                begin = None


def has_test(tree):
    """tests/unit mirrors the sources."""
    for path in sorted(tree.files):
        folder, name = os.path.split(path)
        if path.split("/")[0] in CODE_FOLDERS and name.endswith(".c") and path not in WITHOUT_TEST:
            # A module that was split (store.c, store_copy.c) may have its tests in one file.
            words = name[:-2].split("_")
            names = ["_".join(words[:count]) for count in range(len(words), 0, -1)]
            if not any(f"tests/unit/{folder}/test_{one}.c" in tree.files for one in names):
                yield path, 1, f"there is no tests/unit/{folder}/test_{name}"
    for path, place in WITHOUT_TEST.items():
        if path in tree.files and place not in tree.files:
            yield path, 1, f"its exception names {place}, which is not there"
        if path not in tree.files:
            yield path, 1, "an exception for a file that is not there"


def no_test_imports(tree):
    """Helpers that several cluster tests share live in support modules, not in test files."""
    topics = {os.path.basename(path)[:-3] for path in tree.files
              if re.fullmatch(r"tests/cluster/test_\w+\.py", path)}
    for path, text in tree.texts().items():
        for number, line in enumerate(text.splitlines(), 1):
            found = re.match(r"\s*(?:from|import)\s+(test_\w+)", line)
            if found and found.group(1) in topics:
                yield path, number, f"move what this needs of {found.group(1)} to a support module"


def seeded_randomness(tree):
    """The cluster harness seeds `random`. A test must not get around that seed."""
    for path, text in tree.texts().items():
        if re.fullmatch(r"tests/cluster/test_\w+\.py", path):
            for number, line in enumerate(text.splitlines(), 1):
                if re.search(r"\b(Random\(\)|SystemRandom|random\.seed|os\.urandom)", line):
                    yield path, number, "use the functions of `random`, which PAYLEDGER_SEED seeds"


def no_tabs(tree):
    for path, text in tree.texts().items():
        for number, line in enumerate(text.splitlines(), 1):
            if "\t" in line:
                yield path, number, "a tab"
            if line != line.rstrip():
                yield path, number, "blanks at the end of the line"


def line_length(tree):
    for path, text in tree.texts().items():
        for number, line in enumerate(text.splitlines(), 1):
            if len(line) > COLUMNS_MAX:
                yield path, number, f"{len(line)} columns, at most {COLUMNS_MAX}"


def nothing_unfinished(tree):
    for path, text in tree.texts().items():
        for number, line in enumerate(text.splitlines(), 1):
            found = UNFINISHED.search(line)
            if found:
                yield path, number, f"{found.group(1)}: finish it, or take it out"


def no_struct_typedef(tree):
    for path, text in tree.c_files().items():
        for number, line in enumerate(strip(text).splitlines(), 1):
            if re.match(r"\s*typedef\s+(struct|union|enum)\b", line):
                yield path, number, "structs have no typedef"


RULES = (include_order, directories, doors, banned_calls, ledger_is_deterministic, file_length,
         function_length, has_test, no_test_imports, no_tabs, line_length, nothing_unfinished,
         seeded_randomness, no_struct_typedef)

"""Breaks each safety rule in a temporary copy of each library. Its case must then fail."""
import logging
import re
import shutil
import tempfile
from pathlib import Path

import compiled
import mutants_compiled
import mutants_steering
from world import SDK, Driver, compiled_targets, node_targets, python_targets, run

CASE_SECONDS_MAX = 25  # some mutants make a call hang
BROKEN = re.compile("driver exited|SyntaxError|NameError|ReferenceError|AttributeError|DriverError")

# case: [(rule, patch, ...)]. A patch is "clients | file | old text | new text". The clients are
# node-http, node-ws, node-fetch, python-sync, python-http, python-ws, or python for sync and http.
# mutants_compiled.py has those for go-http and java-http.
MUTANTS = {
    **mutants_steering.MUTANTS,
    "amounts_and_ids_match_the_vectors": [
        ("parsing never rounds", "node-http | money.js | decimals.length > scale | false",
         "python-sync | _values.py | len(decimals) > scale | False")],
    "amounts_are_exact": [
        ("amounts are read exactly",
         "node-http | json.js | BigInt(value) | BigInt(Number(value))",
         "python | _json.py | = int(one) | = int(float(one))"),
        ("metadata is not converted", "node-http | json.js | key !== 'metadata' | true",
         'python | _json.py | inner not in ("metadata", "original_metadata") | True')],
    "a_missing_amount_never_means_everything": [
        ("a part needs its amount", "node-http | checks.js | name === 'refundAmount' | false",
         'python | _checks.py | fields.get("amount") is not None | True')],
    "a_reservation_succeeds_only_while_it_is_held": [
        ("an ended hold fails", "node-http | wrappers.js | name === 'reserve' | false",
         'python | _wrappers.py | name == "reserve" | False'),
        ("a replayed raise reads its hold", "node-http | client.js | result.replayed | false",
         'python | _wrappers.py | bool(result["replayed"]) | False')],
    "a_batch_names_its_refused_and_pending_items": [
        ("a batch is tallied", "node-http | wrappers.js | !batch.results | true",
         'python | _wrappers.py | "results" in batch | False')],
    "a_null_that_would_allow_more_sends_nothing": [
        ("a null is rejected", "node-http | checks.js | name in fields | false",
         "python | _checks.py | fields.get(name, 0) is None | False"),
        ("items are checked", "node-http | checks.js | 'items', | ",
         'python | _checks.py | "items", | ')],
    "an_explicit_undefined_counts_as_null": [
        ("undefined is null", "node-http | checks.js | (fields[name] ?? null) | fields[name]")],
    "a_null_key_selects_no_other": [
        ("a null key is rejected", "node-http | options.js | 'key' in options | false",
         "python | _settings.py | if key is None: | "
         "key = OMITTED if key is None else key\n        if False:")],
    "a_default_that_would_allow_more_must_be_stated": [
        ("several approvers need a number", "node-http | checks.js | length > 1 | length > 9",
         "python | _checks.py | len(approvers) > 1 | False"),
        ("unlimited is an omission", "node-http | checks.js | max: undefined | ",
         'python | _checks.py | name != "max" | True')],
    "an_ended_rule_or_mandate_is_not_created_again": [
        ("an ended rule fails", "node-http | client.js | result.ended | false",
         'python | _call.py | self.result.get("ended") | False')],
    "a_retry_never_undoes_a_later_freeze": [
        ("an update in doubt is not repeated",
         "node-http | flight.js | unrepeatable && | unrepeatable && false &&",
         "python | _flight.py | unrepeatable and | unrepeatable and False and"),
        ("if_seq allows a retry", "node-http | call.js | fields.if_seq ?? | ",
         'python | _call.py | fields.get("if_seq") is None | True')],
    "a_slow_update_is_awaited_and_not_repeated": [
        ("a sent update is awaited", "node-http | flight.js | || !attempt.sent | || true",
         "python | _flight.py | patience = ATTEMPT_SECONDS_MAX | patience = 0")],
    "a_batch_names_its_ended_holds": [
        ("an ended hold is named", "node-http | wrappers.js | ENDED.includes | [].includes",
         "python | _wrappers.py | in ENDED: | in ():"),
        ("an ended hold is refused", "node-http | wrappers.js | if (atomic) | if (true)",
         'python | _wrappers.py | mode == "atomic" | True'),
        ("holds get full results", "node-http | wrappers.js | results: 'all' | ",
         'python | _wrappers.py | "results": "all" | ')],
    "a_client_with_its_own_key_uses_no_other": [
        ("an empty key is rejected", "node-http | client.js | key.trim() === '' | false",
         "python | _settings.py | not key.strip() | False")],
    "bad_input_sends_nothing": [
        ("a float is no amount", "node-http | json.js | value !== 'unlimited' | false",
         'python | _json.py | value != "unlimited" | is_integer(value)'),
        ("a required field is present", "node-http | client.js | if (missing) | if (false)",
         "python | _checks.py | fields[name] is None | False"),
        ("NaN is not sent", "node-http | json.js | !Number.isFinite(value) | false",
         "python | _json.py | math.isfinite(value) | True"),
        ("a naive time raises", "python | _json.py | value.utcoffset() is None | False"),
        ("a wrapper takes only its fields",
         "node-http | client.js | !allowed.includes(field) | false")],
    "wrappers_return_only_what_is_posted": [
        ("pending is not paid", "node-http | client.js | result.status !== 'posted' | false",
         "python | _call.py | self.posts and | False and")],
    "lists_go_on_after_empty_pages": [
        ("an empty page is not the end",
         "node-http | client.js | last = cursor === null | last = !page.lines?.length",
         'python | _listing.py | and not ended | and page.get("lines") != [] and not ended')],
    "follow_passes_on_what_it_does_not_know": [
        ("follow goes on from its cursor", "node-http | client.js | cursor = page.cursor; | ;",
         'python | _listing.py | self.fields["cursor"] = page.get("cursor") | pass')],
    "many_loops_follow_a_quiet_ledger": [
        ("an aborted item is no final refusal",
         "node-http | listing.js | recorded === true | recorded !== null",
         'python | _listing.py | ["recorded"] is True | ["recorded"] is not None'),
        ("16 polls a socket", "node-ws | socket.js | POLLS_MAX = 16 | POLLS_MAX = 99",
         "python-ws | _aiohttp.py | POLLS_MAX = 16 | POLLS_MAX = 99")],
    "tls_keys_and_hosts_fail_with_a_reason": [
        ("certificates are verified",
         "node-http | http.js | keepAlive: true | keepAlive: true, rejectUnauthorized: false",
         "python | _settings.py | create_default_context( | _create_unverified_context(")],
    "a_lost_answer_is_replayed": [
        ("a retry has the same bytes",
         "node-http | flight.js | this.calls[0].params] | "
         "this.calls[0].params.replace(':7}', this.calls[0].doubt ? ':8}' : ':7}')]",
         "python | _flight.py | self.calls[0].params | "
         "self.calls[0].params.replace(b':7}', b':8}', self.calls[0].doubt)")],
    "doubt_outlasts_a_revoked_key": [
        ("a later refusal does not settle doubt",
         "node-http | call.js | data.recorded === true | data.recorded !== null",
         'python | _call.py | data.get("recorded") is True | True'),
        ("a closed socket puts writes in doubt", "node-ws | socket.js | attempt.sent = true | ",
         "python-ws | _aiohttp.py |     attempt.begin() |     pass"),
        ("a failed fetch puts writes in doubt",
         "node-fetch | transport.js | attempt.sent = true | ")],
    "only_a_proof_avoids_doubt": [
        ("a lost answer is doubt", "node-http | flight.js | if (attempt.sent) | if (false)",
         "python | _flight.py | if attempt.sent: | if False:"),
        ("unknown is doubt", "node-http | call.js | data.recorded !== true && | false &&",
         'python | _call.py | not isinstance(data.get("recorded"), bool) | False'),
        ("doubt is sticky",
         "node-http | call.js | this.last = error | this.last = error, this.doubt &&= "
         "data.recorded === null",
         "python | _call.py | self.last = error | "
         'self.last = error; self.doubt &= data["recorded"] is None'),
        ("an unknown method may write",
         "node-http | call.js | this.write = | this.write = method !== 'payment.newer' &&",
         "python | _call.py | self.write = | self.write = method != 'payment.newer' and")],
    "a_recorded_answer_settles_doubt": [
        ("a mismatch settles doubt", "node-http | call.js | 'idempotency_mismatch' | ''",
         "python | _call.py | idempotency_mismatch | ")],
    "a_failed_connect_is_no_doubt": [
        ("a failed connect is no doubt", "node-http | flight.js | sent: false | sent: true",
         "python | _transport.py | sent: bool = False | sent: bool = True")],
    "the_deadline_ends_a_stalled_call": [
        ("a deadline in flight is doubt",
         "node-http | flight.js | call.flight?.leave(call, true) | ",
         "python | _flight.py | call.flight.leave(call, True) | pass"),
        ("a stalled node is left", "node-http | flight.js | if (timedOut) | if (false)",
         "python | _flight.py | if timed_out: | if False:")],
    "a_late_answer_is_not_given_to_another_call": [
        ("an attempt has a time limit",
         "node-http | flight.js | ATTEMPT_MS = 2_000 | ATTEMPT_MS = 2e6",
         "python | _flight.py | ATTEMPT_SECONDS = 2.0 | ATTEMPT_SECONDS = 2e3")],
    "retry_after_is_honoured": [
        ("retry_after_ms is waited for",
         "node-http | flight.js | last?.data.retry_after_ms ?? 0 | 0",
         "python | _flight.py | retry_after(call.last) | 0"),
        ("waits grow", "node-http | flight.js | 2 ** waits++ | 1",
         "python | _flight.py | 2 * self.backoff | self.backoff")],
    "failover_moves_once_and_not_for_overload": [
        ("overload does not move the client",
         "node-http | flight.js | last.data.code !== 'overloaded' | true",
         'python | _flight.py | code != "overloaded" | True'),
        ("failures together move it once", "node-http | flight.js | this.turn === turn | true",
         "python | _flight.py | self.turn == attempt.turn | True")],
    "connections_are_replaced_sparingly_and_closed": [
        ("failing connections are replaced",
         "node-http | flight.js | this.generation === generation | false",
         "python | _flight.py | self.generation == attempt.generation | False")],
    "an_explicit_batch_is_resent_whole": [
        ("a retryable item is resent", "node-http | flight.js | => error.data.retryable | => false",
         'python | _flight.py | error["data"].get("retryable") | False'),
        ("a partial batch is in doubt", "node-http | flight.js | if (open) | if (false)",
         "python | _flight.py | call.suspect()  # the other | pass  #")],
    "cancelling_stops_only_the_wait": [
        ("a cancelled call is never sent",
         "node-http | call.js | this.flight?.leave(this, false) | "
         "if (!this.flight) return this.settle(true, reason), this.resend(); "
         "this.flight.leave(this, false)",
         "node-http | client.js | call.once = | call.resend = () => lane.add(call); call.once =",
         "python-http | _call.py | self.waiter.cancelled() | False"),
        ("an aborted write is unknown",
         "node-http | call.js | this.flight?.leave(this, false) | "),
        ("four payment requests at most",
         "node-http | lanes.js | REQUESTS_MAX = 4 | REQUESTS_MAX = 9",
         "python-http | _lanes.py | REQUESTS_MAX = 4 | REQUESTS_MAX = 9"),
        ("a shared request is not cancelled", "node-http | flight.js | if (!shared) | if (true)",
         "python-http | _flight.py | if shared: | if False:")],
    "a_caller_that_leaves_a_shared_request_is_in_doubt": [
        ("a shared request may still be sent", "node-ws | flight.js | (shared || | (",
         "python-ws | _flight.py | (shared or | (")],
    "close_waits_for_calls_and_ends_follow": [
        ("close waits for calls",
         "node-http | client.js | if (this.#running.size === 0) | if (true)",
         "python-sync | _sync.py | set(process.running.values()) <= {me} | True",
         "python-http | _async.py | if call.following: | if True:")],
    "at_most_64_requests_are_in_flight": [
        ("64 requests at most", "node-http | client.js | REQUESTS_MAX = 64 | REQUESTS_MAX = 65",
         "python | _flight.py | REQUESTS_MAX = 64 | REQUESTS_MAX = 65")],
    "a_rejecting_proxy_fails_at_once": [
        ("redirects are not followed", "node-fetch | transport.js | 'manual' | 'follow'",
         "python-http | _aiohttp.py | allow_redirects=False | allow_redirects=True",
         "python-ws | _aiohttp.py | raise status_failure(302) | pass"),
        ("errors do not show the key", "node-http | transport.js | '[key]' | '$&'",
         'python | _transport.py | "[key]" | r"\\g<0>"')],
    "an_error_page_proves_nothing": [
        ("a status proves nothing", "node-http | transport.js | NODE_REJECTION.test(body) | true",
         "python | _transport.py | text.startswith(NODE_REJECTIONS) | True")],
    "concurrent_payments_share_requests": [
        ("512 KiB a batch", "node-http | lanes.js | 512 << 10 | 512 << 12",
         "python-http | _lanes.py | 512 << 10 | 512 << 12")],
    "coalesced_outcomes_equal_lone_ones": [
        ("the item prefix is removed", "node-http | lanes.js | `items[${index}].` | ''",
         "python-http | _lanes.py | items[{index}]. | ")],
    "an_unparsable_item_fails_alone": [
        ("a bad item fails alone", "node-http | lanes.js | data.recorded !== false | true",
         'python-http | _lanes.py | data.get("recorded") is not False | True')],
    "wide_refunds_keep_their_balances": [
        ("a refund counts 64 legs", "node-http | call.js | LEGS = 64 | LEGS = 1",
         "python-http | _call.py | LEGS = 64 | LEGS = 1")],
    "a_rate_limit_shrinks_the_batches": [
        ("a rate limit shrinks batches", "node-http | lanes.js | === 'items' | === ''",
         'python-http | _lanes.py | == "items" | == ""')],
    "queued_calls_get_the_code_that_holds_them_up": [
        ("a queued call gets the cause", "node-http | flight.js | if (delay && | if (false &&",
         "python-http | _flight.py | if call.last is None and | if False and")],
    "only_unsettled_items_are_resent": [
        ("results must match the items",
         "node-http | lanes.js | items.length !== calls.length | false",
         "python-http | _lanes.py | len(items) != len(calls) | False")],
    "an_error_of_the_batch_applies_to_every_item": [
        ("unknown applies to every item", "node-http | lanes.js | data.recorded !== false | false",
         'python-http | _lanes.py | data.get("recorded") is not False | False')],
    "random_cancellations_mix_up_no_answers": [
        ("replies are matched by id",
         "node-ws | socket.js | this.waiters.get(reply.id) | [...this.waiters.values()].pop()",
         'python-ws | _aiohttp.py | self.waiters.get(reply["id"]) | '
         "[None, *self.waiters.values()][-1]")],
    "a_process_exits_without_close": [
        ("an idle socket lets the process exit",
         "node-ws | socket.js | this.socket._socket?.unref?.(); | ")],
    "threads_and_children_get_their_own_answers": [
        ("a child drops the pool", "python-sync | _sync.py | inherited.pid != os.getpid() | False"),
        ("an unread answer closes the connection",
         "python-sync | _http.py | reusable = False | reusable = True")],
}


def copy_libraries(world, top):
    package = top / "node_modules" / "payledger"
    shutil.copytree(SDK / "typescript/dist", package / "dist")
    shutil.copy(SDK / "typescript/package.json", package)
    (top / "node_modules/ws").symlink_to(SDK / "node_modules/ws")
    shutil.copy(SDK / "conformance/driver.mjs", top)
    shutil.copytree(SDK / "python/payledger", top / "payledger")
    world.place = world.python_path = top


def apply(top, patch):
    """Returns the names of the clients that the patch breaks, and the file that it changes."""
    clients, name, old, new = patch.split(" | ")
    folders = {".py": "payledger", ".js": "node_modules/payledger/dist/cjs", ".go": "go",
               ".java": "java"}
    file = top / folders[Path(name).suffix] / name
    text = file.read_text()
    assert old in text, f"the mutant is stale: {name} does not contain {old!r}"
    file.write_text(text.replace(old, new, 1))
    return ["python-sync", "python-http"] if clients == "python" else [clients], file


async def broken_targets(world, top, patches, with_tests):
    """Applies the patches to copies of the libraries, and returns the clients that they break."""
    copy_libraries(world, top)
    for target in compiled_targets():
        compiled.copy_sources(target.language, top)
    changed = {}
    for patch in patches:
        names, file = apply(top, patch)
        changed |= dict.fromkeys(names, file)
    targets = [one for one in node_targets() + python_targets() if one.name in changed]
    for one in compiled_targets():
        if one.name in changed:
            targets.append(one._replace(command=await compiled.build(
                run, top / one.language, [changed[one.name]], await world.command(one.language))))
    if with_tests and "go-http" in changed:  # a slow compiler must not count as a failed case
        await compiled.build_go_tests(run, top / "go", top / "go/tests")
    return targets


async def check(world, cases, run_case, client):
    logging.disable()  # asyncio and aiohttp report what the failing cases leave unfinished
    verdicts = []
    for function in cases:
        name = function.__name__
        with_tests = name == "the_tests_of_the_language_pass"
        for rule, *patches in MUTANTS.get(name, []) + mutants_compiled.MUTANTS.get(name, []):
            patches = [patch for patch in patches if client in patch.split(" | ")[0]]
            if not patches:
                continue
            with tempfile.TemporaryDirectory(prefix="payledger-mutant-") as directory:
                targets = await broken_targets(world, Path(directory), patches, with_tests)
                drivers = [(one, await Driver().start(world, one)) for one in targets]
                try:
                    failures = await run_case(world, function, drivers, CASE_SECONDS_MAX)
                finally:
                    for _, driver in drivers:
                        await driver.stop()
            for name in sorted(failures):
                failure = failures[name] or ""
                verdict = "INVALID" if BROKEN.search(failure) else failure and "caught"
                reason = "".join(failure.strip().splitlines()[-1:])[:100]
                print(f"{rule:<40} {name:<12} {verdict or 'SURVIVED':<8} {reason}", flush=True)
                verdicts.append(verdict == "caught")
    return verdicts

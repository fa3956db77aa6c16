"""The mutants of the Go and Java libraries, in the form that mutants.py describes."""

MUTANTS = {
    "amounts_and_ids_match_the_vectors": [
        ("parsing never rounds",
         "go-http | amount.go | if len(decimals) > scale { | "
         "if len(decimals) > scale { decimals = decimals[:scale] }; if false {",
         "java-http | Amounts.java | new BigDecimal(text) | "
         "new BigDecimal(text).setScale(scale, java.math.RoundingMode.DOWN)")],
    "amounts_are_exact": [
        ("amounts are sent exactly",
         "go-http | amount.go | a.units.String() | big.NewInt(a.units.Int64()).String()",
         'java-http | Params.java | name).toString() | name).longValue() + ""'),
        ("metadata is read exactly", "go-http | json.go | decoder.UseNumber() | ",
         "java-http | Json.java | new BigDecimal(text) | Double.parseDouble(text)")],
    "wrappers_return_only_what_is_posted": [
        ("pending is not paid", "go-http | wrappers.go | result.Status != StatusPosted | false",
         "java-http | Wrappers.java | mode == Api.Mode.POSTED | false")],
    "a_missing_amount_never_means_everything": [
        ("a part needs its amount", "go-http | checks.go | p.Amount == nil | false",
         "java-http | Params.java | !hasAmount() | false")],
    "a_reservation_succeeds_only_while_it_is_held": [
        ("an ended hold fails",
         "go-http | wrappers.go | (result, result.Status) | (result, StatusHeld)",
         "java-http | Wrappers.java | requireHeld(paid, status); | "),
        ("a replayed raise reads its hold", "go-http | wrappers.go | !result.Replayed | true",
         "java-http | Client.java | raise.replayed() | false")],
    "a_batch_names_its_refused_and_pending_items": [
        ("a batch is tallied", "go-http | wrappers.go | i < len(batch.Results) | false",
         "java-http | Client.java | Wrappers.tallied(json, call.atomic) | json")],
    "a_null_that_would_allow_more_sends_nothing": [
        ("a null is rejected", 'go-http | checks.go | ":null" | ":none"',
         "java-http | Omissions.java | !fields.path(name).isNull() | true"),
        ("a setter rejects null", "java-http | Params.java | value != null | true")],
    "a_default_that_would_allow_more_must_be_stated": [
        ("several approvers need a number",
         "go-http | checks.go | (approvers) > 1 | (approvers) > 9",
         "java-http | Omissions.java | size() > 1 | size() > 9"),
        ("unlimited is an omission", 'go-http | checks.go | delete(fields, "unlimited") | ',
         'java-http | Omissions.java | .without("max") | ')],
    "an_ended_rule_or_mandate_is_not_created_again": [
        ("an ended rule fails", "go-http | wrappers.go | !made.Ended | true",
         'java-http | Wrappers.java | path("ended") | path("none")')],
    "a_retry_never_undoes_a_later_freeze": [
        ("an update in doubt is not repeated", "go-http | flight.go | && one.doubt | && false",
         "java-http | Flight.java | call.unrepeatable && | false &&"),
        ("if_seq allows a retry", "go-http | call.go | p.IfSeq == nil | true",
         'java-http | Call.java | !fields.hasNonNull("if_seq") | true')],
    "a_slow_update_is_awaited_and_not_repeated": [
        ("a sent update is awaited", "go-http | flight.go | += attemptTimeMax | += 0",
         "java-http | Flight.java | ? ATTEMPT_MS_MAX : | ? 0 :")],
    "a_batch_names_its_ended_holds": [
        ("an ended hold is named", "go-http | wrappers.go | == KindHold | == KindRaise",
         "java-http | Client.java | !batch.ended().isEmpty() | false"),
        ("an ended hold is refused", "go-http | wrappers.go | p.Mode == BatchModeAtomic | true",
         "java-http | Wrappers.java | !atomic | false"),
        ("holds get full results", 'go-http | wrappers.go | Results = "all" | Results = "refused"',
         'java-http | Wrappers.java | "results", "all" | "results", "refused"')],
    "a_client_with_its_own_key_uses_no_other": [
        ("an empty key is rejected", 'go-http | client.go | TrimSpace(key) | TrimSpace("x")',
         "java-http | Client.java | !key.isBlank() | true")],
    "lists_go_on_after_empty_pages": [
        ("an empty page is not the end",
         "go-http | list.go | = l.open(page) | = l.open(page); l.last = len(l.rows) == 0",
         'java-http | Client.java | page.hasNonNull("cursor") | !page.path("lines").isEmpty()')],
    "follow_passes_on_what_it_does_not_know": [
        ("follow goes on from its cursor", 'go-http | list.go | page.Cursor, false | "", false',
         "java-http | Client.java |       advance(call, fields); | ")],
    "many_loops_follow_a_quiet_ledger": [
        ("an aborted item is no final refusal",
         "go-http | json.go |  && e.Error.Data.isRecorded(true) | ",
         "java-http | model/Event.java | Boolean.TRUE.equals( | java.util.Objects.nonNull(")],
    "tls_keys_and_hosts_fail_with_a_reason": [
        ("certificates are verified",
         "go-http | config.go | MinVersion: | InsecureSkipVerify: true, MinVersion:"),
        ("a bad certificate fails at once", 'go-http | transport.go | name", true | name", false',
         'java-http | Transport.java | name", true | name", false')],
    "a_lost_answer_is_replayed": [
        ("a retry has the same bytes",
         "go-http | flight.go | f.blame(a, failed) | f.blame(a, failed); "
         'f.calls[0].params = bytes.Replace(f.calls[0].params, []byte(":7}"), []byte(":8}"), 1)',
         "java-http | Flight.java | : call.params) | : new String(call.params, "
         'UTF_8).replace(":7}", call.doubt ? ":8}" : ":7}").getBytes(UTF_8))')],
    "doubt_outlasts_a_revoked_key": [
        ("a later refusal does not settle doubt",
         "go-http | call.go | e.Data.isRecorded(true) | true",
         "java-http | Call.java | Boolean.TRUE.equals(data.recorded()) | true"),
        ("an unknown outcome is no refusal", "go-http | errors.go | inner.Unwrap() | inner")],
    "only_a_proof_avoids_doubt": [
        ("a lost answer is doubt", "go-http | flight.go | nil; a.seal() | nil; false",
         "java-http | Flight.java | if (current.seal()) | if (false)"),
        ("unknown is doubt", "go-http | call.go | e.Data.Recorded == nil | false",
         "java-http | Call.java | data.recorded() == null | false"),
        ("doubt is sticky",
         "go-http | call.go | c.last = e | c.last, c.doubt = e, e.Data.Recorded == nil",
         "java-http | Call.java | last = error; | last = error; doubt = data.recorded() == null;"),
        ("an unknown method may write",
         'go-http | call.go | !reads[method] | !reads[method] && method != "payment.newer"',
         'java-http | Call.java | write = ! | write = !method.equals("payment.newer") && !')],
    "a_recorded_answer_settles_doubt": [
        ("a mismatch settles doubt", 'go-http | call.go | CodeIdempotencyMismatch | ""',
         'java-http | Call.java | ErrorCode.IDEMPOTENCY_MISMATCH | ""')],
    "a_failed_connect_is_no_doubt": [
        ("a failed connect is no doubt",
         "go-http | transport.go | (connecting, unsent) | (connecting, sent)",
         "java-http | Transport.java | (null, false) | (null, true)")],
    "the_deadline_ends_a_stalled_call": [
        ("a deadline in flight is doubt", "go-http | flight.go | one.leave(true) | ",
         "java-http | Engine.java | Flight.leave(call, true); | "),
        ("a stalled node is left", "go-http | flight.go | && timedOut | && false",
         "java-http | Flight.java | && timedOut | && false")],
    "a_late_answer_is_not_given_to_another_call": [
        ("an attempt has a time limit", "go-http | flight.go | 2 * time.Second | time.Hour",
         "java-http | Flight.java | 2_000 | 2_000_000")],
    "retry_after_is_honoured": [
        ("retry_after_ms is waited for", "go-http | flight.go | one.last.retryAfter() | 0",
         "java-http | Flight.java | Call.retryAfterMs(call.last) | 0"),
        ("waits grow", "go-http | flight.go | backoff *= 2 | backoff *= 1",
         "java-http | Flight.java | 2 * backoffMs | backoffMs")],
    "failover_moves_once_and_not_for_overload": [
        ("overload does not move the client", 'go-http | flight.go | CodeOverloaded | ""',
         'java-http | Flight.java | equals(ErrorCode.OVERLOADED) | equals("")'),
        ("failures together move it once", "go-http | flight.go | c.turn == a.turn | true",
         "java-http | Engine.java | steering.turn == attempt.turn | true")],
    "connections_are_replaced_sparingly_and_closed": [
        ("failing connections are replaced",
         "go-http | flight.go | c.transport == a.transport | false",
         "java-http | Engine.java | transport.renew(attempt); | ")],
    "an_explicit_batch_is_resent_whole": [
        ("a retryable item is resent", "go-http | flight.go | (e.Data.Retryable || | (",
         "java-http | Flight.java | open.data().retryable() | false"),
        ("a partial batch is in doubt", "go-http | flight.go | calls[0].suspect() | ",
         "java-http | Flight.java | call.suspect(); // | //")],
    "cancelling_stops_only_the_wait": [
        ("a cancelled call is never sent",
         "go-http | client.go | one.fail(ending) | one.err = ending",
         "java-http | Client.java | if (!call.ended()) | if (false)"),
        ("an aborted write is unknown", "go-http | client.go | one.leave(false) | "),
        ("four payment requests at most", "go-http | lane.go | RequestsMax = 4 | RequestsMax = 9",
         "java-http | Engine.java | REQUESTS_MAX = 4 | REQUESTS_MAX = 9"),
        ("a shared request is not cancelled",  # in Java, this mutant only adds a retry
         "go-http | flight.go | if !shared { | if true {")],
    "a_caller_that_leaves_a_shared_request_is_in_doubt": [
        ("a shared request may still be sent", "go-http | flight.go | shared || a.seal() | !shared",
         "java-http | Flight.java | (shared || attempt.seal()) | !shared")],
    "close_waits_for_calls_and_ends_follow": [
        ("close waits for calls", "go-http | client.go | c.running.Wait() | ",
         "java-http | Engine.java | Call::awaitEnd | Call::ended")],
    "at_most_64_requests_are_in_flight": [
        ("64 requests at most", "go-http | lane.go | = 64 | = 65",
         "java-http | Engine.java | = 64 | = 65")],
    "a_rejecting_proxy_fails_at_once": [
        ("redirects are not followed",
         "java-http | Connections.java | .executor( | "
         ".followRedirects(HttpClient.Redirect.ALWAYS).executor("),
        ("errors do not show the key", 'go-http | transport.go | page, "[key]" | page, "$0"',
         'java-http | Transport.java | "[key]" | "$0"')],
    "an_error_page_proves_nothing": [
        ("a status proves nothing",
         "go-http | transport.go | nodeRejection.MatchString(page) | true",
         "java-http | Transport.java | (?s)this | (?s).*|this")],
    "an_address_that_has_worked_is_retried": [
        ("a working address is retried", "go-http | flight.go | !f.answered[a.url] | true",
         "java-http | Flight.java | !engine.answered.contains(current.node) | true")],
    "concurrent_payments_share_requests": [
        ("512 KiB a batch", "go-http | lane.go | 512 << 10 | 512 << 12",
         "java-http | Lane.java | 512 << 10 | 512 << 12")],
    "coalesced_outcomes_equal_lone_ones": [
        ("the item prefix is removed", "go-http | lane.go | items[%d]. | %d",
         "java-http | Flight.java | text.startsWith(prefix) | false")],
    "an_unparsable_item_fails_alone": [
        ("a bad item fails alone", "go-http | lane.go | !e.Data.isRecorded(false) | true",
         "java-http | Flight.java | !Boolean.FALSE.equals(error.data().recorded()) | true")],
    "wide_refunds_keep_their_balances": [
        ("a refund counts 64 legs", "go-http | call.go | = 64 | = 1",
         "java-http | Call.java | = 64 | = 1")],
    "a_rate_limit_shrinks_the_batches": [
        ("a rate limit shrinks batches", 'go-http | lane.go | == "items" | == "none"',
         'java-http | Flight.java | "items".equals | "none".equals')],
    "queued_calls_get_the_code_that_holds_them_up": [
        ("a queued call gets the cause", "go-http | flight.go | ok && | ok && false &&",
         "java-http | Engine.java | call.last == null && | false &&")],
    "only_unsettled_items_are_resent": [
        ("results must match the items",
         "go-http | lane.go | matches := len(items) == len(f.calls) | "
         "items = append(items, items...); matches := true",
         "java-http | Flight.java | items.size() == calls.size() | true")],
    "an_error_of_the_batch_applies_to_every_item": [
        ("unknown applies to every item", "go-http | lane.go | !e.Data.isRecorded(false) | false",
         "java-http | Flight.java | !Boolean.FALSE.equals(error.data().recorded()) | false")],
    "no_lock_can_freeze_virtual_threads": [
        ("a callback is queued in a monitor", "java-http | Threads.java | synchronized (task) | "),
        ("Jackson decodes in a monitor", "java-http | Json.java | synchronized (json) | ")],
    "the_tests_of_the_language_pass": [
        ("an empty slice is sent", "go-http | json.go | .IsNil() | .Len() == 0"),
        ("results are decoded exactly", 'go-http | scan.go | !s.accept("0") | true',
         "java-http | Json.java | text.substring(0, 19) | text.substring(0, 18)"),
        ("a fraction is not truncated",
         "java-http | Json.java | ACCEPT_FLOAT_AS_INT | FAIL_ON_UNKNOWN_PROPERTIES"),
        ("a reply is one JSON value", "java-http | Json.java | parser.nextToken() == null | true"),
        ("a sweep needs Total or All", "go-http | checks.go | p.Total == nil | false"),
        ("an update sets something", "go-http | checks.go | if updates[method] | if false"),
        ("a role needs May", "go-http | checks.go | p.May == nil | false"),
        ("typed legs are counted", "go-http | types_gen.go | , Raise: p.Raise | "),
        ("a waiting thread runs no tasks",
         "java-http | Call.java | Threads.await(engine.start(this).latch()) | "
         "engine.start(this).released.join()"),
        ("blocked callbacks get more threads", "java-http | Threads.java | watch(1); | "),
        ("a stalled caller is not awaited", "java-http | Lane.java | Threads.STALL_MS | 999_999"),
        ("idle threads end", "java-http | Threads.java | TimeOut(true) | TimeOut(false)"),
        ("a full pool still waits",
         "java-http | Threads.java | RejectedExecutionException e | ArithmeticException e"),
        ("a lack of threads is survived",
         "java-http | Lane.java | VirtualMachineError e | StackOverflowError e"),
        ("a hold needs hold_seconds",
         "java-http | Params.java | name, true) | name, false)")],
}

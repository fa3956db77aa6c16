"""The mutants of the rule in cases_steering.py, in the form that mutants.py describes."""

NODE, PYTHON = "node-http | steering.js | ", "python | _steering.py | "
GO, JAVA = "go-http | steering.go | ", "java-http | Steering.java | "
ASYNC = "python-ws | _lanes.py | "

MUTANTS = {
    "nothing_is_measured_before_the_tenth_response": [
        ("nine responses measure nothing", NODE + "REPLIES_MIN = 10 | REPLIES_MIN = 9",
         PYTHON + "REPLIES_MIN = 10 | REPLIES_MIN = 9", GO + "< repliesMin | < 9",
         JAVA + "REPLIES_MIN = 10 | REPLIES_MIN = 9")],
    "the_library_raises_no_sigpipe": [
        ("a stopped measurement may write",
         "python-sync | _survey.py | (WAKE_READER) | (socket.SHUT_RDWR)"),
        ("a closed follow loop may write",
         "python-sync | _http.py | sock, WAKE_READER | sock, socket.SHUT_RDWR"),
        ("a measurement blocks SIGPIPE", "python-sync | _survey.py | {signal.SIGPIPE} | ()")],
    "fake_timers_come_to_an_end": [
        ("the time limit ends all timers", NODE + "cancelWatch(); | ")],
    "the_workers_of_uwsgi_and_gunicorn_pay_and_measure": [
        ("uWSGI's master measures nothing",
         "python-sync | _steering.py | and not in_uwsgi_master() | ")],
    "a_client_takes_the_nearest_node_and_a_writer_the_leader": [
        ("readers stay spread", NODE + "=> this.writes && | =>", PYTHON + "if self.writes and | if",
         GO + "if c.writes && | if", JAVA + "= writes && | ="),
        ("a new term is measured", NODE + "> this.term | > 9", PYTHON + "> self.term | > 9",
         GO + "> c.seen.Term | > 9", JAVA + "> term | > 9")],
    "a_client_does_not_flap_and_returns_to_a_recovered_node": [
        ("a small gain moves nothing", NODE + "here ? 2 | here ? 1",
         PYTHON + "2 if at == | 1 if at ==", GO + "margin *= 2 | ",
         JAVA + "here() ? 2 | here() ? 1"),
        ("failed moves get rarer", NODE + "2 * this.pauseMs | 4000", PYTHON + "2 * self.pause | 4",
         GO + "pauseTime *= 2 | pauseTime = 4e9", JAVA + "2 * pauseMs | 4000")],
    "an_overloaded_client_returns_to_its_first_node": [
        ("overload pauses the rule", NODE + "60_000 | 1", PYTHON + "60.0 | 1",
         GO + "c.pauseFor(overloadTime) | ", JAVA + "60_000 | 1")],
    "older_nodes_and_balancers_cause_no_move": [
        ("a balancer is no target", NODE + "one.names.size > 1 | false",
         PYTHON + "len(new.names) > 1 | False", GO + "r.name != name | false",
         JAVA + "one.names.size() > 1 | false")],
    "measuring_is_rare_and_holds_up_nothing": [
        ("measurements get rarer", NODE + "4 * this.intervalMs | 2000",
         PYTHON + "4 * self.interval | 2", GO + "interval *= 4 | interval *= 1",
         JAVA + "4 * intervalMs | 2000")],
    "one_address_or_the_given_order_needs_no_measurement": [
        ("the given order is kept", NODE + "settings.inOrder || | ",
         PYTHON + "and not settings.in_order | ", GO + "&& !c.config.InOrder | ",
         JAVA + "&& !inOrder | ")],
    "a_move_keeps_the_order_of_calls": [
        ("a move waits for calls", NODE + "this.flying > 0 | false",
         ASYNC + "not self.flying or | True or", JAVA + "flying == 0 | true"),
        ("held calls keep their order", "node-ws | steering.js | extra-- > 0 | false",
         ASYNC + "number < EXTRA_REQUESTS_MAX | False")],
    "no_read_overtakes_its_payment_in_a_held_burst": [
        ("a held burst is coalesced", "node-ws | steering.js | a[2] - b[2] | 0",
         ASYNC + "one: one[2] | one: 0")],
    "a_slow_call_postpones_a_move_but_no_other_call": [
        ("a near deadline ends the wait", NODE + "2 * this.hold.ms | 0",
         ASYNC + "2 * self.hold_seconds | 0", JAVA + "2 * holdMs | 0")],
    "reads_do_not_go_back_after_a_move": [
        ("a stale read does not go back", NODE + "this.floor = this.seq | ",
         PYTHON + "self.seq, {} | 0, {}", GO + "c.seen.Seq, | 0,", JAVA + "floor = seq; | ")],
}

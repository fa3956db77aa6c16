"""Webhooks, verified by the npm package standardwebhooks."""
import asyncio
import base64
import json
import os
import re
import select
import socket
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.request
from decimal import Decimal
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest import mock

from cluster import free_ports, slow
from payledger_connect.webhook import Secrets, retry_after
from support import (METADATA, TOP, Case, add_cards_and_credit, add_history, open_books, pay,
                     unpack_release, wait_until)

OLD, NEW = ("whsec_" + base64.b64encode(bytes([n]) * 32).decode() for n in (1, 255))
QUICK = "webhook.BACKOFF_SECONDS_MIN = 0.01"


def setUpModule():
    subprocess.run([TOP / "sdk/prepare"], check=True)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.server.seen.append({"headers": dict(self.headers), "body": body, "path": self.path,
                                 "at": time.monotonic()})
        answer = self.server.answers.pop(0) if self.server.answers else self.server.usual
        self.close_connection = answer in ("drop", "drip", "204, then close")
        try:
            if isinstance(answer, list):  # raw parts, each in its own packet
                for part in answer:
                    self.wfile.write(part.encode())
                    time.sleep(0.05)
            elif answer == "drip":
                self.wfile.write(b"HTTP/1.1 200 OK\r\nX: ")
                for _ in range(600):
                    time.sleep(0.1)
                    self.wfile.write(b"x")
            elif answer != "drop":
                status, _, header = answer.partition(";")
                self.wfile.write(f"HTTP/1.1 {status[:3]} X\r\n{header or 'X: 1'}\r\n"
                                 "Content-Length: 0\r\n\r\n".encode())
        except OSError:
            pass

    def do_CONNECT(self):
        """Acts as a proxy whose every tunnel leads to `server.upstream`."""
        self.server.seen.append({"headers": dict(self.headers), "path": self.path})
        self.close_connection = True
        with socket.create_connection(self.server.upstream) as upstream:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            other = {upstream: self.connection, self.connection: upstream}
            while data := (ready := select.select(other, [], [])[0][0]).recv(65536):
                other[ready].sendall(data)


class WebhookCase(Case):
    def new_server(self):
        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        server.seen, server.answers, server.usual = [], [], "204"
        server.handle_error = lambda *_: None
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        self.addCleanup(server.shutdown)
        return server

    def setUp(self):
        super().setUp()
        self.server = self.new_server()
        self.url = f"http://127.0.0.1:{self.server.server_port}/hook?token=private"
        self.secret, self.state = self.folder / "secret", self.folder / "state"
        self.secret.write_text(OLD + "\n")

    def command(self, *more):
        return ["webhook", self.url, "--secret-file", self.secret, "--state", self.state, *more]

    def ids(self):
        return [one["headers"]["webhook-id"] for one in self.server.seen]

    def expected(self, **filters):
        return [f"evt_{event['cursor']}" for event in self.client.event.list(**filters)]

    def wait_delivered(self):
        last = self.expected()[-1]
        wait_until(last, lambda: self.state.exists() and last[4:] in self.state.read_text())

    def verified(self, secret):
        return json.loads(subprocess.check_output(
            ["node", TOP / "connect/tests/verify.mjs"], text=True,
            input=json.dumps([{**one, "secret": secret} for one in self.server.seen])))


class Basic(WebhookCase):
    def setUp(self):
        super().setUp()
        self.new_ledger()

    def test_every_final_event_arrives_as_the_protocol_has_it(self):
        add_history(self.client, self.nodes)
        add_cards_and_credit(self.client)
        self.start(*self.command("--from", "0"))
        self.wait_delivered()
        with urllib.request.urlopen(urllib.request.Request(
                f"{self.nodes}/v1", headers={"Content-Type": "application/json"},
                data=b'{"jsonrpc":"2.0","id":1,"method":"event.list","params":{}}')) as reply:
            events = json.load(reply, parse_float=Decimal)["result"]["events"]
        final = [one for one in events if "error" not in one or one["error"]["data"]["recorded"]]
        self.assertEqual(len(events) - len(final), 1)
        bodies = [json.loads(one["body"], parse_float=Decimal) for one in self.server.seen]
        self.assertEqual(bodies, [{"type": one["type"], "timestamp": one["time"], "data": one}
                                  for one in final])
        self.assertIn(METADATA, [body["data"].get("metadata") for body in bodies])
        self.assertEqual(self.ids(), [f"evt_{one['cursor']}" for one in final])
        self.assertEqual(self.server.seen[0]["path"], "/hook?token=private")
        self.assertEqual(set(self.verified(OLD)), {True})

    def test_failures_are_retried_in_order_and_logged(self):
        open_books(self.client)
        self.server.answers = ["drop", "500", "307;Location: /other", "drip", "429;Retry-After: 1",
                               "204, then close"]
        sender = self.start(*self.command("--from", "0"),
                            patch=f"{QUICK}; webhook.ATTEMPT_SECONDS_MAX = {slow(6):g}")
        self.wait_delivered()
        ids, seen = self.expected(), self.server.seen
        self.assertEqual(self.ids(), [ids[0]] * 5 + ids)
        self.assertGreaterEqual(seen[5]["at"] - seen[4]["at"], 1)
        self.assertLess(*(seen[n]["headers"]["webhook-timestamp"] for n in (4, 5)))
        self.assertEqual(len(re.findall(rf"{ids[0]} \(age \d+ s\)", sender.log())), 5)
        self.assertIn(f"no response within {slow(6):g} s", sender.log())
        self.assertNotIn(ids[1], sender.log())
        self.assertNotIn("private", sender.log())

    def test_only_the_final_response_to_a_request_counts(self):
        def head(status):
            return f"HTTP/1.1 {status} X\r\n" + "Content-Length: 0\r\n" * (status >= 200) + "\r\n"

        open_books(self.client)
        self.server.answers = [
            [head(102), head(200)], [head(100), head(103), head(199), head(500)],
            [head(103) + head(200) + head(200)], [head(500)], [head(101)], [head(102) + head(200)]]
        sender = self.start(*self.command("--from", "0"), patch=QUICK)
        self.wait_delivered()
        ids = self.expected()
        self.assertEqual(self.ids(), [ids[0], ids[1], ids[1], ids[2], ids[2], ids[2], ids[3]])
        self.assertEqual(sender.log().count("HTTP 500"), 2)
        self.assertNotIn("HTTP 1", sender.log())

    def test_a_valid_head_counts_whatever_follows(self):
        ok, end = "HTTP/1.1 200 OK\r\n", "Content-Length: 0\r\n\r\n"
        sloppy = [[ok + "Transfer-Encoding: chunked\r\n\r\nno size\r\n"], [ok + end + "more"],
                  [ok + "X: " + "x" * 60000 + "\r\n" + end], ["HTTP/1.0 204\n\n"]]
        failures = [["HTTP/1.1 500 X\r\nno colon\r\n\r\n" + ok + end], [ok + "no colon\r\n" + end],
                    [ok + "X: " + "x" * 200000 + "\r\n" + end],
                    ["HTTP/1.1 2000 X\r\n" + end], ["hello\r\n" + ok + end]]
        open_books(self.client)
        for _ in sloppy:
            pay(self.client, "bank", "shop", 1)
        self.server.answers = failures + sloppy
        sender = self.start(*self.command("--from", "0"), patch=QUICK)
        self.wait_delivered()
        self.assertEqual(self.ids(), self.expected()[:1] * len(failures) + self.expected())
        self.assertRegex(sender.log(), "illegal header line: .*no colon")

    def test_a_proxy_is_used_only_on_request(self):
        open_books(self.client)
        proxy = self.new_server()
        address = f"http://a:b%40@127.0.0.1:{proxy.server_port}"
        for number, (options, bypass, server) in enumerate((
                ((), "", self.server), (("--proxy", address), "", proxy),
                (("--proxy", "env"), "", proxy), (("--proxy", "env"), "127.0.0.1", self.server))):
            self.state, server.seen = self.folder / f"state{number}", []
            with mock.patch.dict(os.environ, http_proxy=address, no_proxy=bypass):
                self.start(*self.command("--from", "0", *options))
            self.wait_delivered()
            self.assertEqual(len(server.seen), len(self.expected()))
        self.assertEqual((proxy.seen[0]["path"], proxy.seen[0]["headers"]["Proxy-Authorization"]),
                         (self.url, "Basic YTpiQA=="))
        self.secret.unlink()  # so that these cannot send anything
        self.assertNotIn("sesame", self.rejected(
            "proxy must be", *self.command("--proxy", "socks5://a:sesame@127.0.0.1")))
        self.rejected("--allow-http", *self.command("--proxy", "proxy.invalid:3128"))

    def test_giving_up_keeps_the_event_and_skip_passes_over_it(self):
        open_books(self.client)
        ids = self.expected()
        self.server.answers, self.server.usual = ["200", "410"], "503"
        gone = self.start(*self.command("--from", "0"))
        self.assertEqual(gone.wait(), 1)
        self.assertIn(f"--skip {ids[1]}", gone.log())
        dead = self.start(*self.command(), patch=f"{QUICK}; webhook.FAILING_SECONDS_MAX = 0.1")
        self.assertEqual(dead.wait(), 1)
        self.assertEqual(set(self.ids()[1:]), {ids[1]})
        self.server.seen, self.server.usual = [], "200"
        self.start(*self.command("--from", "0", "--skip", ids[1]))
        self.wait_delivered()
        self.assertEqual(self.ids(), ids[2:])

    def test_the_state_keeps_the_start_the_filter_and_the_ledger(self):
        open_books(self.client)
        pay(self.client)
        filters = ["--account", "ann", "--account", "anm", "--type", "payment.posted"]
        self.rejected("--from now", *self.command())
        self.rejected("types", *self.command("--from", "0", "--type", "payment.postd"))
        first = self.start(*self.command("--from", "now", *filters))
        first.wait_log("delivering")
        self.assertIn("no account anm", first.log())
        self.rejected("another process", *self.command(*filters), status=1)
        first.kill()
        seq = pay(self.client)["seq"]
        pay(self.client, credit="shop")
        second = self.start(*self.command("--from", "now", *filters))
        self.wait_delivered()
        second.stop()
        self.assertEqual(self.ids(), self.expected(from_=seq - 1, to=seq))
        self.rejected("was made for the filter", *self.command())
        self.new_ledger()
        self.rejected("cursor_foreign", *self.command(*filters), status=1)
        for content in ("", "[" * 9000):
            self.state.write_text(content)
            self.rejected("not a state file", *self.command("--from", "now"))
        self.state.write_text('{"version": 2}')
        self.rejected("has format version 2", *self.command("--from", "now"))

    def test_secrets_rotate_without_a_restart(self):
        open_books(self.client)
        sender = self.start(*self.command("--from", "now"))
        sender.wait_log("delivering")
        for content in (OLD, f"{OLD}\n{NEW}\n", "whsec_half", NEW):
            self.secret.write_text(content)
            pay(self.client)
            self.wait_delivered()
        self.assertEqual(self.verified(OLD), [True, True, True, False])
        self.assertEqual(self.verified(NEW), [False, True, True, True])
        self.assertIn("signing with the previous secrets", sender.log())

    def test_bad_input_names_its_cause(self):
        self.rejected("--key [key];", *self.command("--key", "plk1_" + "A" * 43))
        self.rejected("--timeout must be", *self.command("--timeout", "9" * 400))
        for content in (f"\ufeff# old\r\n\r\n {OLD} \r\n".encode(), OLD.encode("utf-16")):
            self.assertEqual(Secrets.parse(content), [b"\1" * 32])
        for content, cause in (("", "no secret"), (f"{OLD}\n{NEW[:20]}", "line 2 is not whsec_")):
            self.secret.write_text(content)
            self.assertNotIn(NEW[6:20], self.rejected(cause, *self.command()))
        self.secret.unlink()
        self.rejected("No such file", *self.command())
        # Without a secret file, none of these could send anything.
        for self.url, cause in (("http://hook.invalid/", "--allow-http"), ("ftp://[::1]/", "URL"),
                                ("http://a:b@127.0.0.1/", "password")):
            self.rejected(cause, *self.command())
        self.assertEqual([retry_after(one) for one in ("7", "9" * 400, "soon")], [7, 3600, 0])
        self.assertAlmostEqual(retry_after(formatdate(time.time() + 600, usegmt=True)), 600, -2)

    def test_a_retry_after_date_without_a_zone_is_in_utc(self):
        later = time.time() + 600
        self.addCleanup(time.tzset)
        for zone in ("EAST-9", "WEST+5"):
            with mock.patch.dict(os.environ, TZ=zone):
                time.tzset()
                for date in (time.asctime(time.gmtime(later)), formatdate(later),
                             formatdate(later, localtime=True)):
                    self.assertAlmostEqual(retry_after(date), 600, delta=100, msg=date)

    def test_the_documented_receiver_verifies_and_drops_repeats(self):
        page = (TOP / "docs/guides/webhooks.md").read_text()
        (self.folder / "receiver.mjs").write_text(re.search(r"(?s)```js.*?\n(.*?)```", page)[1])
        (self.folder / "node_modules").symlink_to(TOP / "sdk/node_modules")
        port, output = free_ports(1)[0], self.folder / "output"
        receiver = self.enterContext(subprocess.Popen(
            ["node", "receiver.mjs"], cwd=self.folder, stdout=output.open("w"),
            env={**os.environ, "WEBHOOK_SECRET": OLD, "PORT": str(port)}))
        self.addCleanup(receiver.kill)
        open_books(self.client)
        pay(self.client, reference="é 😀")
        self.url = f"http://127.0.0.1:{port}/"
        for self.state in (self.folder / "first", self.folder / "replay"):
            self.start(*self.command("--from", "0"), patch=QUICK)
            self.wait_delivered()
        self.assertEqual([line.split()[0] for line in output.read_text().splitlines()],
                         self.expected())
        with self.assertRaisesRegex(urllib.error.HTTPError, "401"):
            urllib.request.urlopen(self.url, b"{}")


class Full(WebhookCase):
    def test_nothing_is_lost_when_the_sender_and_the_leader_are_killed(self):
        cluster = self.new_cluster()
        open_books(self.client)
        with self.load(batch=3):
            for round_ in range(4):
                count = len(self.server.seen)
                sender = self.start(*self.command("--from", "0"))
                wait_until("deliveries", lambda: len(self.server.seen) > count + 20)
                if round_ == 1:
                    cluster.kill(leader := asyncio.run(cluster.wait_leader()))
                    pay(self.client)
                    id_ = self.expected()[-1]
                    wait_until("a delivery from the new leader", lambda: id_ in self.ids())
                    cluster.start(leader)
                self.server.answers, count = ["drip"], len(self.server.seen)
                wait_until("a hanging delivery", lambda: not self.server.answers)
                sender.kill()
        self.start(*self.command())
        self.wait_delivered()
        self.assertEqual(list(dict.fromkeys(self.ids())), self.expected())
        self.assertEqual(set(self.verified(OLD)), {True})

    def test_a_restore_stops_the_sender_until_it_gets_a_new_state(self):
        def restore(cluster):
            cluster.make_pki()
            cluster.write_config()
            cluster.daemon("restore", "--config", cluster.config, "--node", "1", "--from",
                           self.folder / "backup", check=True)

        old = self.new_cluster(nodes=1)
        open_books(self.client)
        old.daemon("backup", "--config", old.config, "--node", "1", "--to", self.folder / "backup",
                   check=True)
        lost = pay(self.client)["seq"]
        sender = self.start(*self.command("--from", "0"))
        self.wait_delivered()
        sender.stop()
        self.new_cluster(nodes=1, prepare=restore)
        self.assertEqual(pay(self.client)["seq"], lost)
        self.rejected("Resume after a restore", *self.command(), status=1)
        self.state.unlink()
        self.start(*self.command("--from", str(lost - 1)))
        self.wait_delivered()
        self.assertEqual(len(set(self.ids())), lost + 1)  # the same seq has another webhook-id

    def test_the_state_file_is_shared_with_release_0_2_0(self):
        self.share_state_file("75058d70", None)

    def test_the_state_file_is_shared_with_release_0_3_0(self):
        self.share_state_file("c8ce1963", 1)

    def test_the_state_file_is_shared_with_release_0_4_0(self):
        self.share_state_file("4afd7926", 1)

    def test_the_state_file_is_shared_with_release_0_5_0(self):
        self.share_state_file("39622711", 1)

    def test_the_state_file_is_shared_with_release_0_6_0(self):
        self.share_state_file("57ecea50", 1)

    def test_the_state_file_is_shared_with_release_0_6_1(self):
        self.share_state_file("b9dde93b", 1)

    def test_the_state_file_is_shared_with_release_0_6_2(self):
        self.share_state_file("5e21c8a8", 1)

    def test_the_state_file_is_shared_with_release_0_6_3(self):
        self.share_state_file("c0f4f108", 1)

    def share_state_file(self, commit, old_version):
        self.new_ledger()
        open_books(self.client)
        old = {"program": unpack_release(self.folder, commit)}
        for release, version in ((old, old_version), ({}, 1), (old, old_version)):
            pay(self.client)
            sender = self.start(*self.command("--from", "0", "--account", "ann"), **release)
            self.wait_delivered()
            sender.stop()
            self.assertEqual(json.loads(self.state.read_text()).get("version"), version)
        self.assertEqual(self.ids(), self.expected(accounts=["ann"]))

    def test_tls_is_verified_on_both_sides(self):
        cluster = self.new_cluster(nodes=1, tls=True)
        open_books(self.client)
        for timeout_ms in (300, 1000, 3000, 9000):
            said = self.rejected("unreachable", *self.command("--from", "0"),
                                 "--timeout", timeout_ms, status=4)
            if not re.search("no (reply|connection)|queued", said):  # the last attempt has ended
                break
        self.assertIn("pass --ca", said)
        self.assertNotIn("?", said)
        context, ca = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), f"{cluster.pki}/ca.pem"
        context.load_cert_chain(f"{cluster.pki}/node1.pem", f"{cluster.pki}/node1.key")
        accept = self.server.socket.accept
        self.server.get_request = lambda: (context.wrap_socket(accept()[0], server_side=True), None)
        self.url = self.url.replace("http", "https")
        sender = self.start(*self.command("--from", "0", "--ca", ca))
        sender.wait_log("certificate verify failed")
        sender.stop()
        self.assertEqual(self.ids(), [])
        with mock.patch.dict(os.environ, SSL_CERT_FILE=ca, PAYLEDGER_CA=ca):
            sender = self.start(*self.command())
            self.wait_delivered()
            sender.stop()
            proxy = self.new_server()
            proxy.upstream = self.server.server_address
            pay(self.client)
            self.start(*self.command("--proxy", f"a:b@127.0.0.1:{proxy.server_port}"))
        self.wait_delivered()
        self.assertEqual(self.ids(), self.expected())
        self.assertEqual([(one["path"], one["headers"]["Proxy-Authorization"])
                          for one in proxy.seen], [(self.url.split("/")[2], "Basic YTpi")])
        self.assertNotIn("Proxy-Authorization", self.server.seen[-1]["headers"])

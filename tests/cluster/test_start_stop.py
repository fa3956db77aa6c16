"""Starting and stopping: exit statuses, data directories, configuration errors, the lock."""
import asyncio
import json
import os
import re
import shutil
import signal
import socket
import subprocess

from book import Book, Stream, check_stream, posted
from client import payment
from cluster import free_ports, patient, wait_until
from cluster_script import Script
from harness import TREE, case

USAGE, DATA, DISK, CONFIG = 64, 65, 74, 78


def check_status(done, wanted, *words):
    assert done.returncode in (wanted if isinstance(wanted, tuple) else (wanted,)), \
        f"status {done.returncode}, wanted {wanted}: {done.stdout}{done.stderr}"
    for word in words:
        assert word in done.stderr, f"{word!r} is not in the message: {done.stderr}"


@case()
async def usage_is_64(run):
    cluster = run.cluster()
    cluster.format()
    for arguments in ([], ["fly"], ["start"], ["start", "--config"], ["start", "--node", "1"],
                      ["format", "--config", cluster.config],
                      ["start", "--config", cluster.config, "--node", "x"],
                      ["start", "--config", cluster.config, "--node", "01"],
                      ["start", "--config", cluster.config, "--node", "1", "--frobnicate"],
                      ["start", "--config", cluster.config, "--node", "1", "extra"]):
        done = cluster.daemon(*arguments)
        check_status(done, USAGE)
        assert done.stderr.strip(), f"{arguments}: no message"
    check_status(cluster.daemon("start", "--config", cluster.config, "--node", "9"),
                 (USAGE, CONFIG), "9")


@case()
async def an_option_may_have_an_equals_sign_and_its_last_value_counts(run):
    cluster = run.cluster()
    cluster.format()
    check_status(cluster.daemon("test", "--config", "absent.conf", f"--config={cluster.config}",
                                "--node=9", "--node", "1"), 0)


@case()
async def help_and_version_are_0(run):
    cluster = run.cluster()
    for name in ("payledgerd", "payledger"):
        done = cluster.program(name, "--help")
        check_status(done, 0)
        assert name in done.stdout, done.stdout
        check_status(cluster.program(name, "--version"), 0)
    assert "payledgerd dev [" in cluster.program("payledgerd", "help", "dev").stdout


@case()
async def start_refuses_foreign_data(run):
    cluster = run.cluster()
    cluster.make_pki()
    cluster.write_config()
    start = ("start", "--config", cluster.config, "--node")
    check_status(cluster.daemon(*start, "1"), DATA)  # absent
    os.makedirs(cluster.data_dir(1))
    check_status(cluster.daemon(*start, "1"), DATA)  # empty
    cluster.format()
    check_status(cluster.daemon("format", "--config", cluster.config, "--node", "1"), DATA)

    renamed = cluster.write_config(cluster.config_text().replace('cluster = "test"',
                                                                 'cluster = "other"'),
                                   os.path.join(cluster.dir, "other.conf"))
    check_status(cluster.daemon("start", "--config", renamed, "--node", "1"), DATA)
    os.rename(cluster.data_dir(1), cluster.data_dir(1) + ".aside")
    shutil.copytree(cluster.data_dir(2), cluster.data_dir(1))  # another node's
    check_status(cluster.daemon(*start, "1"), DATA)


@case()
async def start_refuses_damaged_identity(run):
    cluster = run.cluster()
    cluster.format()
    path = os.path.join(cluster.data_dir(1), "identity")
    with open(path, "r+b") as file:
        data = bytearray(file.read())
        data[len(data) // 2] ^= 0x10
        file.seek(0)
        file.write(data)
    check_status(cluster.daemon("start", "--config", cluster.config, "--node", "1"), DATA)


def damage(path, name):
    """Overwrites the middle of every file in a folder whose name begins so; says how many."""
    count = 0
    for file_name in os.listdir(path):
        if file_name.startswith(name):
            with open(os.path.join(path, file_name), "r+b") as file:
                size = os.fstat(file.fileno()).st_size
                file.write(b"\xa5" * min(size, 4096))
            count += 1
    return count


@case(60)
async def lost_parts_are_65_and_a_damaged_log_is_given_up(run):
    """A node whose log or ledger is gone says what and does not start; with a log that it can not
    read it begins a new life. (A damaged ledger is fetched from a peer: test_damage.)"""
    cluster = await run.started()
    client = await run.client(cluster, 1)
    await Book.make(client)
    status, _ = await cluster.terminate(1, 8)
    assert status == 0, status
    whole = cluster.data_dir(1) + ".whole"
    os.rename(cluster.data_dir(1), whole)
    for part, change, words in (
            ("raft", shutil.rmtree, ("/raft", "missing")),
            ("ledger", shutil.rmtree, ("/ledger", "missing")),
            ("raft", lambda path: [os.unlink(os.path.join(path, name))
                                   for name in os.listdir(path)], ("/raft",)),
            ("raft", lambda path: damage(path, "metadata"), ("/raft",)),
            ("raft", lambda path: [os.truncate(os.path.join(path, f"metadata{n}"), 0)
                                   for n in (1, 2)], ("/raft", "term and vote are lost")),
            ("raft", lambda path: [os.truncate(file, file.stat().st_size - 9) for file in
                                   os.scandir(path) if file.name[0] == "0"], ("short read",)),
            ("raft", lambda path: damage(path, "0"), ("/raft",))):
        shutil.copytree(whole, cluster.data_dir(1))
        cluster.vouch(1, check=True)
        os.unlink(os.path.join(cluster.data_dir(1), "ledger/data.mdb"))  # it could repair the log
        change(os.path.join(cluster.data_dir(1), part))
        begin = len(cluster.log_text(1))
        cluster.start(1)
        if "missing" in words:
            assert await cluster.wait_exit(1, 10) == DATA
        else:
            await cluster.wait_new_life(1, begin)
            cluster.kill(1)
        assert all(word in cluster.log_text(1)[begin:] for word in words), words
        shutil.rmtree(cluster.data_dir(1))


@case(40)
async def wiped_node_does_not_start(run):
    cluster = await run.started()
    client = await run.client(cluster, 1)
    await Book.make(client)
    victim = await cluster.follower()
    cluster.kill(victim)
    shutil.rmtree(cluster.data_dir(victim))
    os.makedirs(cluster.data_dir(victim))
    check_status(cluster.daemon("start", "--config", cluster.config, "--node", str(victim)), DATA)


@case(90)
async def formatted_again_it_is_told_what_it_lost(run):
    """A wiped node has forgotten its votes: under its old id it must never take part again. The
    others know that its log had begun, also after they were all restarted."""
    cluster = await run.started()
    leader = await cluster.any_leader()
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    account = await book.customer(client, 500)
    victim = next(n for n in cluster.nodes if n != leader)
    others = [n for n in cluster.nodes if n != victim]
    await cluster.wait_equal()
    cluster.kill(*cluster.nodes)
    shutil.rmtree(cluster.data_dir(victim))
    check_status(cluster.daemon("format", "--config", cluster.config, "--node", str(victim)), 0)
    cluster.start(others[0], victim)  # the two could elect a leader

    async def told():
        return "this node's log once reached further than `format`" in cluster.log_text(victim)
    await wait_until("the node to hear of it", 10, told)
    await asyncio.sleep(3)
    assert await cluster.leader() is None, "a node that has forgotten its votes elects"
    cluster.start(others[1])
    assert "reformatted" in await cluster.wait_new_life(victim)
    client = await run.client(cluster, await cluster.wait_leader())
    await client.call("payment.create", payment(book.bank, account, 1))


@case(40)
async def members_are_not_changed_by_the_configuration(run):
    """It names two nodes that are not there yet, or none of a member: the members stay."""
    cluster = await run.started()
    good = cluster.config_text()
    more = good
    for number in (4, 5):
        peer, client = free_ports(2)
        more += f'node {number} {{ peer = "127.0.0.1:{peer}" client = "127.0.0.1:{client}" }}\n'
    for text in (more, good.replace("node 1 {", "node 4 {")):
        status, _ = await cluster.terminate(3, 8)
        assert status == 0, status
        cluster.start(3, config=cluster.write_config(text, os.path.join(cluster.dir, "other.conf")))
        await cluster.wait_leader()

        async def all_vote():
            nodes = (await cluster.status(3))["nodes"]
            return [node["id"] for node in nodes
                    if node["votes"] and node["reachable"]] == [1, 2, 3]
        await wait_until("node 3 to hear all members", 10, all_vote)


BAD_LINES = [
    # What is replaced in the good file, by what, and the text that the message must name.
    ("workers = 2", "workers = 0", "0"),
    ("workers = 2", "workers = 100000", "100000"),
    ("workers = 2", "workers = 02", "02"),
    ("workers = 2", "workers = -1", "-1"),
    ("workers = 2", "workers = two", "two"),
    ("workers = 2", "workers = 2 workers = 3", "workers"),
    ("workers = 2", "wrokers = 2", "wrokers"),
    ("node 2 {", "node 02 {", "02"),
    ("node 2 {", "node 0 {", "0"),
    ("node 2 {", "node 100000 {", "100000"),
    ("node 2 {", "node 1 {", "1"),
    ("node 2 {", "node two {", "two"),
    ('data = "data/node{id}"', "data = data/node{id}", "data"),
    ('cluster = "test"', 'cluster = ""', "cluster"),
    ('peer = "127.0.0.1:{peer}"', 'peer = "127.0.0.1"', "127.0.0.1"),
    ('peer = "127.0.0.1:{peer}"', 'peer = "127.0.0.1:70000"', "70000"),
    ('peer = "127.0.0.1:{peer}"', 'peer = "127.0.0.1:0"', "127.0.0.1:0"),
    ("heartbeat_ms = 25", "heartbeat_ms = 25ms", "25ms"),
    ("heartbeat_ms = 25", "heartbeat_ms = 0", "0"),
    ("clients = false", "clients = maybe", "maybe"),
]


@case(40)
async def configuration_errors_name_file_line_and_value(run):
    cluster = run.cluster()
    cluster.format()
    good = cluster.config_text()
    path = os.path.join(cluster.dir, "bad.conf")
    problems = []
    for old, new, value in BAD_LINES:
        port = str(cluster.nodes[2].peer_port)
        old, new = old.replace("{peer}", port), new.replace("{peer}", port)
        assert old in good, old
        cluster.write_config(good.replace(old, new, 1), path)
        line = 1 + good[:good.index(old)].count("\n")
        done = cluster.daemon("start", "--config", path, "--node", "1")
        found = re.search(r"bad\.conf:(\d+):(.*)", done.stderr)
        if done.returncode != CONFIG or not found or int(found.group(1)) != line or \
                value not in found.group(2):
            problems.append(f"{new} (line {line}): status {done.returncode}, {done.stderr.strip()}")
    assert not problems, "\n".join(problems)


@case()
async def missing_keys_and_files_are_78(run):
    cluster = run.cluster()
    cluster.format()
    good = cluster.config_text()
    path = os.path.join(cluster.dir, "bad.conf")
    for key in ("cluster", "data"):
        text = "\n".join(line for line in good.split("\n") if not line.startswith(f"{key} ="))
        cluster.write_config(text, path)
        check_status(cluster.daemon("start", "--config", path, "--node", "1"), CONFIG, "bad.conf",
                     key)
    gone = os.path.join(cluster.dir, "gone.conf")
    check_status(cluster.daemon("start", "--config", gone, "--node", "1"), CONFIG, "gone.conf")
    cluster.write_config(good.replace("pki/node{id}.pem", "pki/gone{id}.pem"), path)
    check_status(cluster.daemon("start", "--config", path, "--node", "1"), CONFIG, "gone1.pem")
    cluster.write_config(good.replace("pki/node{id}.key", "pki/node2.key"), path)
    check_status(cluster.daemon("start", "--config", path, "--node", "1"), CONFIG, "node2.key")


@case()
async def another_nodes_certificate_is_78(run):
    cluster = run.cluster()
    cluster.format()
    text = cluster.config_text().replace("pki/node{id}.", "pki/node2.")
    path = cluster.write_config(text, os.path.join(cluster.dir, "other.conf"))
    check_status(cluster.daemon("start", "--config", path, "--node", "1"), CONFIG, "node2.pem",
                 "certificate of node 2", "this is node 1")


@case(40)
async def an_open_private_key_is_warned_of(run):
    cluster = run.cluster()
    cluster.format()
    os.chmod(os.path.join(cluster.pki, "node1.key"), 0o640)
    cluster.start()
    await cluster.wait_leader()
    assert "node1.key: the private key is accessible to group" in cluster.log_text(1)
    assert "private key" not in cluster.log_text(2)


@case(60)
async def without_a_majority_the_log_says_who_is_missing(run):
    cluster = await run.started()
    rest = await cluster.any_leader()
    gone = [number for number in cluster.nodes if number != rest]
    cluster.kill(*gone)

    async def said():
        names = ", ".join(str(number) for number in gone)
        return re.search(rf"warn.* no leader for \d+ s: unreachable peers: {names}\n",
                         cluster.log_text(rest))
    await wait_until("the log to name them", 20, said)
    rows = {row["id"]: row for row in (await cluster.status(rest))["nodes"]}
    for number in gone:
        assert rows[number]["client"] == f"127.0.0.1:{cluster.nodes[number].client_port}", rows
    cluster.start(*gone)

    async def over():
        return "s without one" in cluster.log_text(rest)
    await wait_until("the log to say that a node leads", 20, over)


@case()
async def client_port_beyond_loopback_needs_insecure_open(run):
    """Keys would cross the network in clear."""
    cluster = run.cluster()
    cluster.format()
    old = f'client = "127.0.0.1:{cluster.nodes[1].client_port}"'
    text = cluster.config_text().replace(old, old.replace("127.0.0.1", "0.0.0.0"))
    path = cluster.write_config(text, os.path.join(cluster.dir, "open.conf"))
    check_status(cluster.daemon("start", "--config", path, "--node", "1"), CONFIG, "insecure_open")


@case(40)
async def second_instance_is_refused(run):
    cluster = await run.started()
    before = cluster.nodes[1].process.pid
    done = cluster.daemon("start", "--config", cluster.config, "--node", "1")
    check_status(done, DATA, str(before))
    assert cluster.nodes[1].alive()
    client = await run.client(cluster, 1)
    await Book.make(client)


@case(60)
async def sigterm_stops_each_node(run):
    """Also in the middle of payments, as leader and as follower; nothing is lost by it."""
    cluster = await run.started()
    client = await run.client(cluster, await cluster.any_leader())
    book = await Book.make(client)
    accounts = [await book.customer(client, overdraft="unlimited") for _ in range(4)]
    await client.close()
    stream = Stream(cluster, book, accounts)
    stream.start()
    await stream.flowing(100)
    leader = await cluster.any_leader()
    for number in (leader, next(n for n in cluster.nodes if n != leader)):
        term = stream.newest_term
        begin = asyncio.get_running_loop().time()
        status, seconds = await cluster.terminate(number, 8)
        assert status == 0, f"node {number} ended with {status}"
        assert seconds <= run.deadline(5), f"node {number} took {seconds:.2f} s to stop"
        if number == leader:
            await stream.term_above(term)
            run.note(f"leader stopped in {seconds:.2f} s, the next one paid "
                     f"{asyncio.get_running_loop().time() - begin:.2f} s after the signal")
        cluster.start(number)
        await cluster.wait_leader()
        await stream.spread()
        await stream.flowing(100)
    await stream.stop()
    await check_stream(cluster, await run.client(cluster, 1), stream)


@case(60)
async def restart_finds_everything(run):
    cluster = await run.started()
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    account = await book.customer(client, 12345)
    before = await cluster.wait_equal()
    for number in cluster.nodes:
        status, _ = await cluster.terminate(number, 8)
        assert status == 0, status
    cluster.start()
    await cluster.wait_leader()
    client = await run.client(cluster, 2)
    assert await posted(client, account) == 12345
    assert await cluster.wait_equal() == before


@case(150)
async def the_script_finds_what_it_started(run):
    """It pays once; a node whose supervisor was killed is neither lost nor doubled."""
    scratch = run.cluster()  # for its directory
    script = Script(run, os.path.join(scratch.dir, "script"))
    try:
        await script("up", ports=script.ports)
        paid = script.payments()
        assert paid == 3, paid
        assert "demo is skipped" in (await script("up")).stdout
        assert script.payments() == paid
        copy = Script(run, script.dir + "-copy")  # its files name the processes of this one
        shutil.copytree(script.dir, copy.dir,
                        ignore=shutil.ignore_patterns("ledger", "raft", "*.tmp"))
        assert "stopped 0 nodes" in (await copy("down")).stdout
        assert script.payments() == paid
        for option in script.ports:
            done = await script("up", ports={option: 9999}, status=1)
            assert f"{option} 9999" in done.stderr, done.stderr

        orphan = script.process("node1/lock")
        os.kill(script.process("run/node1.pid"), signal.SIGKILL)

        async def ended():
            return not os.path.exists(f"/proc/{orphan}")
        await wait_until("the node to end with its supervisor", 6, ended)
        await script("up", ports=script.ports)
        assert script.payments() == paid

        # One that nobody supervises: started by hand.
        await script("down")
        config = os.path.join(script.dir, "cluster.conf")
        subprocess.Popen(["setpriv", "--pdeathsig", "KILL", run.binary("payledgerd"), "start",
                          "--config", config, "--node", "2"], stderr=subprocess.DEVNULL)

        async def runs():
            return os.path.exists(f"/proc/{script.process('node2/lock')}")
        await wait_until("node 2 to run", 10, runs)
        assert "without its supervisor" in (await script("status", status=1)).stdout
        assert "stopped 1 nodes" in (await script("down")).stdout
        assert "stopped 0 nodes" in (await script("down")).stdout
        await script("up")
        assert script.payments() == paid
        await script("up", "--demo")
        paid, before = script.payments(), paid
        assert paid > before

        await script("down")
        shutil.rmtree(os.path.join(script.dir, "node3"))
        done = await script("up")
        assert "payledgerd join" in done.stdout and "all 2 nodes are ready" in done.stdout, done
        assert not os.path.exists(os.path.join(script.dir, "node3"))
        subprocess.run([run.binary("payledgerd"), "join", "--config", config, "--node", "3"],
                       check=True)
        assert "all 3 nodes are ready" in (await script("up")).stdout
        assert script.payments(3) == paid
    finally:
        await script("down")


@case(60)
async def a_first_start_that_fails_leaves_no_options_behind(run):
    scratch = run.cluster()
    script = Script(run, os.path.join(scratch.dir, "script"))
    with socket.create_server(("127.0.0.1", script.ports["--client-port"] + 1)):
        done = await script("up", ports=script.ports, status=1)
        assert "node 2 is not running" in done.stderr, done.stderr
        assert os.listdir(script.dir) == ["run"], os.listdir(script.dir)
    try:
        await script("up", ports=script.ports)
    finally:
        await script("down")


@case(120)
async def the_script_takes_no_other_cluster_for_its_own(run):
    tree = run.cluster()
    ports = Script(run, tree.dir).ports
    for number, node in tree.nodes.items():
        node.client_port, node.peer_port = (port + number - 1 for port in ports.values())
    tree.write_config()
    os.mkdir(f"{tree.dir}/scripts")
    program = shutil.copy(f"{TREE}/scripts/cluster", f"{tree.dir}/scripts")

    def script(*words):
        return tree.program(program, *map(str, words), "--build", run.build, timeout_s=60)
    try:
        check_status(script("up", "--nodes", 5, *sum(ports.items(), ())), 0)
        for verb, status in (("down", 0), ("up", 1), ("status", 1)):
            check_status(script(verb), status, "scripts/cluster down --nodes 5", "another program")
        check_status(script("up", "--dir", "d", "--client-port", free_ports(3)[0], "--peer-port",
                            ports["--peer-port"]), 1, f"uses 127.0.0.1:{ports['--peer-port']}")
        # This key skips the early check, like a cluster that starts at the same moment.
        tree.node_lines[1] = f'client_listen = "127.0.0.1:{tree.nodes[1].client_port}"'
        tree.write_config()
        check_status(script("up"), 1, "is not running")
        script("down")
        assert "stopped 5 nodes" in script("down", "--nodes", 5).stdout
        assert "Demo: two payments" in script("up").stdout
        check_status(script("up"), 0)  # the logs still have the earlier failure
    finally:
        script("down", "--nodes", 5)
        last = script("down")
    assert not last.stderr, last


@case()
async def a_supervisor_knows_which_ends_are_final(run):
    """75 asks for another start, 69 is an end."""
    scratch = run.cluster()
    daemon, starts = (os.path.join(scratch.dir, name) for name in ("daemon", "starts"))
    with open(daemon, "w", encoding="utf-8") as file:
        file.write(f"#!/bin/sh\necho >>{starts}\n"
                   f"[ $(wc -l <{starts}) -gt 1 ] && exit 69\nexit 75\n")
    os.chmod(daemon, 0o700)
    script = os.path.join(TREE, "scripts", "cluster")
    done = await asyncio.to_thread(
        subprocess.run, [script, "supervise", daemon, "none", "1"],
        capture_output=True, text=True, timeout=patient(20), check=False)
    assert done.returncode == 69 and "starting it again" in done.stdout, done


@case()
async def a_copied_tree_is_built_anew(run):
    scratch = run.cluster()
    first, copy = (os.path.join(scratch.dir, name) for name in ("first", "copy"))
    os.makedirs(os.path.join(first, "scripts"))
    shutil.copy(os.path.join(TREE, "scripts", "build"), os.path.join(first, "scripts"))
    for name, text in (("CMakeLists.txt", "cmake_minimum_required(VERSION 3.25)\n"
                                          "project(small LANGUAGES NONE)\n"),
                       ("CMakePresets.json", json.dumps({"version": 6, "configurePresets": [
                           {"name": "release", "generator": "Ninja",
                            "binaryDir": "${sourceDir}/build/release"}]}))):
        with open(os.path.join(first, name), "w", encoding="utf-8") as file:
            file.write(text)
    for tree in (first, first, copy, copy):
        if not os.path.exists(tree):
            shutil.copytree(first, tree)
        done = subprocess.run([os.path.join(tree, "scripts", "build")], capture_output=True,
                              text=True, check=False)
        assert done.returncode == 0, done
    assert "another directory" not in done.stdout, done


@case()
async def scripts_know_their_options(run):
    for name in ("build", "cluster", "install-deps", "test"):
        path = os.path.join(TREE, "scripts", name)
        done = subprocess.run([path, "--help"], capture_output=True, text=True, check=False)
        assert done.returncode == 0 and f"scripts/{name}" in done.stdout, (name, done)
        done = subprocess.run([path, "--frobnicate"], capture_output=True, text=True, check=False)
        assert done.returncode == 2 and "--frobnicate" in done.stderr, (name, done)

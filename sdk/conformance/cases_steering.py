"""How a client with several addresses chooses its node. All libraries follow this rule.

Measuring
1. A client starts at a random node. Only a reply to a call starts a measurement: five requests for
   /readyz to each address, on a new connection and without the key, for at most 1.5 s.
2. Nothing is measured before the tenth reply, and a batch has one reply. The tenth reply and a
   later first write measure at once. Then the interval is 2 s, 8 s, and 30 s from there on, less up
   to a quarter at random. A higher `term` in a reply starts again at 2 s.
3. A node's round trip is its fastest response in the last two measurements.

Choosing
4. A ready node is near if its round trip exceeds the best by at most 2 ms plus an eighth of the
   best. The margin doubles for the node in use, and for the leader once the client has written.
5. A client that has written takes a near leader. Otherwise it stays at a near node, or takes one at
   random. It leaves a node that is not ready in two measurements in a row.
6. It moves neither to nor from an address that lacks the headers, or has answered as two nodes.
7. `overloaded` sends it where failover alone would have put it, and pauses the rule for 60 s.
8. A failover pauses the rule for 2 s. Each one within 30 s of a move doubles that, up to 300 s.

Moving
9. Clients whose calls do not block move when only polls are in flight. They hold new calls back for
   at most 200 ms and four round trips, and not at all if a deadline is nearer than twice that.
10. After a move, a `stale` or `min_seq` read asks for the highest `seq` from the earlier nodes,
    until its method has had a result. A failover forgets that `seq`.

The drivers replace the rule's clock and the measured times, so no case waits for either.
"""
import asyncio
import itertools

from aiohttp import web

from cluster import wait_until
from proxy import Proxy, error, ids_of
from world import REPLIES_MIN, call, case, scripted, until, value

READ, WRITE = call("ledger.info", raw=True), call("payment.newer", raw=True)
FAR_MS = 10_000  # so far that a stalled machine does not end the wait for a move


def steers(target):
    return not target.options.get("fetch")


def ordered(target):
    return steers(target) and not target.sync and target.language != "go"


class Site(Proxy):
    """A pretended node."""

    def __init__(self, upstream, name):
        super().__init__(upstream, [self.answer])
        self.name, self.role, self.status, self.trip = name, "follower", 200, FAR_MS
        self.state, self.faults, self.probes = {"seq": 1, "term": 1}, [], []
        self.opened = asyncio.Event()

    async def readyz(self, request):
        self.probes.append((request.path, request.headers, request.transport))
        if not self.status:
            await asyncio.Future()
        headers = {"Payledger-Node": self.name, "Payledger-Role": self.role} if self.role else {}
        return web.Response(status=self.status, text="ready\n",
                            headers={**headers, "Location": "/elsewhere/readyz"})

    async def answer(self, request, forward):
        if request["params"].get("wait"):
            await self.opened.wait()
        if self.faults:
            return self.faults.pop()
        if request["method"] in ("payment.create", "payment.batch"):
            return await forward()
        return {"result": {**self.state, "port": self.port}}


async def silent_sites(t):
    """Two addresses that never answer /readyz. Their results count those requests in `probes`."""
    async def readyz(_request):
        state["probes"] += 1
        await asyncio.Future()
    state, sites = {"probes": 0}, [await Site(t.ledger.urls("http")[0], n).start() for n in "12"]
    for site in sites:
        site.state, site.readyz = state, readyz
        t.cleanups.append(site.close)
    return ",".join(t.url(site.port) for site in sites)


class Scene:
    """A client and three equally far sites."""

    async def open(self, t, **options):
        self.sites = [await Site(t.ledger.urls("http")[0], name).start() for name in "123"]
        t.cleanups += [site.close for site in self.sites]
        self.client = await t.client(*(t.url(site.port) + "/ledger" for site in self.sites),
                                     timeout=600, **options)
        self.now = 1000
        return self

    async def start(self, t, **options):
        """Reads until the first measurement. The site in use comes first, and has one request."""
        await self.open(t, **options)
        for _ in range(REPLIES_MIN - 1):
            (await self.site_of()).requests.clear()
        first = self.sites.index(await self.step())
        if steers(t.target) and not options.get("in_order"):
            assert all(site.probes for site in self.sites), "no measurement has run"
        return self, *self.sites[first:], *self.sites[:first]

    async def wait(self, seconds):
        self.now += seconds
        value(await self.client.send("pretend", now=self.now,
                                     trips=[site.trip for site in self.sites]))

    async def site_of(self, one=READ):
        port = value(await self.client.one(one))["port"]
        return next(site for site in self.sites if site.port == port)

    async def step(self, seconds=0, one=READ):
        """Lets time pass, makes a call, and waits for any measurement that the call starts."""
        async def measured():
            return not value(await self.client.send("measuring"))
        await self.wait(seconds)
        site = await self.site_of(one)
        await wait_until("the end of the measurement", 20, measured, 0.01)
        return site

    async def after(self, seconds, one=READ):
        """The site that the client uses after a step."""
        await self.step(seconds, one)
        return await self.site_of()


@case(steers, quick=True)
async def nothing_is_measured_before_the_tenth_response(t):
    scene = await Scene().open(t)
    site = await scene.step(0, WRITE)
    items = [t.fields() for _ in range(2 * REPLIES_MIN)]
    value(await scene.client.one(call("payment.batch", {"mode": "independent", "items": items})))
    if not t.target.sync:
        assert all(map(value, await scene.client.all(t.payments(2 * REPLIES_MIN))))
    while len(site.requests) < REPLIES_MIN - 1:
        site.state["term"] += 1
        await scene.step(30)
    assert not any(one.probes for one in scene.sites), "it measured too early"
    await scene.step()
    assert [len(one.probes) for one in scene.sites] == [5] * 3, "it did not measure"


@case(steers, quick=True)
async def a_client_takes_the_nearest_node_and_a_writer_the_leader(t):
    scene, a, b, c = await Scene().start(t)
    a.trip, b.trip, c.trip, b.role = 30, 30, 1, "leader"
    assert await scene.after(30) is c
    b.trip = 4
    assert await scene.after(30) is c, "a reader went to the leader"
    assert await scene.after(0, WRITE) is b
    b.role, c.role, b.state["term"] = "follower", "leader", 2
    assert await scene.after(2) is c, "it did not follow the new leader"
    a.role, c.role = "leader", "follower"
    assert await scene.after(30) is c, "it went to a far leader"


@case(steers)
async def a_client_does_not_flap_and_returns_to_a_recovered_node(t):
    scene, a, b, _ = await Scene().start(t)
    a.trip, b.trip = 4, 1
    assert await scene.after(30) is a, "it moved for a small gain"
    a.trip = 30
    assert await scene.after(30) is a, "it moved after one slow measurement"
    assert await scene.after(30) is b
    b.status = 503
    assert [await scene.after(30), await scene.after(30)] == [b, a]
    b.status = 200
    assert await scene.after(30) is b
    for pause in (4, 8):  # the node is ready, but fails calls
        b.faults = [error("no_leader")]
        await scene.step()
        assert await scene.after(pause - 0.1) is not b, "it returned too early"
        assert await scene.after(0.2) is b


@case(steers)
async def an_overloaded_client_returns_to_its_first_node(t):
    scene, a, b, _ = await Scene().start(t)
    b.role = "leader"
    assert await scene.after(0, WRITE) is b
    b.faults = [error("overloaded")]
    assert await scene.step(0, WRITE) is a
    assert [await scene.after(59), await scene.after(2)] == [a, b]
    if not t.target.sync:  # a rate limit rejects coalesced payments in another way
        b.faults = [error("overloaded", param="items")]
        assert all(map(value, await scene.client.all(t.payments(2))))
        assert await scene.site_of() is a


@case(steers)
async def older_nodes_and_balancers_cause_no_move(t):
    scene, a, b, c = await Scene().start(t)
    b.trip, b.role, c.trip, c.status = 1, None, 1, 307
    assert await scene.after(30) is a
    assert {path for path, *_ in c.probes} == {"/ledger/readyz"}, "a redirect was followed"
    c.status, c.name = 200, b.name
    assert await scene.after(30) is a, "it moved to a balancer"
    a.role, b.role = None, "leader"
    assert await scene.after(30) is a, "it left an older node"


@case(steers)
async def measuring_is_rare_and_holds_up_nothing(t):
    scene, a, b, _ = await Scene().start(t, key=(await t.user())[1])
    for seconds, count in ((1.4, 5), (0.7, 10), (5.9, 10), (2.2, 15), (22, 15), (8.1, 20)):
        await scene.step(seconds)
        assert len(b.probes) == count, (seconds, len(b.probes))
    assert not any("Authorization" in headers for _, headers, _ in b.probes)
    assert len({transport for *_, transport in b.probes}) == 4
    await until("closed connections", lambda: all(one.is_closing() for *_, one in b.probes))
    b.status = None
    for _ in range(3):
        await scene.wait(30)
        assert await scene.site_of() is a
        await until("the request that gets no response", lambda: len(b.probes) == 21)
    value(await scene.client.send("close"))
    await until("the end of the measurement", b.probes[-1][2].is_closing)


@case()
async def one_address_or_the_given_order_needs_no_measurement(t):
    scene, a, b, c = await Scene().start(t, in_order=True)
    assert [a, b, c] == scene.sites
    a.faults = [error("no_leader")]
    assert await scene.after(30, WRITE) is b
    scene.client = await t.client(c)
    for _ in range(REPLIES_MIN):
        await scene.step()
    assert not a.probes + b.probes + c.probes


@case(lambda target: not steers(target))
async def a_given_fetch_gets_only_the_calls(t):
    scene, a, b, c = await Scene().start(t)
    b.role = "leader"
    assert await scene.after(30, WRITE) is a
    assert not a.probes + b.probes + c.probes


@case(ordered)
async def a_move_keeps_the_order_of_calls(t):
    scene, a, b, c = await Scene().start(t)
    running = [scene.client.all([{**WRITE, "params": {"wait": True}}])]
    await a.saw(2)
    b.trip = 1
    await scene.step(30)
    later = [one for payment in t.payments(6) for one in (payment, READ)]
    for one in later:
        running.append(scene.client.all([one]))
        await scene.wait(0)  # payments of one turn of the event loop would share a request
    await (await t.client(c)).all([READ] * 5, 1)  # calls that were not held have arrived by now
    assert not b.requests, "a call overtook one in flight"
    a.opened.set()
    assert all(value(outcome) for (outcome,) in await asyncio.gather(*running))
    assert len(a.requests) == 3 and await scene.client.retries() == 0
    if t.target.scheme == "ws":
        assert [one["params"].get("id") for one in b.requests] == [
            one["params"].get("id") for one in later]
    elif t.target.language == "java":
        assert [ids_of(one) for one in b.requests if one["params"]] == [
            [one["params"]["id"] for one in later[::2]]]


@case(lambda target: target.scheme == "ws")
async def no_read_overtakes_its_payment_in_a_held_burst(t):
    for timeout in (600, 60):  # the second one is too near for the wait
        scene, a, b, c = await Scene().start(t)
        slow = scene.client.all([{**WRITE, "params": {"wait": True}}])
        await a.saw(2)
        b.trip = 1
        await scene.step(30)
        burst = scene.client.all([{**one, "timeout": timeout} for payment in t.payments(50)
                                  for one in (payment, READ)])
        await (await t.client(c)).all([READ] * 5, 1)
        a.opened.set()
        assert all(map(value, await slow + await burst))
        unread = itertools.accumulate(len(ids_of(one)) if one["params"] else -1
                                      for one in a.requests[3:] + b.requests)
        assert min(unread) == 0, timeout


@case(ordered)
async def a_slow_call_postpones_a_move_but_no_other_call(t):
    # Either the wait for the move ends, or a deadline is too near for it.
    for far, one in ((10, READ), (10 * FAR_MS, {**READ, "timeout": 60})):
        scene, a, b, c = await Scene().start(t)
        slow = scene.client.all([{**READ, "params": {"wait": True}}])
        await a.saw(2)
        a.trip, b.trip, c.trip = far, 1, far
        await scene.step(30)
        assert await scene.site_of(one) is a
        a.opened.set()
        await slow
        assert await scene.site_of() is b


@case(steers)
async def reads_do_not_go_back_after_a_move(t):
    async def sent(method, **params):
        return (await scene.site_of(call(method, params, raw=True))).requests[-1]["params"]
    scene, a, b, _ = await Scene().start(t)
    poll = scene.client.all([call("event.list", {"wait": True}, raw=True)])
    await a.saw(2)
    a.state["seq"], b.trip = 70, 1
    await scene.step(30, WRITE)
    assert await sent("account.get", id="x", stale=True) == {"id": "x", "min_seq": 70}
    assert await sent("account.get", stale=True) == {"stale": True}
    assert await sent("account.list", min_seq=5) == {"min_seq": 70}
    assert await sent("user.list", min_seq=99) == {"min_seq": 99}
    assert await sent("rule.list") == {}
    future = {"from": 99, "stale": True}  # with min_seq, the node would wait for that seq
    assert await sent("event.list", **future) == future
    a.state["seq"] = 80
    a.opened.set()
    assert value((await poll)[0])["port"] == a.port
    assert await sent("account.get", stale=True) == {"min_seq": 80}
    b.faults = [error("no_leader")]
    assert await sent("payment.list", stale=True) == {"stale": True}


@case(steers)
async def a_writer_finds_the_real_leader_and_misses_no_event(t):
    cluster = t.ledger.cluster
    leader = await cluster.wait_leader()
    client, calls, clock = await t.client(), [], itertools.count(1000, 30)
    feed = {"from": (await t.ledger.ask("ledger.info"))["seq"], "accounts": [t.shop]}

    async def reaches(number, trips):
        async def arrived():
            if value(await client.send("measuring")):
                return False
            value(await client.send("pretend", now=next(clock), trips=trips))
            return value(await client.one(call("cluster.status")))["node"] == number
        value(await client.send("pretend", now=next(clock), trips=trips))
        calls.extend(t.payments(3))
        assert all(map(value, await client.all(calls[-3:], 1)))
        await wait_until(f"the move to node {number}", 20, arrived, 0.01)
    value(await client.send("pretend", now=next(clock), trips=[30] * 3))
    await client.all([READ] * REPLIES_MIN, 1)
    assert value(await client.send("measured"))
    await reaches(leader, [30] * 3)
    following = client.iterate(call("follow", feed), take=7)
    near = leader % 3 + 1
    await reaches(near, [1 if number == near else 30 for number in cluster.nodes])
    read = call("account.statement", {"id": t.shop, "stale": True, "limit": 2})
    assert len(value(await client.iterate(read))) >= 3
    calls.append(t.pay())
    value(await client.one(calls[-1]))
    assert [one["id"] for one in value(await following)] == [one["params"]["id"] for one in calls]


@case(lambda target: scripted(target) and steers(target), release=True)
async def a_measurement_survives_fork_and_keeps_no_process_alive(t):
    await t.script(f"""
import asyncio, os
from payledger import AsyncClient, Client, _survey
_survey.SURVEY_SECONDS = 600
async def measure(client):
    while (await client.ledger.info())["probes"] < 2:
        pass
if {t.target.sync}:
    client = Client()
    while client.ledger.info()["probes"] < 2:
        pass
    if child := os.fork():
        assert os.waitpid(child, 0)[1] == 0
    client.call("payment.newer")
    assert not client._route.survey.done()
else:
    asyncio.run(measure(AsyncClient()))
print("done", flush=True)
""" if t.target.python else """
import { Client } from 'payledger'
const plain = AbortSignal.timeout.bind(AbortSignal)
AbortSignal.timeout = (ms) => plain(ms === 1500 ? 600000 : ms)
const client = new Client()
while ((await client.ledger.info()).probes < 2);
console.log('done')
""", exit_seconds=20, PAYLEDGER_NODES=await silent_sites(t))


@case(lambda target: target.sync, release=True)
async def fork_waits_for_the_name_look_ups_of_a_measurement(t):
    await t.script(f"""
import os, socket, threading
from payledger import Client, _survey
_survey.FORK_SECONDS = 600
forking, plain = threading.Event(), socket.getaddrinfo
def look_up(*arguments, **options):
    if threading.current_thread() is not threading.main_thread():
        forking.wait()
    return plain(*arguments, **options)
socket.getaddrinfo = look_up
counts = []
os.register_at_fork(before=forking.set,
                    after_in_parent=lambda: counts.append(threading.active_count()))
client = Client()
for _ in range({REPLIES_MIN}):
    client.ledger.info()
assert threading.active_count() > 1, "no measurement runs"
if not os.fork():
    os._exit(0)
assert counts == [1], counts
""")

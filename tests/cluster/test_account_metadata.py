"""Metadata on accounts: its own seq, who may set it, and where it is shown."""
import json

from harness import case
from restricted_users import key_of, logged_in, town, user_params


@case(60)
async def it_is_set_replaced_and_removed_without_moving_changed_seq(run):
    cluster, ann, carol = await town(run, 3)
    opening = {"id": "carol:eur", "currency": "EUR", "metadata": {"customer": 4711}}
    first = await carol.call("account.open", opening)
    assert (first["metadata"], first["metadata_seq"]) == ({"customer": 4711}, first["seq"]), first
    await carol.refused("account.open", {**opening, "metadata": {}}, "already_exists")

    def update(**more):
        return {"id": "carol:eur", **more}
    large = {"note": "x" * 4000}
    second = await carol.call("account.update", update(metadata=large, if_seq=first["seq"]))
    assert (second["changed_seq"], second["metadata_seq"]) == (first["seq"], second["seq"])
    assert (await carol.call("account.update", update(metadata=large, if_seq=1)))["replayed"]
    assert (await carol.call("account.open", opening))["replayed"]
    late = await carol.reply("account.update", update(metadata={}, if_seq=first["seq"]))
    assert late["error"]["data"]["changed_seq"] == second["seq"], late
    frozen = await ann.call("account.update", update(state="frozen", if_seq=first["seq"]))
    assert (frozen["metadata"], frozen["changed_seq"]) == (large, frozen["seq"]), frozen
    listed = await carol.call("account.list", {"prefix": "carol:"})
    assert listed["accounts"][0]["metadata"] == large
    assert "metadata" not in await carol.call("account.get", update(at=second["seq"]))
    gone = await carol.call("account.update", update(metadata={}, if_seq=second["seq"]))
    assert "metadata" not in gone and gone["metadata_seq"] == gone["seq"], gone
    events = (await carol.call("event.list", {"accounts": ["carol:eur"]}))["events"]
    assert [one.get("metadata") for one in events] == [{"customer": 4711}, large, None, {}]

    await ann.call("user.create", user_params("otto", role="operate"))
    otto = await logged_in(run, cluster, "otto")
    for client, params in ((carol, update(metadata=large, state="open")),
                           (carol, update(metadata=large, overdraft="0")), (carol, update()),
                           (carol, update(id="shop", metadata=large)),
                           (carol, update(id="nobody", metadata=large)),
                           (otto, update(metadata=large)),
                           (otto, update(metadata=large, state="frozen"))):
        await client.refused("account.update", params, "not_allowed")
    await carol.refused("account.update", update(metadata={"a": "x" * 5000}), "metadata_too_large")

    def tool(*words):
        return cluster.tool(*words, "--node", f"127.0.0.1:{cluster.nodes[2].client_port}",
                            env={"PAYLEDGER_KEY": key_of("carol")}).stdout
    for number in (1, 2):
        tool("account", "update", "carol:eur", "--metadata", json.dumps({"tier": number}))
        assert json.dumps({"tier": number}) in tool("account", "get", "carol:eur")

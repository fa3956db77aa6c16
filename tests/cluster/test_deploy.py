"""deploy/: the commands, configuration and mounts of its files, run as processes by the steps of
docs/operations/containers.md."""
import base64
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import yaml

from client import payment
from cluster import DATA_STATUS, wait_until
from containers import USER, Engine, execute
from harness import TREE, case
from runbooks import section
from state_transfer import SMALL_LOG

DEPLOY = Path(TREE, "deploy")
NODES = (1, 2, 3)
KEY = re.compile(r"plk1_[\w-]{43}")


async def whole(payledger):
    async def look():
        return "any one node may fail" in payledger("status")
    await wait_until("three healthy nodes", 40, look, 0.3)


def first_payment(payledger):
    payledger("currency", "create", "EUR", "2")
    payledger("account", "open", "bank", "EUR", "--normal", "debit", "--overdraft", "unlimited")
    payledger("account", "open", "shop", "EUR")
    assert "posted: bank to shop" in payledger("pay", "bank", "shop", "19.99 EUR")


def manual_command(link, prefix):
    """The rest of the section's one command that begins with the prefix."""
    rest, = re.findall(rf"^ *{prefix} (.*)$", section(f"containers.md#{link}"), re.M)
    return rest.split()


async def waits_for_node_3(payledger):
    """Status must name the wait without a leader, and give it no end."""
    async def look():
        first = payledger("status", "--timeout", "500", status=1).splitlines()[0]
        assert first.startswith("Payments have stopped. Node 1 must wait until node 3"), first
        return first
    first = await wait_until("the wait", 40, look, 0.3)
    assert "proceed --without 3` on node 1" in first and "by itself" not in first, first


def copy_by_file(volume):
    volume.rename(f"{volume}.old")
    execute(["cp", "-a", f"{volume}.old", volume])


class Compose(Engine):
    services = yaml.safe_load((DEPLOY / "compose.yaml").read_text())["services"]

    def container(self, name, *command):
        service = self.services[name]
        assert service["read_only"]
        mounts = [(DEPLOY / "compose.conf", service["configs"][0]["target"], True)]
        for source, target, *mode in (volume.split(":") for volume in service["volumes"]):
            (self.dir / source).mkdir(exist_ok=True)
            os.chown(self.dir / source, USER, USER)  # a new volume gets the owner from the image
            mounts.append((self.dir / source, target, mode == ["ro"]))
        return {"args": [*service.get("entrypoint", ["payledgerd"]),
                         *(command or service["command"])],
                "env": service.get("environment", {}), "mounts": mounts}

    def order(self, name):
        """The services that `docker compose run NAME` runs. Each must succeed for the next."""
        needs = self.services[name].get("depends_on", {})
        assert all(one["condition"] == "service_completed_successfully" for one in needs.values())
        return list(dict.fromkeys([*(one for need in needs for one in self.order(need)), name]))

    def up(self, *numbers):
        for number in numbers:
            self.start(number, self.container(f"node{number}"))
        self.publish({f"node{number}": self.networks[number][1] for number in numbers})

    def inside(self, number, *args):
        return self.exec(number, self.container(f"node{number}"), *args)


@case(120)
async def compose_pays_and_replaces_a_volume(run):
    with Compose(run) as compose:
        always = [name for name, one in compose.services.items() if "profiles" not in one]
        assert [compose.order(name) for name in always] == [["node1"], ["node2"], ["node3"]]
        assert all(port.startswith("127.0.0.1:")
                   for name in always for port in compose.services[name]["ports"])
        for name in compose.order("init"):
            compose.run(compose.container(name), network=["unshare", "--net"])
        compose.up(*NODES)

        async def closed():
            return compose.inside(1, "payledger", "access", "close")
        await wait_until("the first key", 20, closed)
        key = KEY.search(compose.inside(1, "payledger", "key", "create", "admin"))[0]

        def payledger(*args, node=1):
            return execute([*compose.networks[node][0], run.binary("payledger"), "--node",
                            "127.0.0.1:2346", "--ca", compose.dir / "pki/ca.pem", *args],
                           env={"PAYLEDGER_KEY": key, "PATH": os.environ["PATH"]})
        await whole(payledger)
        first_payment(payledger)
        config = ("--config", "/etc/payledger/cluster.conf", "--node")
        assert "has all up to" in compose.inside(2, "payledgerd", "backup", *config, "2", "--to",
                                                 "/backup")
        compose.inside(2, "mktemp", "--directory")  # as payledgerd missing does

        for number in NODES:
            await compose.stop(number)
        for number in NODES:
            copy_by_file(compose.dir / f"data{number}")
            moved = compose.container(f"node{number}", "moved", *config, str(number))
            assert "is now the data directory" in compose.run(moved)
        compose.up(*NODES)
        await whole(payledger)

        await compose.stop(3)
        shutil.rmtree(compose.dir / "data3")
        compose.run(compose.container("node3"), DATA_STATUS)
        assert "exists" in compose.run(compose.container(compose.order("init")[0]), 1)
        assert not os.listdir(compose.dir / "data3")
        compose.run(compose.container("node3", "join", *config, "3"))
        compose.up(3)
        await whole(payledger)
        await compose.stop(1)
        assert "20.00" in payledger("pay", "bank", "shop", "0.01 EUR", node=3)


@case(120)
async def compose_goes_on_without_a_node_after_a_power_cut(run):
    with Compose(run) as compose:
        for name in compose.order("init"):
            compose.run(compose.container(name), network=["unshare", "--net"])
        compose.up(*NODES)

        def payledger(*args, status=0):
            return execute([*compose.networks[1][0], run.binary("payledger"), "--node",
                            "127.0.0.1:2346", "--ca", compose.dir / "pki/ca.pem", *args], status,
                           env={"HOME": compose.dir, "PATH": os.environ["PATH"]})

        async def closed():
            return payledger("access", "close")
        await wait_until("the first key", 20, closed)
        await whole(payledger)
        first_payment(payledger)

        await compose.kill(*NODES)
        del compose.names["node3"]
        for number in (1, 2):
            compose.start(number, compose.rebooted(compose.container(f"node{number}")))
        compose.publish({f"node{number}": compose.networks[number][1] for number in (1, 2)})
        await waits_for_node_3(payledger)
        command = manual_command("go-on-without-a-compose-node", "docker compose exec node1")
        assert "go on without node 3" in compose.inside(1, *command)
        assert "20.00" in payledger("pay", "bank", "shop", "0.01 EUR")
        compose.up(3)
        await whole(payledger)


def backup_pod(number):
    text = (DEPLOY / "kubernetes/backup.yaml.in").read_text().replace("NUMBER", str(number))
    cron, _check = (one for one in yaml.safe_load_all(text) if one["kind"] == "CronJob")
    return cron["spec"]["jobTemplate"]["spec"]["template"]["spec"]


class Kubernetes(Engine):
    objects = {(one["kind"], one["metadata"]["name"]): one for one in
               yaml.safe_load_all((DEPLOY / "kubernetes/cluster.yaml").read_text())}
    stateful = objects["StatefulSet", "payledger"]["spec"]
    spec = stateful["template"]["spec"]

    def __init__(self, run):
        super().__init__(run)
        printed = execute([DEPLOY / "kubernetes/secret", "--new", self.dir / "pki"],
                          env={"PATH": f"{run.build}:{os.environ['PATH']}"})
        secret = yaml.safe_load(printed)
        assert "ca.key" not in secret["data"]
        config = self.objects["ConfigMap", "payledger"]["data"]["cluster.conf"]
        self.sources = {
            ("secret", secret["metadata"]["name"]):
                {name: base64.b64decode(text).decode() for name, text in secret["data"].items()},
            ("configMap", "payledger"): {"cluster.conf": f"{config}raft {{ {SMALL_LOG} }}\n"}}

    def volume(self, volume, group):
        """As the kubelet prepares it: everything is root's, and open to the pod's fsGroup."""
        claim = volume.get("persistentVolumeClaim")
        path = self.dir / (claim["claimName"] if claim else f"projected{next(self.numbers)}")
        if not path.exists():
            path.mkdir()
            os.chown(path, 0, group)
            path.chmod(0o2775)
            (path / ("lost+found" if claim else "..data")).mkdir(0o700 if claim else 0o755)
        for source in volume.get("projected", {}).get("sources", []):
            (kind, reference), = source.items()
            for name, text in self.sources[kind, reference["name"]].items():
                (path / "..data" / name).write_text(text)
                (path / name).symlink_to(f"..data/{name}")
                (path / name).chmod(volume["projected"]["defaultMode"])
        return path

    def container(self, spec, env):
        one, = spec["containers"]
        assert one["securityContext"]["readOnlyRootFilesystem"]
        assert one["image"] == self.spec["containers"][0]["image"]
        assert set(env) == {variable["name"] for variable in one.get("env", [])}
        paths = {volume["name"]: self.volume(volume, spec["securityContext"]["fsGroup"])
                 for volume in spec["volumes"]}
        args = [re.sub(r"\$\((\w+)\)", lambda name: env[name[1]], arg) for arg in one["args"]]
        return {"args": ["payledgerd", *args], "env": env,
                "mounts": [(paths[mount["name"]], mount["mountPath"], mount.get("readOnly"))
                           for mount in one["volumeMounts"]]}

    def pod(self, number):
        names = [claim["metadata"]["name"] for claim in self.stateful["volumeClaimTemplates"]]
        claims = [{"name": name,
                   "persistentVolumeClaim": {"claimName": f"{name}-payledger-{number}"}}
                  for name in names]
        return self.container({**self.spec, "volumes": [*self.spec["volumes"], *claims]},
                              {"NODE": str(number)})

    def job(self, number, command, options=""):
        assert not self.cluster.nodes[number].alive(), "a second pod mounts a live node's volume"
        text = (DEPLOY / "kubernetes/job.yaml.in").read_text()
        text = text.replace("COMMAND", command).replace("--config", f"{options}--config")
        job = yaml.safe_load(text.replace("NUMBER", str(number)))
        return self.run(self.container(job["spec"]["template"]["spec"], {}))

    def moved(self, number):
        """The manual's Job. No pod exists, so it must not ask for that pod's machine."""
        page = Path(TREE, "docs/operations/containers.md").read_text()
        script = re.search(r'sed "(s/COMMAND/moved/.*)" job', page)[1].replace("$n", str(number))
        job = yaml.safe_load(execute(["sed", script, DEPLOY / "kubernetes/job.yaml.in"]))
        assert "affinity" not in job["spec"]["template"]["spec"]
        return self.run(self.container(job["spec"]["template"]["spec"], {}))

    def backup(self, number):
        one, = backup_pod(number)["containers"]
        assert one["command"] == ["kubectl", "exec", f"payledger-{number}", "--container",
                                  self.spec["containers"][0]["name"], "--"]
        return self.exec(number, self.pod(number), *one["args"])

    def name_pods(self):
        self.publish({f"payledger-{number}.{self.stateful['serviceName']}": address
                      for number, (_, address) in self.networks.items()})

    def probe(self, number, kind):
        get = self.spec["containers"][0][kind]["httpGet"]
        url = f"{get['scheme']}://{self.networks[number][1]}:{get['port']}{get['path']}"
        return subprocess.run([*self.host, "curl", "-fsk", "--noproxy", "*", "-m", "5", url],
                              capture_output=True, check=False).returncode == 0

    async def passes(self, kind, *numbers):
        async def look():
            return all(self.probe(number, kind) for number in numbers)
        await wait_until(f"the {kind} of {numbers}", 40, look, 0.3)


@case(180)
async def kubernetes_pays_moves_and_replaces_a_volume(run):
    with Kubernetes(run) as kube:
        kube.run(kube.pod(1), DATA_STATUS)
        assert os.listdir(kube.dir / "data-payledger-1") == ["lost+found"]
        for number in NODES:
            kube.job(number, "format")
            kube.start(number, kube.pod(number))
        await kube.passes("livenessProbe", *NODES)
        assert not kube.probe(1, "readinessProbe"), "ready although no peer's name resolves"
        kube.name_pods()
        await kube.passes("readinessProbe", *NODES)

        def forwarded(*args, status=0):
            """kubectl port-forward connects from the pod's loopback."""
            return execute([*kube.networks[1][0], run.binary("payledger"), "--node",
                            "127.0.0.1:2346", "--ca", kube.dir / "pki/ca.pem", *args], status,
                           env={"HOME": kube.dir, "PATH": os.environ["PATH"]})
        forwarded("access", "close")
        first_payment(forwarded)
        backups = [re.search(r"has all up to seq (\d+)", kube.backup(number)) for number in NODES]
        kube.exec(1, kube.pod(1), "mktemp", "--directory")  # as payledgerd missing does

        # All volumes are copied, and pod 1 starts before `moved`.
        for number in NODES:
            await kube.stop(number)
            copy_by_file(kube.dir / f"data-payledger-{number}")
        kube.start(1, kube.pod(1))

        async def names_moved():
            return "payledgerd moved" in forwarded("status", "--timeout", "500", status=4)
        await wait_until("status to name the command", 20, names_moved)
        await kube.stop(1)
        for number in NODES:
            assert "is now the data directory" in kube.moved(number)
        for number in NODES:
            kube.start(number, kube.pod(number))
        kube.name_pods()
        await whole(forwarded)

        # Pod 2 gets a new address, and pod 3 the one that pod 2 had.
        former = kube.networks[2]
        for number, network in ((2, None), (3, former)):
            await kube.stop(number)
            kube.start(number, kube.pod(number), network)
            kube.name_pods()
            await kube.passes("readinessProbe", number)

        # The log moves on, so that the replacement needs a state transfer.
        for _ in range(5):
            items = [payment("bank", "shop", 1, metadata={"text": "x" * 3000}) for _ in range(400)]
            (kube.dir / "batch").write_text(json.dumps(
                {"method": "payment.batch", "params": {"mode": "independent", "items": items}}))
            forwarded("call", "--file", kube.dir / "batch")
        await kube.stop(3)
        shutil.rmtree(kube.dir / "data-payledger-3")
        kube.run(kube.pod(3), DATA_STATUS)
        kube.job(3, "join")
        kube.start(3, kube.pod(3))
        kube.name_pods()
        await kube.passes("readinessProbe", 3)
        assert kube.cluster.log_text(3).count("feature levels") > 3, "no in-place restart"
        await whole(forwarded)
        await kube.stop(1)

        kube.publish({"payledger": kube.networks[3][1]})
        key = (kube.dir / ".config/payledger/key").read_text().strip()
        client = {"args": ["payledger", "--node", "payledger:2346", "--ca", "/etc/payledger/ca.pem",
                           "pay", "bank", "shop", "0.01 EUR"], "env": {"PAYLEDGER_KEY": key}}
        assert "40.00" in kube.run({**kube.pod(3), **client})
        assert not any("private key" in kube.cluster.log_text(number) for number in NODES)

        seq = min(int(found[1]) for found in backups)
        for number in (2, 3):
            await kube.stop(number)
        for number in NODES:
            shutil.rmtree(kube.dir / f"data-payledger-{number}")
            kube.job(number, "restore", f'--from, /backup/ledger, --until-seq, "{seq}", ')
            kube.start(number, kube.pod(number))
        kube.name_pods()
        await whole(forwarded)
        assert "20.00" in forwarded("pay", "bank", "shop", "0.01 EUR")


@case(120)
async def kubernetes_needs_an_operator_only_for_a_killed_pod_that_moves(run):
    with Kubernetes(run) as kube:
        for number in NODES:
            kube.job(number, "format")
            kube.start(number, kube.pod(number))
        kube.name_pods()
        await kube.passes("readinessProbe", *NODES)

        def forwarded(*args, status=0):
            return execute([*kube.networks[1][0], run.binary("payledger"), "--node",
                            "127.0.0.1:2346", "--ca", kube.dir / "pki/ca.pem", *args], status,
                           env={"HOME": kube.dir, "PATH": os.environ["PATH"]})
        forwarded("access", "close")
        first_payment(forwarded)

        await kube.kill(*NODES)
        for number in (1, 2):
            kube.start(number, kube.pod(number), kube.networks[number])
        await kube.passes("readinessProbe", 1, 2)
        assert "20.00" in forwarded("pay", "bank", "shop", "0.01 EUR")

        forwarded("cluster", "lead", "1")
        await kube.kill(1)
        kube.start(1, kube.rebooted(kube.pod(1)))
        kube.name_pods()
        await waits_for_node_3(forwarded)
        word, = manual_command("go-on-without-a-pod", r"kubectl logs payledger-1 \| grep")

        async def logged():
            return re.search(f"{word}.*proceed --without 3", kube.cluster.log_text(1))
        await wait_until("the wait in the log", 20, logged)
        # Kubernetes must not restart a waiting pod, and sends it no clients.
        assert all(kube.probe(number, "livenessProbe") and not kube.probe(number, "readinessProbe")
                   for number in (1, 2))
        command = manual_command("go-on-without-a-pod", "kubectl exec payledger-1 --")
        assert "go on without node 3" in kube.exec(1, kube.pod(1), *command)
        await kube.passes("readinessProbe", 1, 2)
        assert "20.01" in forwarded("pay", "bank", "shop", "0.01 EUR")
        kube.start(3, kube.pod(3))
        kube.name_pods()
        await whole(forwarded)


@case()
async def kubernetes_stops_no_second_node_and_shares_no_volume(run):
    assert Kubernetes.stateful["updateStrategy"] == {"type": "OnDelete"}
    budget = Kubernetes.objects["PodDisruptionBudget", "payledger"]["spec"]
    assert budget == {"maxUnavailable": 1, "selector": Kubernetes.stateful["selector"]}
    assert "volumes" not in backup_pod(1)
    page = Path(TREE, "docs/operations/containers.md").read_text()
    assert not re.search(r"kubectl (rollout|delete .*pod/)", page)

    pods = Path(run.cluster().dir)
    (pods / "kubectl").symlink_to(Path(TREE, "tests/cluster/fake_kubectl"))

    def restart(states, *args, status=0):
        """Returns the pods that were evicted, in order."""
        (pods / "evicted").write_text("")
        for number, state in zip(NODES, states):
            (pods / f"payledger-{number}").write_text(state)
        execute([DEPLOY / "kubernetes/restart", *args], status, cwd=pods,
                env={"PATH": f"{pods}:{os.environ['PATH']}", "EVICTION_S": "0", "READY_S": "0"})
        return [int(name[-1]) for name in (pods / "evicted").read_text().split()]
    assert restart(("ready", "ready", "ready")) == [1, 2, 3]
    assert restart(("ready", "ready", "down")) == [3, 1, 2]
    assert restart(("ready", "broken", "ready"), status=1) == [2]
    assert restart(("down", "ready", "ready"), "--no-wait", "3", status=1) == []
    assert restart(("ready", "ready", "ready"), "1", "--force", status=2) == []

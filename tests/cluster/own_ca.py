"""Certificates from an operator's own CA, and what a node says about them."""
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from cluster import wait_until
from exit_statuses import CONFIG_STATUS

DAY_S = 86400
CA = "basicConstraints = critical,CA:TRUE\nkeyUsage = keyCertSign"
NODE = "subjectAltName = URI:urn:payledger:node:{},DNS:localhost,IP:127.0.0.1"


def issue(cluster, name, issuer, days, extensions, start_days=-100):
    """Writes NAME.pem, which ends so many days from now, and returns that date. A key is kept."""
    def openssl(*words):
        subprocess.run(["openssl", *map(str, words)], cwd=folder, capture_output=True, check=True)

    start, end = (time.gmtime(time.time() + one * DAY_S) for one in (start_days, days))
    own, signer = Path(cluster.pki, name), Path(cluster.pki, issuer)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "index").touch()
        Path(folder, "config").write_text(
            "[own]\ndatabase = index\nserial = serial\npolicy = any\nx509_extensions = more\n"
            f"[any]\ncommonName = supplied\n[more]\n{extensions}\n")
        if not Path(f"{own}.key").exists():
            openssl("ecparam", "-name", "prime256v1", "-genkey", "-out", f"{own}.key")
        openssl("req", "-new", "-key", f"{own}.key", "-subj", f"/CN={name}", "-out", "request")
        openssl("ca", "-batch", "-config", "config", "-name", "own", "-in", "request", "-notext",
                *(("-selfsign",) if name == issuer else ("-cert", f"{signer}.pem")),
                "-keyfile", f"{signer}.key", "-md", "sha256", "-create_serial", "-outdir", ".",
                "-startdate", time.strftime("%y%m%d%H%M%SZ", start),
                "-enddate", time.strftime("%y%m%d%H%M%SZ", end), "-out", f"{own}.pem")
    return time.strftime("%Y-%m-%d", end)


def append(cluster, name, text):
    with Path(cluster.pki, name).open("a", encoding="ascii") as file:
        file.write(text)


def tested(cluster, **options):
    return cluster.daemon("test", "--config", cluster.config, "--node", "1", **options)


async def both_reject(cluster, reason):
    done, before = tested(cluster), len(cluster.log_text(1))
    assert done.returncode == CONFIG_STATUS and reason in done.stderr, done
    cluster.signal(1, signal.SIGHUP)

    async def ended():
        text = cluster.log_text(1)[before:]
        return ("reload failed" in text or "reloaded" in text) and text
    text = await wait_until("the reload", 10, ended)
    assert "reload failed" in text and reason in text, text
    assert cluster.http(1, "GET", "/livez")[0] == 200  # this client verifies the certificate

"""cmake --install, the man pages, shell completion, and builds on other systems."""
import os
import pty
import re
import select
import shutil
import subprocess
import tempfile
from pathlib import Path

from cluster import patient
from harness import TREE, Skip, case
from subprocesses import output

# What the user has typed, and the line after a tab.
COMPLETIONS = {
    "account fr": "account freeze",
    "stateme": "statement",
    "--node localhost:1 account op": "--node localhost:1 account open",
    "help user unf": "help user unfreeze",
    "pay bank shop 5 --ref": "pay bank shop 5 --reference",
    "account open pay --ov": "account open pay --overdraft",
    "status --js": "status --json",
    "user create --role op": "user create --role operate",
    "batch sal": "batch salaries.csv",
    "--ca sa": "--ca salaries.csv",
}


def installed(run, folder):
    output("cmake", "--install", run.build, "--prefix", folder)
    return Path(folder, "share")


def completes(shell, setup, folder):
    """Types into the interactive shell, where payledger is a function that prints its arguments."""
    Path(folder, "salaries.csv").touch()
    outer, inner = pty.openpty()
    with subprocess.Popen(["setsid", "--ctty", *shell], stdin=inner, stdout=inner, stderr=inner,
                          cwd=folder, env={"PATH": os.defpath, "HOME": folder}) as process:
        def answer(line):
            os.write(outer, line.encode() + b"\n")
            seen = b""
            while not (found := re.search(rb"<<([^<>%]*)>>.*ready: ", seen, re.DOTALL)):
                assert select.select([outer], [], [], patient(20))[0], seen
                seen += os.read(outer, 4096)
            return found[1].decode()
        try:
            answer(setup + """; PS1='ready: '; payledger() { printf '<<%s>>' "$*"; }; payledger""")
            for typed, line in COMPLETIONS.items():
                assert (found := answer(f"payledger {typed}\t")) == line, (shell, typed, found)
        finally:
            process.kill()
            os.close(outer)
            os.close(inner)


@case()
async def both_shells_complete_commands_options_and_files(run):
    with tempfile.TemporaryDirectory() as folder:
        share = installed(run, folder)
        completes(["bash", "--norc"], f". {share}/bash-completion/completions/payledger", folder)
        zsh = f"fpath+={share}/zsh/site-functions; autoload compinit; compinit -u"
        completes(["zsh", "-f"], zsh, folder)


@case()
async def the_installed_manual_has_its_links_and_examples(run):
    with tempfile.TemporaryDirectory() as folder:
        manual = installed(run, folder) / "doc/payledger"
        assert os.access(manual / "examples/pay.py", os.X_OK)
        *findings, summary = subprocess.run([Path(TREE, "tests/tidy/links"), manual], text=True,
                                            capture_output=True, check=False).stdout.splitlines()
        for_contributors = re.compile(r"[/ ](jepsen/README.md|sdk/README.md|base/limits.h)[:#]")
        assert int(summary.split()[0]) > 100, summary
        assert not [line for line in findings if not for_contributors.search(line)], findings


@case()
async def the_man_pages_are_valid_and_complete(run):
    with tempfile.TemporaryDirectory() as folder:
        share = installed(run, folder)
        for program, page in (("payledger", "man1/payledger.1"),
                              ("payledgerd", "man8/payledgerd.8")):
            # Style is left out for its one finding: that payledger(1) is not installed here.
            assert output("mandoc", "-T", "lint", "-W", "warning", share / "man" / page) == ""
            text = re.sub(".\b", "", output("mandoc", "-T", "ascii", share / "man" / page))
            usage = output(f"{folder}/bin/{program}", "--help")
            names = re.findall(rf"^  {program} (?!help)([a-z]+)", usage, re.MULTILINE)
            assert len(names) > 10, usage
            for name in names:
                assert re.search(rf"^ +{name}\b", text, re.MULTILINE), (page, name)
            assert set(re.findall(r"--[a-z-]+", usage)) - {"--man"} <= set(
                re.findall(r"--[a-z-]+", text)), page


def install_deps(release, *prefix):
    """Runs a copy of the script where /etc/os-release has the given text."""
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        for name in ("install-deps", "missing-deps"):
            shutil.copy(Path(TREE, "scripts", name), folder)
        Path(folder, "release").write_text(release)
        Path(folder, "dpkg-query").symlink_to("/bin/false")  # no package is installed
        return subprocess.run(
            ["unshare", "--mount", "sh", "-ec", 'mount --bind "$0/release" /etc/os-release; "$@"',
             folder, "env", f"PATH={folder}:{os.defpath}", *prefix, f"{folder}/install-deps"],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)


@case()
async def another_system_needs_only_the_libraries(_run):
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode:
        raise Skip("it needs root and namespaces")
    other, nothing = 'ID=other\nPRETTY_NAME="Other Linux"\n', "PKG_CONFIG_LIBDIR=/nonexistent"
    assert (done := install_deps(other)).returncode == 0, done
    done = install_deps(other, nothing)
    assert done.returncode == 1 and "wslay" not in done.stderr, done
    assert all(word in done.stderr for word in ("raft >= 0.22.1", "lmdb", "from-source")), done
    for release in ("ID=debian\nVERSION_CODENAME=bookworm\n", "ID=ubuntu\nID_LIKE=debian\n",
                    'ID=linuxmint\nID_LIKE="ubuntu debian"\n'):
        done = install_deps(release, nothing, "setpriv", "--reuid=65534")
        assert done.returncode == 1 and "run sudo" in done.stderr, done


@case(120)
async def only_the_tested_libraft_is_accepted_by_default(_run):
    real = Path(output("pkg-config", "--variable=pcfiledir", "raft"), "raft.pc").read_text()
    with tempfile.TemporaryDirectory() as folder:
        for version, untested, refusal in (("0.22.2", "", "PAYLEDGER_UNTESTED_RAFT"),
                                           ("0.18.1", "1", "#build-libraft"),
                                           ("0.22.2", "1", None)):
            Path(folder, "raft.pc").write_text(re.sub("Version:.*", f"Version: {version}", real))
            done = subprocess.run(
                ["cmake", "-G", "Ninja", "-S", TREE, "-B", folder], capture_output=True, text=True,
                env=dict(os.environ, PKG_CONFIG_PATH=folder, PAYLEDGER_UNTESTED_RAFT=untested),
                check=False)
            assert done.returncode == bool(refusal) and (refusal or "") in done.stderr, done

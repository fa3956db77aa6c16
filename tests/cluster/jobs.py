"""Topics at the same time: each in a process of its own, with ports of its own. Most tests wait
more than they work. A topic's report is printed when it ends."""
import re
import subprocess
import sys
import threading

# They load the machine, or starve nodes: neighbours would disturb them, and be disturbed.
ALONE = {"overload", "bench", "starved", "kill_all", "kill_leader"}
SUMMARY = re.compile(r"^(\d+) passed, (\d+) failed, (\d+) skipped$", re.MULTILINE)


class Jobs:
    def __init__(self, options):
        self.command = [sys.executable, sys.argv[0], "--build", options.build,
                        "--nodes", str(options.nodes)] + (["--long"] if options.long else [])
        self.command += ["--under", options.under] if options.under else []
        self.lock = threading.Lock()
        self.queue = []
        self.running = {}
        self.counts = [0, 0, 0]  # passed, failed, skipped
        self.failed = []

    def take(self, job):
        """Starts the next topic; None where there is none."""
        with self.lock:
            if not self.queue:
                return None, []
            names = self.queue.pop(0)
            # Linux shares the CPUs between sessions first. In a common session, one topic's load
            # would starve another's backup or rebuild, which run at the lowest priority.
            self.running[job] = subprocess.Popen(
                ["setpriv", "--pdeathsig", "TERM", *self.command, *names], text=True,
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True)
            return self.running[job], names

    def work(self, job):
        while True:
            process, names = self.take(job)
            if process is None:
                return
            self.add(process.communicate()[0], names)

    def add(self, text, names):
        """A topic whose process ended without a summary has failed as a whole."""
        summary = SUMMARY.search(text)
        with self.lock:
            print(text[:summary.start()] if summary else text, end="", flush=True)
            if summary is None:
                self.counts[1] += len(names)
                self.failed += names
                return
            self.counts = [one + int(more) for one, more in zip(self.counts, summary.groups())]
            for line in re.findall(r"^failed: (.*)$", text, re.MULTILINE):
                self.failed += line.split()

    def run(self, topics, jobs):
        self.queue = topics
        threads = [threading.Thread(target=self.work, args=(job,)) for job in range(jobs)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def stop(self):
        """Ends what still runs, which closes its clusters."""
        with self.lock:
            self.queue.clear()
            for process in self.running.values():
                process.terminate()


def run_jobs(chosen, options):
    """Runs the tests with options.jobs topics at the same time; those of ALONE come last, one by
    one. Returns the exit status."""
    topics = {}
    seconds = {case.name: case.cost["seconds"] for case in chosen}
    for case in chosen:
        topics.setdefault(case.topic, []).append(case.name)
    # The longest first, so that none is left over at the end.
    together = sorted((names for topic, names in topics.items() if topic not in ALONE),
                      key=lambda names: sum(seconds[name] for name in names), reverse=True)
    jobs = Jobs(options)
    try:
        jobs.run(together, options.jobs)
        jobs.run([names for topic, names in topics.items() if topic in ALONE], 1)
    finally:
        jobs.stop()
    passed, failed, skipped = jobs.counts
    print(f"{passed} passed, {failed} failed, {skipped} skipped")
    if jobs.failed:
        print("failed: " + " ".join(jobs.failed))
    return 1 if jobs.failed else 0

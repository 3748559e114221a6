"""Finds the test projects, builds them, and lists their tests."""
import fnmatch
import glob
import hashlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
NATIVE = ROOT / "out" / "buoy"
BALANCER = "Buoy.Balancer.Tests"
LAB = "Buoy.Integration.Tests"
TRAITS = ("realtime", "compare", "reference", "sweeps", "soak")
LIST_SECONDS = 300
# As in the launcher.
COMPILERS = {"DOTNET_gcConcurrent": "0", "DOTNET_GCDynamicAdaptationMode": "0", "DOTNET_TieredPGO": "0"}

# The longest start first, so that the short ones fill the gaps at the end.
LONGEST = [BALANCER, "Buoy.Simulation", LAB, "Buoy.Cluster.Tests", "Buoy.Features.Tests", "Buoy.Network.Tests",
           "Buoy.Splice.Tests", "Buoy.Replication.Tests", "Buoy.Repository.Tests", "Buoy.Agents.Tests",
           "Buoy.Shell.Tests"]


class Failure(Exception):
    """No test can run."""


@dataclass(frozen=True)
class Case:
    """What xunit can run by itself: a test, a row of a theory, or a theory whose rows it cannot list."""
    id: str
    name: str
    tier: str = "default"


@dataclass(frozen=True)
class Project:
    name: str
    command: tuple

    @property
    def directory(self):
        return ROOT / "tests/projects" / self.name

    def mentions(self, *words):
        return any(word in Path(file).read_text() for file in files(self.directory) if file.endswith(".cs")
                   for word in words)

    def needs_native(self):
        return self.mentions("BUOY_PROGRAM")

    def invocation(self, arguments, directory):
        """The command line. Arguments go through a file: there are thousands, and it selects xunit's own runner."""
        file = Path(directory, "arguments")
        file.write_text("\n".join(["-preEnumerateTheories", "-noColor", "-noAutoReporters", *arguments]) + "\n")
        return [*self.command, "@@", str(file)]


RUNNER = Project("runner", (sys.executable, "-B", str(Path(__file__).with_name("selftest.py"))))


def set_environment():
    os.environ["BUOY_PROGRAM"] = str(NATIVE)
    # A test program finds the runtime by this, wherever the SDK was installed.
    if shutil.which("dotnet"):
        os.environ.setdefault("DOTNET_ROOT", str(Path(shutil.which("dotnet")).resolve().parent))
    # Compilers and tests live for a minute: much of it would go into mapping the code that the JIT writes twice.
    os.environ["DOTNET_EnableWriteXorExecute"] = "0"


def files(top):
    for directory, below, names in os.walk(top):
        below[:] = sorted(set(below) - {"bin", "obj", "out", ".git", "__pycache__"})
        yield from (os.path.join(directory, name) for name in sorted(names))


def find(parts):
    found = [Project(file.stem, (str(file.parent / "bin/Release/net11.0" / file.stem),))
             for file in sorted(ROOT.glob("tests/projects/*/*.csproj"))]
    found.sort(key=lambda project: (LONGEST + [project.name]).index(project.name))
    return [project for project in found + [RUNNER]
            if not parts or any(part.lower() in project.name.lower() for part in parts)]


def build_native(beside_tests=False):
    """On a terminal the launcher shows a clock. That would run into the tests' lines, so it then gets a pipe."""
    with subprocess.Popen([ROOT / "buoy", "build", "--if-older"], text=True, errors="replace",
                          stderr=subprocess.PIPE if beside_tests else None) as launcher:
        sys.stderr.writelines(launcher.stderr or ())
    if launcher.returncode != 0:
        raise Failure("out/buoy could not be built")


def build_lab_tools():
    """For the long tiers: as a native program, a load generator takes less CPU from what it measures."""
    if subprocess.run([ROOT / "buoy", "build", "--lab"]).returncode != 0:
        raise Failure("out/lab/buoy-lab could not be built")
    os.environ["BUOY_LAB"] = str(ROOT / "out" / "lab" / "buoy-lab")


def fingerprint():
    digest = hashlib.sha256()
    for file in files(ROOT):
        status = os.lstat(file)
        digest.update(os.fsencode(f"{file} {status.st_mtime_ns} {status.st_size}\n"))
    return digest.hexdigest()


def build(chosen, everything):
    """Calls MSBuild only when a file has changed: it takes many seconds to find that nothing has."""
    now = fingerprint()
    stamps = {project: Path(project.command[0] + ".sources") for project in chosen if project != RUNNER}
    old = [project for project, stamp in stamps.items() if not stamp.exists() or stamp.read_text() != now]
    if not old:
        return
    print("building the tests", file=sys.stderr)
    for target in [ROOT / "Buoy.slnx"] if everything else [project.directory for project in old]:
        # To a file: the compiler's server stays, and would keep a pipe open.
        with tempfile.TemporaryFile("w+", errors="replace") as log:
            if subprocess.run(["dotnet", "build", target, "-c", "Release", "--tl:off", "-v", "q", "-clp:ErrorsOnly"],
                              env=os.environ | COMPILERS, stdin=subprocess.DEVNULL,
                              stdout=log, stderr=log).returncode != 0:
                log.seek(0)
                raise Failure(log.read())
    for project in old:
        if not stamps[project].parent.exists():
            raise Failure(f"{project.name} was not built: is it in Buoy.slnx?")
        stamps[project].write_text(now)


def case_of(listed):
    tiers = set(listed.get("Traits", {}).get("Long", []))
    if len(tiers) > 1 or not tiers <= set(TRAITS):
        raise Failure(f"{listed['DisplayName']} is marked {sorted(tiers)}; expected one of {', '.join(TRAITS)}")
    return Case(listed["ID"], listed["DisplayName"], *tiers)


def cases_of(project):
    with tempfile.TemporaryDirectory(prefix="buoy-test-") as directory:
        try:
            done = subprocess.run(project.invocation(["-list", "full/json"], directory), stdin=subprocess.DEVNULL,
                                  capture_output=True, text=True, errors="replace", timeout=LIST_SECONDS)
        except subprocess.TimeoutExpired:
            raise Failure(f"{project.name} did not list its tests within {LIST_SECONDS} s") from None
    lines = [line for line in done.stdout.split("\n") if line.startswith('[{"')]
    if done.returncode != 0 or not lines:
        raise Failure(f"{project.name} lists no tests (status {done.returncode})\n{done.stdout}{done.stderr}")
    return [case_of(listed) for listed in json.loads(lines[-1])]


def list_cases(chosen, part):
    """For each project its cases of all tiers whose name contains the part."""
    pattern = "*" + "*".join(map(glob.escape, (part or "").lower().split("*"))) + "*"
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return {project: [case for case in cases if fnmatch.fnmatchcase(case.name.lower(), pattern)]
                for project, cases in zip(chosen, pool.map(cases_of, chosen))}

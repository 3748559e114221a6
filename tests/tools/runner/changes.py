"""Which test projects depend on the files that differ from a commit."""
import os
import shutil
import subprocess
from pathlib import Path
from xml.etree import ElementTree

import projects
from projects import ROOT, RUNNER

# These directories belong to no project. The projects whose sources name them read them.
GROUPS = ("tests/balancer", "tests/cluster", "tests/released")
# Its rules are about every file.
REPOSITORY = "Buoy.Repository.Tests"


def _git(*arguments):
    # Git would otherwise answer for a repository above this directory.
    if not (ROOT / ".git").exists() or not shutil.which("git"):
        raise projects.Failure("--changed and --since need git and a clone. Name the projects, or run all tests")
    done = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True)
    if done.returncode != 0:
        raise projects.Failure(f"git {' '.join(arguments)}: {done.stderr.strip()}")
    return done.stdout


def files_since(commit):
    """Committed, edited, deleted and new files since HEAD has left that commit's history."""
    changed = _git("diff", "--name-only", "--no-renames", "-z", "--merge-base", commit, "--")
    new = _git("ls-files", "--others", "--exclude-standard", "-z")
    return sorted(filter(None, (changed + new).split("\0")))


def _built_from(project_file):
    """The directories of a project and of all that it references, and the files that they take from elsewhere."""
    found = {project_file.parent}
    for item in ElementTree.parse(project_file).iterfind("ItemGroup/*[@Include]"):
        path = Path(os.path.normpath(project_file.parent / item.attrib["Include"].split("*")[0]))
        if item.tag == "ProjectReference":
            found |= _built_from(path)
        elif item.attrib["Include"].startswith(".."):
            found.add(path)
    return found


def _inputs(project):
    if project == RUNNER:
        return {ROOT / "tests/cluster"}
    found = _built_from(project.directory / f"{project.name}.csproj")
    # A source names a directory as a path, or as the arguments of Path.Combine.
    found |= {ROOT / group for group in GROUPS if project.mentions(group, group.replace("/", '", "'))}
    # Not all that the program references: a few scripts of the balancer start the daemon or a tool, and for them every
    # source would select the longest project.
    if project.needs_native():
        found.add(ROOT / "src/Buoy")
    return found


def _names(directories, page):
    return any(page.name.encode() in Path(file).read_bytes()
               for directory in directories if directory.is_relative_to(ROOT / "tests")
               for file in projects.files(directory) if not file.endswith(".md"))


def _users(file, inputs):
    path = ROOT / file
    if path.suffix == ".md":
        return {project for project, read in inputs.items()
                if _names(read, path) or path.is_relative_to(project.directory)}
    users = {project for project, read in inputs.items() if any(map(path.is_relative_to, read))}
    is_shared = not users or not file.startswith(("src/", "tests/projects/", *GROUPS))
    # Nothing says who uses the build's settings, the tools or an example, so all may.
    return set(inputs) if is_shared else users


def affected(candidates, files):
    """Those of the projects that a change of these files can break, in their order."""
    inputs = {project: _inputs(project) for project in projects.find([])}
    users = {project for file in files for project in _users(file, inputs)}
    return [project for project in candidates if project in users or (files and project.name == REPOSITORY)]

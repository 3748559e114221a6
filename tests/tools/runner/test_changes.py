"""What ./buoy test --changed selects."""
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import changes
import projects


def selected(*files):
    found = changes.affected(projects.find([]), files)
    return {project.name.removeprefix("Buoy.").removesuffix(".Tests") for project in found}


class ChangeTests(unittest.TestCase):
    def test_a_source_selects_all_that_reference_its_project(self):
        self.assertEqual({"Features", "Cluster", "Simulation", "Integration", "Repository"},
                         selected("src/Buoy.Features/Sites/Deleted.cs"))
        self.assertLess({"Scheduler", "Shell", "Cluster", "Features"}, selected("src/Buoy.Cib/Any.cs"))
        self.assertNotIn("Balancer", selected("src/Buoy.Cib/Any.cs"))

    def test_a_file_that_another_project_compiles_selects_that_too(self):
        self.assertIn("Balancer", selected("src/Buoy.Cluster/Witness/WitnessMessages.cs"))

    def test_the_program_selects_all_that_start_it(self):
        self.assertIn("Balancer", selected("src/Buoy/Program.cs"))

    def test_a_test_selects_its_project(self):
        self.assertEqual({"Cib", "Repository"}, selected("tests/projects/Buoy.Cib.Tests/NewTests.cs"))
        self.assertIn("Balancer", selected("tests/balancer/vtc/new.vtc"))
        self.assertIn("Integration", selected("tests/released/73a14406/state/cib/cib-0.raw"))
        self.assertIn("runner", selected("tests/cluster/lab/faults.py"))

    def test_a_page_selects_the_tests_that_name_it(self):
        self.assertEqual({"Repository"}, selected("docs/a-new-page.md"))
        self.assertIn("Balancer", selected("docs/recipes.md"))

    def test_a_shared_file_selects_all(self):
        for file in ("Directory.Build.props", "tests/projects/Common/SharedData.cs", "src/Buoy.LeanLinq/LeanLinq.cs",
                     "examples/seed/haproxy.cfg", "tests/tools/deployed.sh"):
            self.assertEqual(len(projects.find([])), len(selected(file)), file)

    def test_no_change_selects_nothing(self):
        self.assertEqual(set(), selected())

    def test_files_are_committed_edited_moved_or_new(self):
        with tempfile.TemporaryDirectory() as root, mock.patch.object(changes, "ROOT", Path(root)):
            subprocess.run("""git init -q; commit() { git add -A; git -c user.name=a -c user.email=a commit -qm a; }
                              for f in same edited moved; do echo $f >$f; done; commit; git tag base
                              echo >committed; commit; echo >>edited; git mv moved there; echo >'new ä'""",
                           shell=True, cwd=root, check=True)
            self.assertEqual(["edited", "moved", "new ä", "there"], changes.files_since("HEAD"))
            self.assertIn("committed", changes.files_since("base"))
            self.assertRaisesRegex(projects.Failure, "nowhere", changes.files_since, "nowhere")

    def test_a_copy_is_refused_even_inside_another_repository(self):
        with tempfile.TemporaryDirectory() as root, mock.patch.object(changes, "ROOT", Path(root, "copy")):
            subprocess.run("git init -q; mkdir copy", shell=True, cwd=root, check=True)
            self.assertRaisesRegex(projects.Failure, "need git and a clone", changes.files_since, "HEAD")

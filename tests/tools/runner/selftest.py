"""Runs the unittest tests here as a test program, with xunit's arguments and messages."""
import json
import os
import sys
import time
import unittest
from pathlib import Path


def _tests(suite):
    for item in suite:
        yield from _tests(item) if isinstance(item, unittest.TestSuite) else [item]


def _run(test, report):
    def send(kind, **more):
        print(json.dumps({"$type": kind, "TestUniqueID": test.id(), "TestCaseUniqueID": test.id(), **more}),
              file=report, flush=True)

    send("test-starting", TestDisplayName=f"runner.{test.id()}")
    start, result = time.monotonic(), unittest.TestResult()
    test.run(result)
    if problems := [text for _, text in result.errors + result.failures]:
        send("test-failed", ExceptionTypes=["unittest"] * len(problems), Messages=problems, StackTraces=[])
    elif result.skipped:
        send("test-skipped", Reason=result.skipped[0][1])
    else:
        send("test-passed", ExecutionTime=time.monotonic() - start)
    send("test-case-finished")


def main():
    arguments = Path(sys.argv[2]).read_text().splitlines()
    tests = list(_tests(unittest.TestLoader().discover(str(Path(__file__).resolve().parent))))
    if "-list" in arguments:
        print(json.dumps([{"ID": test.id(), "DisplayName": f"runner.{test.id()}"} for test in tests]))
        return
    with open(os.environ["BUOY_REPORT"], "a") as report:
        for test in tests:
            if test.id() in arguments:
                _run(test, report)


if __name__ == "__main__":
    main()

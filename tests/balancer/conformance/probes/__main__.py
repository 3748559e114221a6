"""Runs one probe, TOPIC.NAME, in the namespaces that table.py has made for it."""

import importlib
import os
import sys
import threading
import traceback


def fail_unless_disconnected(failure):
    if not issubclass(failure.exc_type, OSError):
        traceback.print_exception(failure.exc_value)
        os._exit(1)


topic, name = sys.argv[1].split(".")
module = importlib.import_module(f"probes.{topic}")
threading.excepthook = fail_unless_disconnected
getattr(module, name)()
os._exit(0)

"""A balancer's resource gets another name, and serves what it has served."""
import contextlib
import threading

from lab.pair import HEAD, get, until


def site(version, denied="/admin"):
    return HEAD + f"""frontend f
  bind :8080
  http-request deny if {{ path {denied} }}
  http-request return status 200 content-type text/plain lf-string "{version} %[str(k),map(/mnt/etc/v.map)]"
"""


def rename(pair):
    pair.active.shell("crm -w resource stop haproxy && crm configure rename haproxy lb && crm -w resource start lb")

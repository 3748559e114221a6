"""Compares Buoy with HAProxy on any haproxy.cfg, with traffic that is made from the file itself."""

"""Probes try what HAProxy's manual says of a keyword. They have no expected results: HAProxy's run gives those."""

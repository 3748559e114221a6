"""The table of endings: who ends a connection, how and when, and what follows from that."""

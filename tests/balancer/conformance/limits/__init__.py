"""Fills each kind of limit on connections to its brim."""

"""Booted machines on which scenarios type the manual's commands."""

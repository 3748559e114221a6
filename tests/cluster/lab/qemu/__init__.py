"""Machines that boot Debian's kernels under qemu."""

"""Runs a command whose socket(AF_INET6) fails, as on a kernel that was booted with ipv6.disable=1."""
import ctypes
import errno
import os
import socket
import struct
import sys

LOAD, IF_EQUAL, RETURN = 0x20, 0x15, 0x06
CALL, FIRST_ARGUMENT, FAIL, ALLOW = 0, 16, 0x50000, 0x7fff0000
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
SOCKET = {"x86_64": 41, "aarch64": 198}[os.uname().machine]
RULES = [(LOAD, 0, 0, CALL), (IF_EQUAL, 0, 3, SOCKET), (LOAD, 0, 0, FIRST_ARGUMENT), (IF_EQUAL, 0, 1, socket.AF_INET6),
         (RETURN, 0, 0, FAIL | errno.EAFNOSUPPORT), (RETURN, 0, 0, ALLOW)]

code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in RULES))
program = struct.pack("HP", len(RULES), ctypes.addressof(code))
prctl = ctypes.CDLL(None).prctl
if prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) or prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program, 0, 0):
    sys.exit("the kernel refuses the seccomp filter")
os.execvp(sys.argv[1], sys.argv[1:])

"""noting_agent.py [FRAME-SIZE | alone]: denies all, and notes each message in "seen". It waits while "hold" exists.

With "alone" it serves one connection at a time.
"""
import os
import socketserver
import sys
import time

from agent import ACK, Agent, Server, set_variable

OPTION = "".join(sys.argv[1:])


class Noting(Agent):
    frame_size = int(OPTION) if OPTION.isdigit() else Agent.frame_size

    def judge(self, ids, message, arguments):
        with open("seen", "ab") as seen:
            seen.write(b"%b(%b)\n" % (message, b"".join(value or b"" for value in arguments.values())))
        while os.path.exists("hold"):
            time.sleep(0.01)
        self.send(ACK, ids, set_variable(b"verdict", b"deny"))


(socketserver.TCPServer if OPTION == "alone" else Server)(("127.0.0.1", 9001), Noting).serve_forever()

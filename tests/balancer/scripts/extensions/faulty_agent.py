"""faulty_agent.py PORT [CAPABILITIES]: reports each message's arguments in a variable. "do" makes it misbehave."""
import sys

from agent import ACK, Agent, Arguments, Server, set_variable, text


class Faulty(Agent):
    capabilities, frame_size = "".join(sys.argv[2:]).encode(), 4000

    def judge(self, ids: bytes, message: bytes, arguments: Arguments) -> None:
        actions, do = set_variable(message, repr(list(arguments.values())).encode()), arguments.get(b"do")
        if do == b"bye":
            self.send(102, b"\0\0", text(b"status-code") + b"\3\x0d" + text(b"message") + b"\x08" + text(b"full"))
        if do in (b"bye", b"close"):
            raise ConnectionAbortedError
        self.send(ACK, b"\xef\xef" if do == b"stranger" else ids, actions + b"\1\3" * (do == b"junk"))


Server(("127.0.0.1", int(sys.argv[1])), Faulty).serve_forever()

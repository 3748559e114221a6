"""Gives each difference a kind. Kinds in brackets are harmless, and all others need a reader."""

import re
from typing import NamedTuple

from .config import Config, Record, ServerLine

BY_TURNS = "roundrobin|leastconn|random|static-rr"
DNS_EVENT = "changed its|IP changed|resolves again|administratively READY|DNS|SRV record|No IP for"

# Each step hides one more field of a log line.
LOG_FIELDS = [
    ("plus sign of logasap", r"(?<=[/ ])\+", ""),
    ("byte count", r"(?<=\d) \+?\d+ (?=\S+ \S+ \S{4} retries)|(?<=T) \+?\d+ (?=\S\S retries)", " "),
    ("retries", r"retries=\S+", ""),
    ("timers", r"(T|-1)/", ""),
    ("termination state", r' [-A-Za-z]{2,4}  ?(?=[{"]|$)', ""),
]


class Difference(NamedTuple):
    subject: str
    part: str
    haproxy: list[str]
    buoy: list[str]


def lacks_target(arrival: Record) -> bool:
    return "  HTTP/" in arrival.get("line", "")


def places_of(server: ServerLine) -> set[str]:
    return {f"{address}:{port}" for address, port in server.places}


def log_kind(theirs: list[str], ours: list[str]) -> str:
    if len(ours) > len(theirs):
        return "log: a further line"
    for name, pattern, blank in LOG_FIELDS:
        theirs, ours = ([re.sub(pattern, blank, line) for line in lines] for lines in (theirs, ours))
        if theirs == ours:
            return f"(log: {name})"
    return "log"


def failed_alike(d: Difference) -> bool:
    theirs, ours = ([re.sub(r"/[^\s<]+(?= T/)", "", line) for line in lines] for lines in (d.haproxy, d.buoy))
    return all(" SC" in line for line in theirs + ours) and log_kind(theirs, ours).startswith("(")


class Subject:
    """A request, a row of the statistics or an event, with all that differs about it."""

    def __init__(self, config: Config, haproxy: Record, buoy: Record, differences: list[Difference]) -> None:
        name, self.config, self.parts = differences[0].subject, config, {d.part: d for d in differences}
        self.request = haproxy["requests"].get(name) or buoy["requests"].get(name) or {}
        self.theirs, self.ours = (record["arrivals"].get(name, []) for record in (haproxy, buoy))
        self.records = haproxy, buoy
        self.statuses = [record["answers"].get(name, {}).get("status") for record in (haproxy, buoy)]

    def kinds(self) -> dict[str, Difference]:
        kinds = {self.kind_of(d): d for d in self.parts.values()}
        causes = [kind for kind in ("client status", "client end", "server at") if kind in kinds]
        return {causes[0]: kinds[causes[0]]} if causes else kinds

    def is_tied_by_use_server(self) -> bool:
        """The request was made for such a rule, and HAProxy has sent it to that rule's server."""
        name, reached = self.request.get("tied to", ""), {arrival["at"] for arrival in self.theirs}
        servers = [s for backend in self.config.backends.values() for s in backend.servers if s.name == name]
        return "%[" in name or any(reached & places_of(server) for server in servers)

    def is_tied_by_source(self) -> bool:
        """A client returns to a backend that sticks on its address, and only with Buoy it changes its server."""
        request = self.request
        if not request.get("why", "").startswith("returns"):
            return False
        for backend in self.config.backends.values():
            places = {place for server in backend.servers for place in places_of(server)}
            theirs, ours = (
                places & {
                    arrival["at"]
                    for number, other in record["requests"].items()
                    if other.get("src") == request["src"] and other["phase"] == request["phase"]
                    for arrival in record["arrivals"].get(number, [])
                }
                for record in self.records
            )
            sticks = any(re.match(r"src\b", words[2]) for words in backend.all("stick") if words[2:])
            if sticks and len(theirs) == 1 < len(ours):
                return True
        return False

    def is_another_turn(self) -> bool:
        """Nothing ties the request to a server, and each balancer has chosen an active one of the same backend."""
        request, places = self.request, {arrival["at"] for arrival in self.theirs + self.ours}
        has_cookie = request.get("why") == "cookie" and not re.search("=(none|stale)", request["+Cookie"])
        sticks = has_cookie and request["phase"] in ("up", "back")
        if sticks or "server at" not in self.parts or len(self.theirs) != len(self.ours):
            return False
        if self.is_tied_by_use_server() or self.is_tied_by_source():
            return False
        return any(
            places <= {place for s in backend.servers if "backup" not in s.words for place in places_of(s)}
            for backend in self.config.backends.values()
            if re.match(BY_TURNS, backend.value("balance", default="roundrobin"))
        )

    def logs_another_turn(self, d: Difference) -> bool:
        """Likewise for a connection without bytes, which no server can recognise: only the log has its server."""
        if d.part != "log" or not self.request.get("empty"):
            return False
        theirs, ours = d.haproxy, d.buoy
        for name, backend in self.config.backends.items():
            if re.match(BY_TURNS, backend.value("balance", default="roundrobin")):
                for server in (s for s in backend.servers if "backup" not in s.words):
                    theirs, ours = ([line.replace(f" {name}/{server.name} ", f" {name} ") for line in lines]
                                    for lines in (theirs, ours))
        return theirs == ours

    def is_junk_that_both_refuse(self) -> bool:
        is_junk = "raw" in self.request or self.request.get("why") == "no TLS"
        return is_junk and not self.theirs and not self.ours

    def closes_after_local_response(self) -> bool:
        connection = self.parts.get("client header connection")
        return bool(connection and connection[2:] == ([], ["close"]) and "body" in self.request and not self.ours)

    def kind_of(self, d: Difference) -> str:
        request, part = self.request, d.part
        if len(self.ours) > max(1, len(self.theirs)):
            return "a request runs more often"
        if request.get("phase") in ("unnoticed", "down") and self.ours and not self.theirs:
            return "(only Buoy finds another server)"
        if part == "log" and len(d.buoy) < len(d.haproxy):
            return "log: a line is lost"
        if self.statuses[1] == "500" and self.theirs and lacks_target(self.theirs[0]):
            return "(500 where HAProxy sends a request without a target)"
        server_fails = request.get("how") in ("silence", "garbage", "cut")
        if server_fails and not self.statuses[0] and self.statuses[1] == "502":
            return "(502 where HAProxy closes without a response)"
        if part == "log" and request.get("phase") in ("unnoticed", "down") and failed_alike(d):
            return "(log: which dead server was tried last)"
        if self.is_junk_that_both_refuse() and (part == "client body" or (part == "log" and not d.haproxy)):
            return "(response or further log line for bytes that both refuse)"
        is_dropped = "h2" in request and not any(self.statuses) and not self.theirs and not self.ours
        if is_dropped and part.startswith("client"):
            return "(a dropped HTTP/2 request ends its connection, not only its stream)"
        if part == "client line" and self.statuses[0] == self.statuses[1]:
            return "(reason phrase)"
        if part == "client header transfer-encoding" and request.get("version") == "1.0" and not d.buoy:
            return "(no chunks for an HTTP/1.0 client)"
        if part == "event" and re.search(DNS_EVENT, d.subject):
            return "(wording of DNS events)"
        if part == "client header age" and d.haproxy and d.buoy:
            return "(age of a cached response)"
        if part == "log" and self.statuses == ["401", "401"] and "<STATS>" in str(d.haproxy):
            return "(log: status of a refused statistics page)"
        shows_server = part in ("server at", "log", "client header set-cookie")
        if (shows_server and self.is_another_turn()) or self.logs_another_turn(d):
            return "(another server's turn)"
        reached_http2 = self.ours and self.ours[0].get("line") == "HTTP/2"
        if re.fullmatch("server header (:authority|:scheme|host)", part) and reached_http2:
            return "(:authority and :scheme for an HTTP/2 server)"
        if part in ("log", "client header connection") and self.closes_after_local_response():
            return "(close after a local response to an upload)"
        if re.match("stat (stot|[de]re|econ|hrsp|check_code)", part):
            return f"(counter {part[5:]})"
        return log_kind(d.haproxy, d.buoy) if part == "log" else part

"""Replaces a file's addresses and secrets before anything runs it. Host names stay: only the sandbox resolves them."""

import ipaddress
import re

from .config import WORD

IPV4 = re.compile(r"(?<![\w.])(\d{1,3}(?:\.\d{1,3}){3})(?![\w.])(/\d+(?![\d.]))?")
GLOBAL_IPV6_PREFIX = re.compile(r"(?<![\w:.])[23][0-9a-f]([0-9a-f]{2})(?=:[0-9a-f]{0,4}:)", re.IGNORECASE)

# The SHA-256 crypt of "twin".
HASH = "$5$twin$Tp6UqMOgEIf3fQKweWyebAu7Q0g7n.NVKOtUhGXROL3"
SECRET_NAME = r"[\w-]*(?:pass|secret|token|api[-_]?key)[\w-]*"
VALUE = r"""(?:"[^"\n]*"|'[^'\n]*'|(?:\\.|\S)+)"""
SECRETS = [
    (rf"(\bstats +auth +){VALUE}", "twin:twin"),
    (rf"(\b(?:insecure-password|dynamic-cookie-key) +){VALUE}", "twin"),
    (rf"(\bcluster-secret +){VALUE}", "twin-twin-twin-twin"),
    (rf"(\buser .* password +){VALUE}", HASH),
    (rf"(\b(?:setenv|presetenv|set-header|add-header|hdr) +{SECRET_NAME} +)(?!%){VALUE}", "twin"),
    (rf"(\({SECRET_NAME}\) +(?:-i +|-m +str +)*)(?![-}}]){VALUE}", "twin"),
    (r"(\b(?:Basic|Bearer)\\? )(?!realm)[\w+/.=-]{8,}", "dHdpbjp0d2lu"),
    (r"(\bsend .*\bAUTH\\? )(?:\\ |[^\\\s\"'])+", "twin"),
    (r"(://[^\s:/@]+:)[^\s/@]+(?=@)", "twin"),
]


def reserved_ipv4(match: re.Match[str]) -> str:
    """Moves an address into 240.0.0.0/4, which is routed nowhere. It stays in the networks that it was in."""
    try:
        first, *rest = ipaddress.IPv4Address(match[1]).packed
    except ValueError:
        return match[0]
    is_wildcard_loopback_or_mask = first in (0, 127, 255)
    return (
        match[0] if is_wildcard_loopback_or_mask else ".".join(map(str, [240 + first % 15, *rest])) + (match[2] or "")
    )


def replace_addresses(text: str) -> str:
    return GLOBAL_IPV6_PREFIX.sub(r"fd\1", IPV4.sub(reserved_ipv4, text))


def replace_secrets(text: str) -> str:
    """It knows secrets by their keywords and names. Comments go too, and the lines keep their numbers."""
    text = "\n".join(" ".join(w for w in WORD.findall(line) if w[0] != "#") for line in text.split("\n"))
    for pattern, stand_in in SECRETS:
        text = re.sub(pattern, r"\g<1>" + stand_in, text, flags=re.IGNORECASE)
    return text

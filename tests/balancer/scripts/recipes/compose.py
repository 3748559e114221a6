"""compose.py [TITLE...]: prints the web tutorial's haproxy.cfg with these recipes, added as docs/recipes.md says."""
import re
import sys
from pathlib import Path

DOCS = Path(__file__).resolve().parents[4] / "docs"
# The page has the reader replace the site's lines that begin with these words.
REPLACED = "http-check", "balance"


def sections(page: str, title: str) -> dict[str, list[str]]:
    text, = re.findall(rf"(?ms)^## {re.escape(title)}\n(.*?)(?=^## |\Z)", (DOCS / page).read_text())
    found = re.findall(r"(?m)^    (global|defaults|(?:frontend|backend|listen) \S+)\n((?:      .*\n)+)", text)
    return {name: [line.strip() for line in lines.splitlines()] for name, lines in found}


def place(section: str, lines: list[str], keyword: str) -> int:
    keywords = [line.split()[0] for line in lines]
    if section.startswith("backend"):
        return keywords.index("server")
    if keyword == "use_backend":
        return keywords.index("default_backend")
    return keywords.count("bind")


def add(site: dict[str, list[str]], section: str, new: list[str]) -> None:
    if section not in site:
        site[section] = new
        return
    replaced = {line.split()[0] for line in new} & {*REPLACED}
    lines = site[section] = [line for line in site[section] if line.split()[0] not in replaced]
    for is_route in False, True:
        if group := [line for line in new if line.startswith("use_backend") == is_route]:
            at = place(section, lines, group[0].split()[0])
            lines[at:at] = group


def main() -> None:
    site = sections("web-site.md", "Add the site")
    for title in sys.argv[1:]:
        for section, lines in sections("recipes.md", title).items():
            add(site, section, lines)
    for section, lines in site.items():
        print(section, *lines, sep="\n  ")


main()

#!/usr/bin/python3
"""Prints CHANGELOG.md in the format of debian/changelog. It fails on a line that it would have to leave out."""

import re
import sys
import textwrap
from datetime import UTC, datetime
from email.utils import format_datetime
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
TITLE = re.compile(r"(\d+\.\d+\.\d+) \((\d{4}-\d\d-\d\d \d\d:\d\d:\d\d) UTC\)")
# lintian warns of longer lines.
WIDTH = 80


def item(markdown: str, bullet: str) -> str:
    words = re.sub(r"\[([^]]+)]\([^)]+\)", r"\1", markdown).replace("`", "").split()
    return textwrap.fill(
        " ".join(words), WIDTH, initial_indent=bullet, subsequent_indent=" " * len(bullet), break_on_hyphens=False)


def changes(markdown: str) -> str:
    """Converts a release's list. A heading becomes an item, and the items below it are nested in it."""
    items, bullet = [], "  * "
    # An indented line continues the item before it.
    for line in markdown.replace("\n  ", " ").splitlines():
        if line.startswith("### "):
            items.append(item(line.removeprefix("### ") + ":", "  * "))
            bullet = "    - "
        elif line.startswith("- "):
            items.append(item(line.removeprefix("- "), bullet))
        elif line:
            sys.exit(f"CHANGELOG.md: expected '### HEADING' or '- CHANGE', but found: {line}")
    return "\n".join(items)


def entry(section: str, maintainer: str) -> str:
    title, _, body = section.partition("\n")
    match = TITLE.fullmatch(title)
    if not match:
        sys.exit(f"CHANGELOG.md: expected a title such as '## 1.2.3 (2027-01-31 12:00:00 UTC)', but found: {title}")
    date = format_datetime(datetime.fromisoformat(match[2]).replace(tzinfo=UTC))
    return f"rfmd ({match[1]}) unstable; urgency=medium\n\n{changes(body)}\n\n -- {maintainer}  {date}"


def main() -> None:
    (maintainer,) = re.findall(r"(?m)^Maintainer: (.*)", (ROOT / "debian/control").read_text(encoding="utf-8"))
    _introduction, *sections = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8").split("\n## ")
    print("\n\n".join(entry(section, maintainer) for section in sections))


if __name__ == "__main__":
    main()

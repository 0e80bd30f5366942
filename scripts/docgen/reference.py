"""Generates the regions between comment markers in the pages of docs/reference.

A region lies between the lines `<!--generated:NAME-->` and `<!--end-->`. All other text is written in the page.
"""

import argparse
import re
import sys
from collections.abc import Callable

from subjects import commands, configuration, events, formats, log_codes, metrics, presets
from subjects.common import ROOT, Regions, SourceError, read, require_same

REGION = re.compile(r"^<!--generated:(\S+)-->\n.*?^<!--end-->$", re.M | re.S)


def fill(page: str, regions: Regions) -> str:
    require_same(regions, REGION.findall(page), "the page's markers")

    def region(match: re.Match[str]) -> str:
        text = "\n".join(regions[match[1]]).strip()
        return f"<!--generated:{match[1]}-->\n\n{text}\n\n<!--end-->"

    return REGION.sub(region, page)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a page is stale")
    parser.add_argument("binary", metavar="BINARY", help="rfmd, built from this tree")
    arguments = parser.parse_args()
    subjects: dict[str, Callable[[], Regions]] = {
        "commands": lambda: commands.regions(arguments.binary),
        "configuration": configuration.regions,
        "events": events.regions,
        "formats": formats.regions,
        "log-codes": log_codes.regions,
        "metrics": metrics.regions,
        "presets": presets.regions,
    }
    problems = []
    for name, regions in subjects.items():
        path = f"docs/reference/{name}.md"
        try:
            old = read(path)
            new = fill(old, regions())
        except (SourceError, OSError) as error:
            problems.append(f"{path} cannot be generated: {error}")
            continue
        if new != old and arguments.check:
            problems.append(f"{path} is stale: run `make reference`")
        elif new != old:
            (ROOT / path).write_text(new, encoding="utf-8")
    for problem in problems:
        print(problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())

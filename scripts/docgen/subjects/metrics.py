"""The metrics. Names and help texts come from their declarations, and sections and labels from metrics.toml."""

import re
import tomllib

from .common import Regions, SourceError, item, read, require_same, swift

DATA = "scripts/docgen/subjects/metrics.toml"
NAME = r'"((?:rfmd|process)_\w+)"'
HELP = r',\s*(?:\.(?:counter|gauge),\s*)?"([A-Z0-9][^"]*)"'


def declarations() -> dict[str, str]:
    """Returns the help text of each metric."""
    source = swift("Sources/Services", "Sources/Operations")
    helps = dict(re.findall(NAME + HELP, source))
    # A loop declares a metric that has several names.
    for names, text in re.findall(r"for name in \[(.*)\] \{\s*metrics\.add\(\s*name" + HELP, source):
        helps |= dict.fromkeys(re.findall(NAME, names), text)
    if missing := set(re.findall(NAME, source)) - set(helps):
        raise SourceError(f"no help text follows {', '.join(sorted(missing))}")
    return helps


def name(series: str) -> str:
    return series.partition("{")[0]


def regions() -> Regions:
    helps, sections = declarations(), tomllib.loads(read(DATA))
    require_same(helps, (name(series) for section in sections.values() for series in section), DATA)
    return {
        region: [item(f"`{series}`: {helps[name(series)]} {note}") for series, note in section.items()]
        for region, section in sections.items()
    }

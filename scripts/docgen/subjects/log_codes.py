"""The log codes. Codes, sections and priorities come from the source, and explanations from log_codes.toml."""

import re
import tomllib

from .common import Node, Regions, SourceError, item, read, require_same, swift

DATA = "scripts/docgen/subjects/log_codes.toml"
CASE = re.compile(r'^\s+case (\w+)(?: = "(\w+)")?', re.M)
LEVEL = "(error|warning|notice|info|debug)"


def priorities(declarations: str) -> dict[str, str]:
    """Returns the priority at which each code is logged, under journalctl's name."""
    source = swift("Sources/Services", "Sources/Operations", "Sources/Support/Telemetry")
    calls = re.findall(rf"logger\.{LEVEL}\(\s*\.(\w+),", source)
    # If a conditional expression chooses the level, its first branch is the more urgent one.
    calls += re.findall(rf"logger\.log\([^,.]*\.{LEVEL}[^,]*,\s*\.(\w+),", source)
    members = set(re.findall(r"\.(\w+)", source))
    found = {}
    for case, spelling in CASE.findall(declarations):
        code = spelling or case
        # Only the warnings about topics and the configuration pass their code in a variable.
        levels = {level for level, logged in calls if logged == case} or {"warning"}
        if case not in members:
            raise SourceError(f"{code} is never logged")
        if len(levels) > 1:
            raise SourceError(f"{code} is logged at several levels")
        found[code] = levels.pop().replace("error", "err")
    return found


def entry(code: str, priority: str, texts: Node) -> str:
    for key in ("meaning", "remedy") if priority in ("err", "warning") else ("meaning",):
        if not texts.get(key):
            raise SourceError(f"{code} needs a {key} in {DATA}")
    return item(f"`{code}` ({priority}): {texts['meaning']} {texts.get('remedy', '')}")


def regions() -> Regions:
    declarations = read("Sources/Support/Telemetry/LogCode.swift")
    logged, texts = priorities(declarations), tomllib.loads(read(DATA))
    require_same(logged, texts, DATA)
    lines = []
    for section in declarations.split("// MARK: ")[1:]:
        heading = section.splitlines()[0].partition(" (")[0]
        codes = sorted(spelling or case for case, spelling in CASE.findall(section))
        lines += [f"## {heading}", "", *(entry(code, logged[code], texts[code]) for code in codes), ""]
    return {"codes": lines}

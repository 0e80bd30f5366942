"""The built-in input formats, by their role. The first line of each file describes it."""

import re

from .common import ROOT, Regions, find, item, read


def regions() -> Regions:
    roles: Regions = {}
    for path in sorted((ROOT / "Sources/Config/Settings/Formats").glob("*.yaml"), key=lambda path: path.stem):
        text = read(path)
        summary = find(r"\A# (.+)", text, f"{path.name} must begin with a comment that describes it")
        # Patterns such as orders/* and a closing piece of YAML become code, and paths of pages become links.
        summary = re.sub(r"[\w./]+\*|\w+: \{.*\}$", r"`\g<0>`", summary)
        summary = re.sub(r"docs/(\S+\.md)", r"[details](../\1)", summary)
        if zone := re.search(r"^zone: (\S+)", text, re.M):
            summary += f" Times without a zone are in {zone[1]}."
        role = find(r"^source: .*\brole: (\w+)", text, f"{path.name} has no role")
        roles.setdefault(role, []).append(item(f"`{path.stem}`: {summary}"))
    return roles

"""The rules of the built-in presets.

Python's standard library cannot read YAML. This module reads the layout that the presets use, and fails on any other.
"""

import re

from .common import ROOT, Regions, SourceError, find, item, read

PAIR = re.compile(r"(\w+):[ ]*(>-(?:\n[^:\n]+$)+|\{.*?\}|.*?(?=, \w+:| \}$|$))", re.M)
KINDS = {"ladders": "Ladder", "warnings": "Warning", "tags": "Tag"}


def entry(kind: str, text: str, is_rung: bool) -> str:
    """Returns the list item of a ladder, a rung, a warning or a tag."""
    keys = {key: " ".join(value.removeprefix(">-").split()) for key, value in PAIR.findall(text)}
    if "name" not in keys or PAIR.sub("", text).strip("{}, \n"):
        raise SourceError(f"cannot read this entry of a preset: {text}")
    name, rule, label = keys.pop("name"), keys.pop("when", ""), keys.pop("label", "")
    notes = re.findall(r"zh: (\w+)", label)
    notes += [key if value == "true" else f"{key} {value}" for key, value in keys.items() if value and key != "rank"]
    title = f"`{name}` ({', '.join(notes)})" if notes else f"`{name}`"
    # A long rule is split into its alternatives, so that it can wrap.
    code = f"`{rule}`" if len(rule) < 120 else f"`{rule}`".replace(" || ", "` `|| ")
    if is_rung:
        return item(f"{title}: {code if rule else 'everyone else'}", 1)
    return item(f"{kind} {title}: {code if rule else ''}")


def regions() -> Regions:
    presets = {}
    for path in (ROOT / "Sources/Config/Settings/Presets").glob("*.yaml"):
        text = read(path)
        lines = [find(r"\A# (.+)", text, f"{path.name} must begin with a comment that describes it"), ""]
        for key, body in re.findall(r"^(\w+):(.*(?:\n+ .*)*)", re.sub(r"(?m)^ *#.*\n", "", text), re.M):
            if key not in KINDS:
                lines.append(item(f"It declares `{key}:{body}`."))
                continue
            for part in filter(str.strip, re.split(r"\n(?= +- )", body)):
                indent, _, pairs = part.partition("- ")
                lines.append(entry(KINDS[key], pairs, is_rung=len(indent) > 2))
        presets[path.stem] = lines
    return presets

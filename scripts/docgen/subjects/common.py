"""Reads the source tree, and formats Markdown."""

import re
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
WIDTH = 160

# The lines of each region, by its name.
Regions = dict[str, list[str]]
# An object from a JSON or TOML file.
Node = dict[str, Any]


class SourceError(Exception):
    """Something is not described, or its description contradicts the code."""


def read(path: str | Path) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


@cache
def swift(*folders: str) -> str:
    """Returns the Swift code in these folders, with concatenated string literals joined."""
    paths = sorted(path for folder in folders for path in (ROOT / folder).rglob("*.swift"))
    return re.sub(r'"\s*\+\s*"', "", "".join(map(read, paths)))


def find(pattern: str, text: str, problem: str) -> str:
    """Returns the pattern's first group, or fails with `problem`."""
    match = re.search(pattern, text, re.M)
    if not match:
        raise SourceError(problem)
    return match[1]


def require_same(actual: Iterable[str], listed: Iterable[str], place: str) -> None:
    wanted, found = set(actual), set(listed)
    problems = [f"add {name} to {place}" for name in sorted(wanted - found)]
    problems += [f"remove {name} from {place}" for name in sorted(found - wanted)]
    if problems:
        raise SourceError("; ".join(problems))


def code_list(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def variants(node: Node, resolve: Callable[[str], Node], stop_at: str) -> Iterator[Node]:
    """Yields a JSON Schema node, its definition, alternatives and items. The reference `stop_at` is not followed."""
    yield node
    if "$ref" in node and node["$ref"] != stop_at:
        yield from variants(resolve(node["$ref"]), resolve, stop_at)
    for alternative in node.get("oneOf", []) + node.get("anyOf", []):
        yield from variants(alternative, resolve, stop_at)
    if "items" in node:
        yield from variants(node["items"], resolve, stop_at)


def describe(name: str, forms: list[Node]) -> str:
    """Returns the first description in these JSON Schema nodes, and their choices unless it names them all."""
    text: str = next((node["description"] for node in forms if "description" in node), "")
    if not text:
        raise SourceError(f"{name} has no description in its schema")
    choices = [choice for node in forms for choice in node.get("enum", node.get("examples", []))]
    if all(f"`{choice}`" in text for choice in choices):
        return text
    return f"{text} Values: {code_list(choices)}."


def item(text: str, depth: int = 0) -> str:
    """Returns a list item. Its lines break only before a word, and never within code or a link."""
    indent = "    " * depth
    lines = [indent + "-"]
    for word in re.findall(r"(?:`[^`]*`|\[[^]]*\]|\S)+", text):
        if len(lines[-1]) + len(word) >= WIDTH and re.match(r"[A-Za-z`\[(]", word):
            lines.append(f"{indent}    {word}")
        else:
            lines[-1] += f" {word}"
    return "\n".join(lines)

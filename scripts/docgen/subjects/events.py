"""The fields of the output events, from their JSON Schemas. EventSchemaTests validates real events against those."""

import json
from collections import Counter

from .common import ROOT, Node, Regions, code_list, describe, item, read, variants

SCHEMAS = {path.stem: json.loads(read(path)) for path in sorted((ROOT / "docs/schemas").glob("*.json"))}
PREFIX = "urn:rfmd:schema:"
# Comparisons have a region of their own.
COMPARISON = PREFIX + "common.v1#/$defs/condition"
# A field that this many schemas describe alike is listed once, as a common field.
COMMON_FROM = 3


def resolve(reference: str) -> Node:
    name, *steps = reference.removeprefix(PREFIX).replace("#", "").split("/")
    node: Node = SCHEMAS[name]
    for step in steps:
        node = node[step]
    return node


def fields(node: Node, depth: int = 0) -> dict[str, str]:
    """Returns the list item of each field, including the fields within it."""
    found = {}
    for form in variants(node, resolve, stop_at=COMPARISON):
        for name, field in form.get("properties", {}).items():
            nested = [] if name == "data" else list(fields(field, depth + 1).values())
            text = describe(name, list(variants(field, resolve, stop_at=COMPARISON)))
            found[name] = "\n".join([item(f"`{name}`: {text}", depth), *nested])
    return found


def link(name: str) -> str:
    return f"[`{name}`](../schemas/{name}.json)"


def regions() -> Regions:
    # A schema with a top-level reference only narrows another one down to a single event type.
    bodies = {
        name: fields(schema["properties"].get("data", schema))
        for name, schema in SCHEMAS.items()
        if "properties" in schema and "$ref" not in schema
    }
    counts = Counter(text for body in bodies.values() for text in body.values())
    common = [text for text, count in counts.items() if count >= COMMON_FROM]
    # A profile has the scores at its top level.
    listed = common + list(fields(resolve(PREFIX + "common.v1#/$defs/scores")).values())
    lines = []
    for name in sorted(bodies, key=lambda name: not name.startswith("rfm.")):
        lines += [f"## {link(name)}", "", describe(name, [SCHEMAS[name]])]
        if types := [link(other) for other, schema in SCHEMAS.items() if schema.get("$ref") == PREFIX + name]:
            lines.append(f"Types: {', '.join(types)}.")
        lines += ["", *(text for text in bodies[name].values() if text not in listed)]
        if shared := [field for field, text in bodies[name].items() if text in listed]:
            lines.append(item(f"Common fields: {code_list(shared)}."))
        lines.append("")
    return {
        "envelope": list(fields(SCHEMAS["rfm.ladder.changed.v1"]).values()),
        "common": common,
        "comparison": list(fields(resolve(COMPARISON)).values()),
        "events": lines,
    }

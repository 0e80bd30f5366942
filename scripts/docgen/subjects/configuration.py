"""The keys in the configuration's JSON Schema. ConfigurationSchemaTests compares that schema with the loader."""

import json
import re

from .common import Node, Regions, code_list, describe, item, read, require_same, variants

SCHEMA = json.loads(read("Config/rfmd.schema.json"))
# The top-level keys of each region.
SECTIONS = {
    "shop": "data time money",
    "inputs": "inputs",
    "webhooks": "receive",
    "pulls": "pull",
    "people": "identity erasure visitors",
    "rules": "preset ladders warnings activity",
    "portraits": "attributes dimensions actions tags",
    "scores": "scores fit",
    "campaigns": "playbooks contact campaigns",
    "cockpit": "cockpit",
    "outputs": "outputs emit_from",
    "destinations": "deliver destinations",
    "operation": "http heartbeat log snapshots backup limits workers partitions",
    "kafka": "kafka instance services schema_registry",
}
# The page only names the keys within these, because it explains them elsewhere or links to the mapping language.
SUMMARISED = {"inputs.kind", "inputs.fields", "inputs.events", "scores.frequency", "scores.monetary"}
# The choices of these keys have pages of their own.
CHOICE_PAGES = {"inputs.format": "[Formats](formats.md)", "preset": "[Presets](presets.md)"}
# A secret counts as a single value.
SECRET = "#/$defs/secret"


def resolve(reference: str) -> Node:
    node: Node = SCHEMA["$defs"][reference.removeprefix("#/$defs/")]
    return node


def entries(path: list[str], node: Node, required: bool = False) -> list[str]:
    """Returns the list items of a key and of the keys within it."""
    name, forms = ".".join(path), list(variants(node, resolve, stop_at=SECRET))
    children = [
        (key, child, key in form.get("required", []))
        for form in forms
        for key, child in form.get("properties", {}).items()
    ]
    text = f"{describe(name, [node])} See {CHOICE_PAGES[name]}." if name in CHOICE_PAGES else describe(name, forms)
    notes = ["required"] if required else []
    if "items" in node:
        notes.append("list")
    if any(form.get("$ref") == SECRET for form in forms):
        notes.append("secret")
    if "minimum" in node and "maximum" in node:
        notes.append(f"{node['minimum']}–{node['maximum']}")
    if default := re.search(r" The default is (`[^`]+`)\.", text):
        notes.append(f"default {default[1]}")
        text = text.replace(default[0], "")
    if name in SUMMARISED:
        text += f" Keys: {code_list(key for key, _, _ in children)}."
        children = []
    # Outside a list, a key has its full name, as in messages.
    label = path[-1] if "items" in SCHEMA["properties"][path[0]] or len(path) > 2 else name
    suffix = f" ({', '.join(notes)})" if notes else ""
    nested = ["\n".join(entries([*path, key], child, needed)) for key, child, needed in children]
    # Alternatives, such as the kinds of pull, repeat the keys that they share.
    return [item(f"`{label}`{suffix}: {text}", len(path) - 1), *dict.fromkeys(nested)]


def regions() -> Regions:
    keys = SCHEMA["properties"]
    require_same(keys, " ".join(SECTIONS.values()).split(), "SECTIONS in scripts/docgen/subjects/configuration.py")
    return {
        region: [line for key in names.split() for line in entries([key], keys[key])]
        for region, names in SECTIONS.items()
    }

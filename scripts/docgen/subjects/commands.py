"""The commands and their options. They come from `rfmd man`, which has the texts of `rfmd help` without wrapping."""

import re
import subprocess
from collections import Counter

from .common import Regions, SourceError, find, item

# The options that all of these commands have are listed once, as the file options.
FILE_READERS = ("serve", "explore", "import", "campaigns", "report")
# An option that this many commands have with the same text is listed once, as a common option.
COMMON_FROM = 5


def markdown(text: str) -> str:
    """Marks the quotations and options in a help text as code."""
    return re.sub(r"(?<!\w)'([^']+)'(?!\w)|(--[a-z][a-z-]*)", lambda match: f"`{match[1] or match[2]}`", text)


def options(section: str) -> list[tuple[str, str]]:
    """Returns the spelling and the help of each option. The page's introduction covers --config."""
    found = []
    for paragraph in section.split(".TP\n.B ")[1:]:
        spelling, *lines = paragraph.splitlines()
        if lines[0] == ".":
            raise SourceError(f"{spelling} has no help")
        if not spelling.startswith("--config,"):
            found.append((spelling, markdown(" ".join(lines))))
    return found


def items(listed: list[tuple[str, str]]) -> list[str]:
    return [item(f"`{spelling}`: {text}") for spelling, text in listed]


def regions(binary: str) -> Regions:
    roff = subprocess.run([binary, "man"], check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout
    manual = roff.replace("\\-", "-").replace("\\&", "").replace("\\e", "\\")
    groups = {
        heading.capitalize(): dict(section.split("\n", 1) for section in body.split(".SS ")[1:])
        for heading, body in re.findall(r"^\.SH COMMANDS: (.*?)\n(.*?)(?=^\.SH)", manual, re.M | re.S)
    }
    accepted = {name: options(section) for group in groups.values() for name, section in group.items()}
    files = [option for option in accepted["import"] if all(option in accepted[name] for name in FILE_READERS)]
    counts = Counter(option for listed in accepted.values() for option in listed if option not in files)
    common = [option for option, count in counts.items() if count >= COMMON_FROM]

    lines = []
    for heading, group in groups.items():
        lines += [f"## {heading}", ""]
        for name, section in group.items():
            synopsis = find(rf"^\.B rfmd {name}\n((?:.*\n)??)\.br", manual, f"{name} has no synopsis")
            operands = re.sub(r"\[(OPTIONS|-(?:\[.*?\]|[^]])*)\]", "", synopsis).split()
            lines += [f"### `{' '.join(['rfmd', name, *operands])}`", ""]
            lines.append(markdown(find(r"\A(\w.*)", section, f"{name} has no summary")))
            shared = [f"`{option[0].split()[0]}`" for option in accepted[name] if option in common]
            if name in FILE_READERS:
                shared.append("the [file options](#file-options)")
            if shared:
                lines.append(f"It accepts {', '.join(shared[:-2] + [' and '.join(shared[-2:])])}.")
            own = items([option for option in accepted[name] if option not in files + common])
            lines += ["", *own, ""] if own else [""]
    return {"commands": lines, "common": items(common), "files": items(files)}

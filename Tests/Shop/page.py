"""Extracts the steps and the list of webhooks from docs/development/shops/shopify.md."""

import re

# The language and the text of a code block.
Block = tuple[str, str]


def sections(text: str, heading: str) -> dict[str, list[Block]]:
    parts = (part.split("\n", 1) for part in re.split(rf"\n{heading} [\d. ]*", text)[1:])
    return {title: re.findall(r"```(\w+)\n(.*?)```", body, re.DOTALL) for title, body in parts}


def substituted(blocks: list[Block], commands: list[Block]) -> list[Block]:
    """Kafka's commands take the place of a step's own, and of the block that names the data folder."""
    replaced = [block for block in blocks if block[0] == "sh" or block[1].startswith("data:")]
    index = blocks.index(replaced[0])
    return blocks[:index] + commands + [block for block in blocks[index:] if block not in replaced]


class Page:
    def __init__(self, text: str, replacements: dict[str, str], with_kafka: bool) -> None:
        text = re.sub("|".join(map(re.escape, replacements)), lambda match: replacements[match[0]], text)
        self.webhooks = set(re.findall(r"`(\w+/\w+)`(?=.* \| )", text))
        text, variants = text.split("\n## With Kafka\n")
        self.steps = sections(text, "##")
        if with_kafka:
            for step, commands in sections(variants, "###").items():
                self.steps[step] = substituted(self.steps[step], commands)
        self.unread = set(self.steps)

    def blocks(self, step: str) -> list[Block]:
        """Returns the code blocks under a heading."""
        self.unread.discard(step)
        return self.steps[step]

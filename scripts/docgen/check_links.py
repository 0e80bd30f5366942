"""check_links.py [FOLDER]: checks the links and anchors of the rendered manual, by default in .build/manual.

It also reports files from other hosts, pages that nothing links to, and Markdown that only GitHub renders."""

import html.parser
import pathlib
import re
import sys
import urllib.parse

SITE = pathlib.Path(__file__).resolve().parents[2] / ".build/manual"
# A fence, a table's rule or a list item within running text lacks a blank line before it, or four spaces.
UNRENDERED = re.compile(r"```|\| ?:?---|\n *(?:-|1\.) ")


class Page(html.parser.HTMLParser):
    def __init__(self, path: pathlib.Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: set[str] = set()
        self.problems: list[str] = []
        self.is_in_code = False
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.is_in_code = tag == "code"
        for name, value in attrs:
            if name == "id" and value:
                self.anchors.add(value)
            elif name == "style":
                self.problems.append(f"<{tag}> has a style attribute, which the cockpit's policy forbids")
            elif name in ("href", "src") and value:
                if not re.match(r"\w+:|//", value):
                    self.links.add(value)
                elif tag != "a":
                    self.problems.append(f"{value} is loaded from another host")

    def handle_endtag(self, tag: str) -> None:
        self.is_in_code = False

    def handle_data(self, data: str) -> None:
        if not self.is_in_code and (found := UNRENDERED.search(data)):
            self.problems.append(f"this Markdown is not rendered: {data[found.start():][:60]!r}")


def problems(site: pathlib.Path) -> list[str]:
    site = site.resolve()
    pages = {path: Page(path) for path in sorted(site.rglob("*.html"))}
    if not pages:
        return [f"{site} has no pages: run 'make manual'"]
    found = [(path, "it is a symbolic link") for path in site.rglob("*") if path.is_symlink()]
    linked = set()
    for path, page in pages.items():
        found += [(path, problem) for problem in page.problems]
        for link in sorted(page.links):
            file, _, anchor = urllib.parse.unquote(link).partition("#")
            target = (path.parent / file).resolve() if file else path
            if not (target.is_relative_to(site) and target.is_file()):
                found.append((path, f"{link} leads to no file"))
            elif anchor and target in pages and anchor not in pages[target].anchors:
                found.append((path, f"{link} leads to no heading"))
            if target != path:
                linked.add(target)
    found += [(path, "no page links to it") for path in pages if path not in linked]
    return [f"{path.relative_to(site)}: {problem}" for path, problem in found]


if __name__ == "__main__":
    sys.exit("\n".join(problems(pathlib.Path(sys.argv[1]) if sys.argv[1:] else SITE)) or 0)

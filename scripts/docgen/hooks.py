"""MkDocs calls these hooks. They make anchors and tables agree with GitHub's, and write the index for the search."""

import html
import json
import logging
import pathlib
import re
from collections.abc import Iterator
from typing import Any

HEADING = re.compile(r'<h\d id="([^"]*)">(.*?)</h\d>', re.DOTALL)
CELL = re.compile(r"<td.*?</td>")

# A warning in this log fails the build.
log = logging.getLogger("mkdocs.rfmd")


def github_anchor(heading: str, separator: str) -> str:
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", separator)


def plain_text(markup: str) -> str:
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", markup)).split())


def sections(page: Any) -> Iterator[dict[str, str]]:
    """Returns an entry of the search index for each heading."""
    parts = HEADING.split(page.content)[1:]
    for anchor, heading, body in zip(parts[0::3], parts[1::3], parts[2::3], strict=True):
        yield {
            "url": f"{page.url}#{anchor}", "page": plain_text(parts[1]),
            "heading": plain_text(heading), "text": plain_text(body),
        }


def on_config(config: Any) -> None:
    config.mdx_configs["toc"] = {"slugify": github_anchor}
    # MkDocs adds a template for a sitemap, which needs a public address.
    config.theme.static_templates.clear()
    del config.theme.dirs[1:]


def on_nav(nav: Any, files: Any, **_: Any) -> None:
    listed = {page.file.src_uri for page in nav.pages}
    for file in files.documentation_pages():
        if file.src_uri not in listed and not file.src_uri.startswith("development/"):
            log.warning("add %s to the navigation in mkdocs.yml", file.src_uri)


def on_page_content(markup: str, **_: Any) -> str:
    """GitHub needs a backslash before a bar in a table, even within code, where Python-Markdown would show it."""
    return CELL.sub(lambda cell: cell[0].replace("\\|", "|"), markup)


def on_env(_: Any, config: Any, files: Any) -> None:
    """Runs once all pages are converted. The index is a script, because a page on disk may not fetch JSON."""
    index = [section for file in files.documentation_pages() for section in sections(file.page)]
    site = pathlib.Path(config.site_dir)
    site.mkdir(parents=True, exist_ok=True)
    script = f"window.manualSections = {json.dumps(index, ensure_ascii=False, indent=0)};\n"
    (site / "search-index.js").write_text(script, encoding="utf-8")

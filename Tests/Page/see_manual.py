"""Checks the page's links to the manual."""

import re

import server
from see_risks import alter
from visit import Place, Visit, expect

CITED = re.compile(r"docs/[\w/-]+\.md")


def own_manual_in_the_menu(place: Place) -> None:
    """The link is relative, so that it works under a sub-path."""
    for language, width, target in ("en-US", 1280, "manual/"), ("zh-CN", 390, "manual/zh/"):
        with Visit(place, language, width=width) as visit:
            visit.open("customers")
            if width < 720:
                visit.menu(".tabs summary")
            visit.page.wait_for_selector(f"nav a[href='{target}']:visible")
            visit.picture(f"manual-menu-{language}")
            visit.quiet()


def own_manual_in_remedies(place: Place) -> None:
    """Every path is a link, whether the catalog or the server names it."""
    for language in "en-US", "zh-CN":
        for state, view in ("empty", "customers"), ("ill", "operations"):
            with Visit(place, language, state=state) as visit:
                alter(visit, "operations", lambda answer: answer.update(problem="see docs/zh/README.md#a-b."))
                visit.open(view, "main a.manual")
                cited, links = CITED.findall(visit.page.text_content("main")), visit.page.locator("main a.manual")
                expect(len(cited) == links.count(), f"of {cited}, only {links.all_text_contents()} are links")
                target = "zh/index.html#a-b" if state == "ill" else "orders/webhooks.html"
                visit.page.wait_for_selector(f"main a[href='manual/{target}']")
                visit.quiet()


def own_manual_is_not_linked_from_a_users_text(place: Place) -> None:
    path = "docs/start/shop.md"
    with Visit(place) as visit:
        alter(visit, "customers", lambda answer: answer["rows"][0].update(customer_id=path))
        visit.open("customers", "main tbody")
        expect(path in visit.text() and not visit.page.locator("a.manual").count(), "a customer's id links to a page")


def own_manual_has_the_cited_pages(place: Place) -> None:
    cited = {path for catalog in server.PAGE.glob("*.json") for path in CITED.findall(catalog.read_text())}
    missing = [path for path in cited if not (server.PAGE.parents[1] / path).is_file()]
    expect(cited and not missing, f"the manual lacks {missing}")

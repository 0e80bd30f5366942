"""Looks at what all views have in common: keys, settings, states, the way in, freshness, words."""

import functools
import json
import re
import urllib.parse

import server
from visit import Place, Visit, expect


def see_the_keys(place: Place) -> None:
    """Without a mouse: search, a row, the views, and to the content at once."""
    with Visit(place) as visit:
        visit.open("follow-up")
        visit.page.keyboard.press("Tab")
        visit.page.keyboard.press("Enter")
        expect(visit.page.evaluate("document.activeElement.id") == "main", "the first Tab does not lead to the content")
        visit.page.keyboard.press("/")
        visit.page.keyboard.type(place.somebody)
        visit.page.keyboard.press("Enter")
        visit.page.wait_for_selector(".facts")
        expect(visit.page.title() == f"{place.somebody} · rfmd", "a whole id does not open its customer")
        visit.page.keyboard.press("Escape")
        visit.page.keyboard.press("4")
        visit.page.wait_for_selector("tbody")
        visit.page.locator("tbody .person").first.focus()
        visit.page.keyboard.press("Enter")
        visit.page.wait_for_selector(".facts")
        visit.quiet()


def see_the_settings_stay(place: Place) -> None:
    """Language and light are remembered."""
    with Visit(place) as visit:
        visit.open("follow-up")
        visit.page.get_by_text("中文").first.click()
        visit.page.get_by_label("切换明暗").first.click()
        visit.page.reload()
        visit.page.wait_for_selector("main h1")
        expect(
            visit.page.evaluate("document.documentElement.lang + document.documentElement.dataset.theme")
            == "zh-CNdark",
            "they are forgotten",
        )
        expect("跟进" in str(visit.page.title()), "the title is not Chinese")


def see_the_way_back_to_a_place_in_a_list(place: Place) -> None:
    """Who comes back from a customer finds the list as he left it."""
    with Visit(place, width=390) as visit:
        visit.open("customers", "main tbody")
        visit.page.locator("tbody .person").last.scroll_into_view_if_needed()
        # The page hears of the scrolling before the next frame.
        visit.page.evaluate("() => new Promise(done => requestAnimationFrame(() => done()))")
        before = int(visit.page.evaluate("scrollY"))
        visit.page.locator("tbody .person").last.click()
        visit.page.wait_for_selector(".facts")
        expect(before > 200 and int(visit.page.evaluate("scrollY")) == 0, "a customer does not begin at his top")
        visit.page.go_back()
        visit.page.wait_for_selector("tbody")
        visit.page.wait_for_function("y => Math.abs(scrollY - y) < 5", arg=before)


def own_figures_stay_when_the_daemon_goes(place: Place) -> None:
    """They say at what time they stand, and are made anew when it is back."""
    with Visit(place) as visit:
        visit.page.clock.install()
        visit.open("follow-up", "main tbody")
        visit.state("down")
        visit.later(10)
        visit.page.wait_for_selector(".banner")
        expect(
            "Showing data as of" in visit.text("#banner") and visit.page.locator("tbody").count(),
            "the figures went too",
        )
        visit.usable()
        visit.state("")
        visit.later(10)
        visit.page.wait_for_selector(".banner", state="detached")
        visit.state("down")
        visit.page.get_by_role("link", name="Regular").click()
        visit.page.wait_for_selector(".notice")
        expect(not visit.page.locator("tbody").count(), "the figures of another filter stay")
        visit.quiet(isRefused=True)


def own_a_list_waits_for_its_reader(place: Place) -> None:
    """What came anew is not put under the hand of somebody who reads; who may not see it any more does not."""
    with Visit(place) as visit:
        visit.page.clock.install()
        visit.open("follow-up", "main tbody")
        first = visit.text("tbody .person")
        visit.page.mouse.move(500, 500)
        visit.state("changed")
        visit.later(40)
        visit.page.wait_for_selector(".banner")
        expect(visit.text("tbody .person") == first, "the list moved")
        visit.page.get_by_text("Refresh list").click()
        visit.page.wait_for_selector(".banner", state="detached")
        expect(visit.text("tbody .person") != first, "the new list is not shown")
        visit.state("entry")
        visit.later(40)
        visit.page.wait_for_selector(".notice")
        visit.quiet(isRefused=True)


def own_a_bare_configuration(place: Place) -> None:
    """Nobody needs ladders, warnings, a known currency or another system."""
    with Visit(place, state="bare") as visit:
        for address in (
            "overview",
            "follow-up",
            "customers",
            f"customers/{urllib.parse.quote(place.somebody, safe='')}",
        ):
            visit.open(address)
            visit.usable()
            expect("undefined" not in visit.text() and "null" not in visit.text(), f"{address} shows what is absent")
        expect("POINTS" in visit.text(), "amounts have no currency")
        visit.quiet()


def own_shapes_before_the_first_answer(place: Place) -> None:
    """After 300 ms; before, nothing flickers."""
    with Visit(place, state="slow") as visit:
        visit.page.goto(f"{visit.enter}#/follow-up")
        visit.page.wait_for_selector(".bones")
        visit.page.wait_for_selector("tbody")
        visit.quiet()


def own_signing_in_and_out(place: Place) -> None:
    """By name and password, where people have them; nothing of what one saw is left for the next."""
    with Visit(place, state="people") as visit:
        visit.open("customers", "form.enter")
        visit.page.get_by_label("Username").fill("mei")
        visit.page.get_by_label("Password").fill("wrong")
        visit.page.keyboard.press("Enter")
        visit.page.wait_for_selector(".enter [role=alert]:has-text('Incorrect')")
        visit.page.get_by_label("Password").fill(server.PEOPLE["mei"])
        visit.page.keyboard.press("Enter")
        visit.page.wait_for_selector("main tbody")
        visit.page.get_by_text("Sign out mei").first.click()
        visit.page.wait_for_selector("form.enter")
        expect(not visit.page.locator("tbody").count(), "the customers are still there")
        visit.quiet(isRefused=True)


def own_words(place: Place) -> None:
    """Both catalogs have the same keys, and none that no view uses."""
    english, chinese = (json.loads((server.PAGE / f"{language}.json").read_text()) for language in ("en", "zh-CN"))
    expect(english.keys() == chinese.keys(), f"only in one catalog: {english.keys() ^ chinese.keys()}")
    sources = "".join(path.read_text() for path in server.PAGE.glob("*.js"))
    begun = re.findall(r"`([a-z.]+\.)\$\{", sources) + ["ladder.", "rung.", "warning.", "field.", "action.", "tag."]
    unused = [key for key in english if f"'{key}'" not in sources and not any(key.startswith(part) for part in begun)]
    expect(not unused, f"nobody says {unused}")
    documented = (server.PAGE.parents[1] / "docs/events/subscribe.md").read_text().partition("| reason | meaning |")[2]
    reasons = set(re.findall(r"^\| `(\w+)` \|", documented.partition("\n#")[0], re.MULTILINE))
    told = {key.removeprefix("reject.") for key in english if key.startswith("reject.")}
    expect(reasons and told == reasons, f"rejected records have other reasons: {told ^ reasons}")


def own_size(place: Place) -> None:
    """The page is a part of the program."""
    files = list(server.PAGE.iterdir())
    expect(len(files) <= 90 and sum(file.stat().st_size for file in files) < 900_000, "the page has grown too large")


def one_state(state: str, words: str, place: Place) -> None:
    """What is seen when there are no figures, or not all: on a desk in English, or at night on a phone in Chinese."""
    isChinese = words > "\u2fff"  # pylint: disable=invalid-name
    with Visit(place, "zh-CN", "dark", 390, state) if isChinese else Visit(place, state=state) as visit:
        visit.open("overview" if state in ("young", "rich", "recovering") else "customers")
        expect(words in visit.text("#app"), f"it does not say '{words}'")
        visit.picture(f"state-{state}")
        visit.fits()
        visit.usable()
        visit.quiet(isRefused=True)
        if state == "recovering":
            visit.state("")
            visit.page.wait_for_selector(".figures")


own_states = {
    f"own_state_{state}": functools.partial(one_state, state, words)
    for state, words in {
        "empty": "No customers yet",
        "recovering": "已恢复 1,200,000 / 4,000,000 位客户",
        "error": "cannot be reached",
        "down": "连不上",
        "entry": "rfmd cockpit link",
        "people": "登录 rfmd",
        "stale": "部分数据有延迟",
        "partial": "Only 4 of 6",
        "young": "Churn rate should appear around",
        "rich": "亿",
    }.items()
}


def own_a_refused_address_names_the_remedy(place: Place) -> None:
    """Behind a proxy that rewrites the Host header, the sign-in form says what to change."""
    with Visit(place, state="people") as visit:
        page = visit.open("customers", "form.enter").page
        page.route("**/v1/session", lambda route: route.fulfill(status=403, json={"refused_header": "origin"}))
        page.get_by_label("Username").fill("mei")
        page.get_by_label("Password").fill("a long password")
        page.keyboard.press("Enter")
        page.wait_for_selector(".enter [role=alert]:has-text('proxy_set_header Host')")

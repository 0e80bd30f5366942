"""Checks how the page shows files, the demo, a reconstructed past, and a shop that lacks some kinds of data."""

import re
import urllib.parse

import sources
from periods import TODAY
from see_periods import response
from see_risks import Answer, alter, condition, expect_text
from visit import Place, Visit, expect

VIEWS = ("overview", "follow-up", "tiers", "customers", "revenue", "rules", "operations")


def addresses(place: Place) -> list[str]:
    return [*VIEWS, f"customers/{urllib.parse.quote(place.somebody, safe='')}"]


def show(visit: Visit, address: str) -> None:
    """Goes to a view, and waits until it has replaced the one before."""
    visit.open(address).answered(address)


def check_source(visit: Visit) -> None:
    """Every view names the source. With files, no view speaks of the reader's day or of a daemon."""
    source = response(visit.open("follow-up"), "session")["source"]
    for address in addresses(visit.place):
        show(visit, address)
        visit.picture(f"{source['kind']}-{address.split('/')[0]}{'-one' * ('/' in address)}")
        if source["kind"] == "daemon":
            expect(not visit.page.locator(".source").count(), f"{address} names a source")
            continue
        expect("Live" not in visit.text("#fresh"), f"{address} claims to be live")
        if source["kind"] == "demo":
            expect_text(visit, ".source", "Simulated demo shop")
            continue
        expect_text(visit, ".source", source["files"][0], "as of")
        if address == "operations":
            expect(visit.page.locator(".report pre").text_content() == source["report"], "the report is not as it came")
        else:
            found = re.findall(r"\b(?:today|tomorrow|ago|systemctl|http\.listen)\b", visit.text())
            expect(not found, f"{address} says {found}")
        visit.fits()
    visit.quiet()


def see_the_source(place: Place) -> None:
    with Visit(place) as visit:
        check_source(visit)


def own_files(place: Place) -> None:
    """The dates of an old file have their year, and a stopped command gets no advice about a service."""
    with Visit(place, state="files") as visit:
        check_source(visit)
        year = str(TODAY.year - sources.YEARS)
        for view, selectors in {"overview": ("#fresh", ".period-dates"), "customers": ("tbody",)}.items():
            show(visit, view)
            for selector in selectors:
                expect_text(visit, selector, year)
        visit.state("down")
        visit.page.get_by_role("link", name="Revenue", exact=True).first.click()
        visit.page.wait_for_selector(".notice:has-text('rfmd explore may have ended')")


def own_files_on_a_phone(place: Place) -> None:
    """The longer dates fit, in Chinese and in the dark."""
    with Visit(place, "zh-CN", "dark", 390, "files") as visit:
        for index, address in enumerate(["overview?period=quarter", *addresses(place)[1:]]):
            show(visit, address)
            expect_text(visit, ".source", sources.FILES[0], f"{TODAY.year - sources.YEARS}年")
            visit.picture(f"files-phone-{index}")
            visit.fits()
        visit.usable()
        visit.quiet()


def own_files_show_their_reading(place: Place) -> None:
    """The notice links to the totals, the worked order and the columns, in the reader's language."""
    for language, width, unread, row in (("en-US", 1280, "Not read", "Row 2"), ("zh-CN", 390, "未读取", "第 2 行")):
        with Visit(place, language, width=width, state="files") as visit:
            visit.open("overview").page.click("a.source")
            visit.page.wait_for_selector(".reading")
            expect_text(visit, "main", "€12,345.60 + KWD 30.125", row, "5.00 × Qty 2", "= €10.00")
            expect_text(visit, ".reading .warning", "Net")
            expect_text(visit, ".reading tr:has-text('€9,876.50')", "--amount Net")
            found = visit.page.locator(f".reading tr:has-text('{unread}') bdi").all_inner_texts()
            expect(found == ["Note <i>", "Net"], f"the unread columns are {found}")
            visit.picture(f"reading-{language}")
            visit.fits()
            visit.usable()
            visit.quiet()


def own_the_demo_says_to_wait(place: Place) -> None:
    """The banner stays only until the simulation has reached today."""
    show = """days => import('/freshness.js').then(({ showFreshness }) => {
      showFreshness({ as_of: new Date(Date.now() - days * 86400000).toISOString() }, { isKnown: true });
      return document.getElementById('banner').textContent.includes('still simulating');
    })"""
    with Visit(place, state="demo") as visit:
        page = visit.open("campaigns").page
        expect([page.evaluate(show, days) for days in (60, 0)] == [True, False], "the banner ignores the demo's date")


def own_the_demo(place: Place) -> None:
    """Only the demo says that its rejected records are intended."""
    with Visit(place, state="demo") as visit:
        check_source(visit)
        for view in ("overview", "operations"):
            show(visit, view)
            expect_text(visit, "main", "on purpose")
    with Visit(place) as visit:
        expect("on purpose" not in visit.open("overview").text(), "a real shop's faults are excused")


def own_operations_has_the_time_of_the_data(place: Place) -> None:
    """Operations has the same time as the other views."""

    def delay(answer: Answer) -> None:
        del answer["as_of"]
        answer["shards"][1]["as_of"] = "2001-02-03T04:05:00.000Z"

    with Visit(place) as visit:
        alter(visit, "operations", delay)
        expect_text(visit.open("operations"), "#fresh", "Feb 3, 2001 12:05")


def see_reconstructed_days(place: Place) -> None:
    """The trend marks exactly the points that the API marks."""
    with Visit(place) as visit:
        visit.open("overview")
        points = [point for point in response(visit, "trend?days=400")["points"] if any(point["customers"].values())]
        points = [point for point in points if not point.get("filling")]
        if len(points) < 2:
            expect(not visit.page.locator(".trend").count(), "an empty trend is drawn")
            return
        for origin, key in ((".origin", "reconstructed"), (".estimated", "estimated")):
            found = visit.page.locator(f".about tbody {origin}").count()
            expect(found == sum(point[key] for point in points), f"{found} points are {key}")


def own_a_reconstructed_past(place: Place) -> None:
    """Whatever uses reconstructed days is marked and explained, and nothing else is."""
    with Visit(place, state="imported") as visit:
        visit.open("overview?period=90d", ".days.estimated")
        expect(visit.page.locator(".about tbody tr").count() > 52, "the trend covers less than a year")
        expect(not visit.page.locator(".figure .origin").count(), "caveats crowd the KPIs")
        visit.page.locator(".about summary").click()
        expect_text(visit, ".about", "rfmd worked out the tiers of", "past clicks are not kept")
        visit.picture("imported-overview")
        visit.usable()
        show(visit, "tiers")
        expect_text(visit.unfold(), ".movement", "from past orders")
        visit.page.locator(".about").evaluate("fold => { fold.open = true; }")
        expect_text(visit, ".about", "rfmd worked out the tiers of")
        show(visit, addresses(place)[-1])
        expect_text(visit.unfold(), ".changes", "rfmd worked out the tiers of")
        visit.quiet()
    with Visit(place) as visit:
        for address in ("overview", "tiers", addresses(place)[-1]):
            show(visit, address)
            expect(not visit.page.locator(".origin").count(), f"{address} marks recorded days")


def own_a_trend_that_alone_awaits_a_replay(place: Place) -> None:
    """The trend looks further back than the tiles, so it may be the only figure that has to wait."""
    waiting = {"points": [], "reconstruction": {"running": True, "from": None, "until": None, "estimates": []}}
    with Visit(place) as visit:
        alter(visit, "trend", lambda answer: answer.update(waiting))
        visit.open("overview", ".figure")
        expect(visit.page.locator(".working").count() == 1, "nothing says that the trend will come")
        waiting.clear()
        visit.page.wait_for_selector(".trend .line", state="attached")
        expect(not visit.page.locator(".working").count(), "the notice stays")


def own_a_running_reconstruction(place: Place) -> None:
    """The page says that the work is in progress, and shows the trend by itself afterwards."""
    with Visit(place, state="reconstructing") as visit:
        visit.open("overview", ".working")
        expect(not visit.page.locator(".trend").count(), "an empty trend is drawn")
        visit.state("imported")
        visit.page.wait_for_selector(".trend .line", state="attached")
        expect(not visit.page.locator(".working").count(), "the notice stays")
        visit.quiet()


def own_what_a_shop_lacks_is_hidden(place: Place) -> None:
    """Clicks, empty tabs and an empty Alerts card appear only where there is data."""

    def calm(answer: Answer) -> None:
        answer["alerts"] = []

    optional = {
        "overview": "h2:text-is('Alerts')",
        "follow-up": ".tab:has-text('Later')",
        "tiers": ".stages li:has-text('Visited')",
        "customers": "option[value=slipping]",
    }
    for has_data in (True, False):
        with Visit(place) as visit:
            alter(visit, "follow-up", lambda a, n=int(has_data): a["lists"]["put-off"].update(customers=n))
            if not has_data:
                alter(visit, "names", lambda answer: answer.update(has_clicks=False))
                alter(visit, "overview", calm)
            for address, selector in optional.items():
                show(visit, address)
                expect(bool(visit.page.locator(selector).count()) == has_data, f"{selector} is wrong on {address}")
            visit.quiet()


def own_changes_of_one_order_stand_together(place: Place) -> None:
    """The changes of one moment share a row."""

    def simultaneous(answer: Answer) -> None:
        same = {**answer["rows"][0], "warning": None, "from": None}
        rows = (("tier", "potential"), ("lifecycle", "new"))
        answer["rows"] = [{**same, "ladder": ladder, "to": to} for ladder, to in rows]

    with Visit(place) as visit:
        alter(visit, "changes", simultaneous)
        page = visit.open(addresses(place)[-1]).page
        found = [page.locator(each).count() for each in (".feed li", ".feed .happening")]
        expect(found == [1, 2], f"the rows and changes are {found}")


def own_an_imported_warning_keeps_its_date(place: Place) -> None:
    """A warning dates from its reconstructed raise, unless it was resolved after that."""

    def warn(customer: Answer) -> None:
        del customer["alerts"][1:]
        customer["alerts"][0].update(active=True, since="2021-12-26T04:00:00.000Z")

    def history(is_resolved: bool, answer: Answer) -> None:
        row = {**answer["rows"][0], "warning": "slipping", "ladder": None, "reconstructed": True, "estimated": False}
        resolved = [{**row, "at": "2021-08-01T04:00:00.000Z", "resolved": True}] if is_resolved else []
        answer["rows"] = [*resolved, {**row, "at": "2021-07-10T04:00:00.000Z", "resolved": False}]

    for is_resolved, since in ((False, "since Jul 10, 2021"), (True, "since Dec 26, 2021")):
        with Visit(place) as visit:
            alter(visit, "customer", warn)
            alter(visit, "changes", lambda answer, flag=is_resolved: history(flag, answer))
            text = visit.open(addresses(place)[-1]).unfold().text(".raised:has-text('Why this warning: Slipping')")
            expect(since.lower() in text.lower(), f"the warning says {text!r}")
            visit.quiet()


def own_a_customer_without_a_rhythm(place: Place) -> None:
    """Orders of one day are no habit, refunded orders are named, and a condition to escape is no requirement."""

    def burst(customer: Answer) -> None:
        customer.update(usual_gap_days=None, purchase_days=1)
        customer["orders_kept"][0]["refunded"] = True
        customer["scores"]["expected_orders"] = 0.01
        rule = "orders_total == 1"
        prevention = {"rung": "lost", "expression": rule, "must_hold": False}
        customer["ladders"][0]["pending_downgrade"] = {
            "effective_at": "2040-03-01T16:00:00.000Z",
            "to": "lost",
            "prevention": {**prevention, "conditions": [condition(rule, 1, 1, True)]},
        }

    with Visit(place) as visit:
        alter(visit, "customer", burst)
        visit.open(addresses(place)[-1]).unfold()
        visit.page.click(".about > summary")
        expect_text(visit, ".facts", "orders on a single day")
        expect_text(visit, ".columns", "fully refunded, so the totals above leave")
        expect_text(visit, "main", "days is unlikely")
        expect_text(visit, ".pending", "applies while it is 1")
        expect("Usually" not in visit.text(), "one day's orders are called usual")
        visit.quiet()


def own_ten_days_of_files(place: Place) -> None:
    """The trend has dates and explains its start, and nothing promises a comparison."""

    def shorten(answer: Answer) -> None:
        for kpi in answer["kpis"]:
            kpi.update(previous=None, series=[None] * 10 + [1, 2])
        for ladder in answer["ladders"]:
            for rung in ladder["rungs"]:
                rung["customers_before"] = None
        answer["alerts"][0]["moved"] = {"moved": "2010-12-01..2010-12-10"}

    def two_points(answer: Answer) -> None:
        days = ("2010-12-03", "2010-12-10")
        answer["points"] = [{**answer["points"][-1], "day": day, "reconstructed": True} for day in days]
        answer["reconstruction"] = {"running": False, "from": "2010-12-01", "until": days[1], "estimates": []}

    with Visit(place, state="files") as visit:
        alter(visit, "overview", shorten)
        alter(visit, "trend", two_points)
        visit.open("overview", ".trend svg text")
        labels = visit.page.locator(".trend svg text").all_text_contents()
        expect({"Dec 3", "Dec 10"} <= set(labels), f"the trend's labels are {labels}")
        visit.page.locator(".about summary").click()
        expect_text(visit, ".about", "Earlier orders are unknown")
        expect_text(visit, ".alerts", "between Dec 1 and Dec 10, 2010")
        expect("compared with" not in visit.text(".period-dates"), "an empty comparison is named")
        expect(not visit.page.locator(".coming").count(), "a comparison is promised")
        visit.quiet()


def own_a_missing_trend_is_explained(place: Place) -> None:
    """A young shop has too few weeks for a trend. A failed replay is not blamed on the shop's age."""
    past = {"running": False, "failed": False, "from": None, "until": None, "estimates": []}
    with Visit(place) as visit:
        alter(visit, "trend", lambda answer: answer.update(points=answer["points"][-1:], reconstruction=past))
        expect_text(visit.open("overview", ".tier-shares"), ".tier-shares", "trend needs a longer history")
        visit.picture("overview-without-trend")
        past["failed"] = True
        visit.page.reload()
        visit.page.wait_for_selector(".tier-shares")
        expect_text(visit, "main", "could not work out")
        expect("longer history" not in visit.text("main"), "the shop's age is blamed for a failure")
        visit.picture("overview-failed-replay")

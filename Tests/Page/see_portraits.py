"""Checks portraits, the filter by attribute and tag, names, and the Excel variants of exports."""

import csv
import re
import urllib.parse

from playwright.sync_api import Locator, Route
from portraits import MARKUP, PROVINCES, STATES, declare, quoted
from see_risks import Answer, alter, expect_text
from visit import Place, Visit, expect


def number(text: str) -> int:
    """Returns the first whole number in a text."""
    return int(re.findall(r"\d[\d,]*", text)[0].replace(",", ""))


def go(visit: Visit, link: Locator) -> None:
    """Follows a link with the keyboard, and waits for its view."""
    target = link.get_attribute("href") or ""
    link.press("Enter")
    visit.answered(target)


def nav(visit: Visit, view: str) -> None:
    """Opens a view from the navigation."""
    go(visit, visit.page.locator(f".side [data-view={view}]"))


def sound(visit: Visit, picture: str) -> None:
    """Fails if the view is too wide, inaccessible, shows an absent value or took a text for markup."""
    visit.picture(picture)
    expect(not re.search(r"undefined|null|NaN|\[object", visit.text()), f"{picture} shows what is absent")
    expect(not visit.page.locator("main img, main bdi b").count(), f"a text became markup in {picture}")
    visit.fits()
    visit.usable()
    visit.quiet()


def own_portraits_with_nothing_declared(place: Place) -> None:
    """The view shows the times of orders and says how to get more."""
    with Visit(place) as visit:
        visit.open("customers?in.tier=lost")
        total = number(visit.text("h1"))
        go(visit, visit.more().get_by_role("link", name="See who buys what"))
        expect(number(visit.text("h1")) == total, "the portrait is of other customers than the list")
        visit.page.locator(".about summary").click()
        expect_text(visit, ".chips", "Tier: Lost")
        expect_text(visit, "main", "The busiest hour is Sun 20:00", "dimensions: [category")
        expect(not visit.page.locator("[id^='is.'], #tagged").count(), "the filter offers what is not declared")
        sound(visit, "portraits-undeclared")


def own_portraits_compare_sales(place: Place) -> None:
    """Regions and channels compare revenue, baskets compare orders, and a year has nothing to compare with."""
    with Visit(place) as visit:
        declare(visit.page, PROVINCES)
        visit.open("portraits", ".ranking")
        expect_text(visit, ".lead", "Oct 3", "Jul 5")
        # The first region's two spellings had 400 and 36 orders, and now have 240 and 40.
        expect_text(visit, ".ranking tbody tr", "¥252,000", "−36%")
        # Like the rows, the total is that of the compared days, which lack today's orders.
        expect_text(visit, ".regions .footnote", "¥216,000")
        expect_text(visit, ".dimension:last-child tbody tr", "app", "¥70,000", "−30%")
        expect_text(visit, ".dimension", "ordered most often", "not a ranking by revenue", "1,400", "−30%", "+40%")
        go(visit, visit.menu("#period").get_by_role("link", name="365 days"))
        expect_text(visit, ".lead", "no comparison")
        expect(not visit.page.locator("main .worse, main .better").count(), "an unknown period is compared")
        visit.quiet()


def own_portraits_give_a_selection_no_verdict(place: Place) -> None:
    """Customers who are selected by their silence have always spent less than before."""
    with Visit(place) as visit:
        declare(visit.page, PROVINCES)
        verdicts = visit.page.locator("main .worse, main .better")
        visit.open("portraits?days=90", ".ranking")
        expect(verdicts.count() > 1, "the whole shop has no changes")
        for selection in ("rule=recency%3E60", "first_ordered=2025-01-01..2025-12-31"):
            visit.open(f"portraits?days=90&{selection}").answered(selection.split("=")[0])
            expect_text(visit, ".lead", "selected by what they did")
            expect(not verdicts.count(), "a selection's own definition is shown as a change")
        visit.quiet()


def own_portraits_without_times_of_day(place: Place) -> None:
    """Orders that have only a date never make a busiest hour."""
    for orders, phrase in ((500, "The busiest hour is Sun 20:00"), (50_000, "Orders by weekday\n")):

        def add_dates(answer: Answer, count: int = orders) -> None:
            answer["by_time"][12].update(orders=count, untimed_orders=count)

        with Visit(place) as visit:
            alter(visit, "portraits", add_dates)
            expect_text(visit.open("portraits"), ".by-time", phrase)
            expect("12:00" not in visit.text(), "noon is the busiest hour")
            sound(visit, f"portraits-untimed-{orders}")


def own_portraits_on_maps(place: Place) -> None:
    """Every region has a tile, two spellings share one, and a value without a tile is listed."""
    cases = (
        (PROVINCES, "zh-CN", "light", 1280, 34, "GD", ["广东", "广东省"], 280),
        (PROVINCES, "en-US", "dark", 390, 34, "GD", ["广东", "广东省"], 280),
        (STATES, "en-US", "dark", 1280, 51, "CA", ["California", "ca"], 300),
        (STATES, "zh-CN", "light", 390, 51, "CA", ["California", "ca"], 300),
    )
    for regions, language, theme, width, tiles, code, spellings, customers in cases:
        with Visit(place, language, theme, width) as visit:
            sent = declare(visit.page, regions)
            visit.open("portraits", ".tiles")
            expect(visit.page.locator(".tiles a").count() == tiles, "a region has no tile")
            expect_text(visit, ".off-map", regions[-1])
            sound(visit, f"portraits-{code}-{language}-{width}")
            tile = visit.page.locator(f".tiles [data-code={code}]")
            expect(str(tile.get_attribute("aria-label")).endswith(f" {customers}"), "the spellings are not added up")
            go(visit, tile)
            wanted = f"customer.region in [{', '.join(map(quoted, spellings))}]"
            expect(sent["customers"] == wanted, f"the tile leads to {sent['customers']}")


def own_portraits_without_a_map(place: Place) -> None:
    """Countries are ranked bars, though some of their codes are also those of states."""
    with Visit(place) as visit:
        declare(visit.page, ["DE", "FR", "GB", "CA", "NL", MARKUP])
        visit.open("portraits", ".ranking")
        expect(not visit.page.locator(".tiles").count(), "countries are on a map")
        expect(visit.text(".ranking tbody a") == "DE", "the highest revenue is not first")
        go(visit, visit.page.get_by_role("link", name="Risk", exact=True))
        expect(visit.text(".ranking tbody a") == MARKUP, "the highest risk is not first")
        sound(visit, "portraits-bars")


def own_portraits_by_keyboard(place: Place) -> None:
    """The arrow keys move within a heat map, and a cell keeps the selection."""
    with Visit(place) as visit:
        sent = declare(visit.page, PROVINCES)
        visit.open("portraits?tagged=fan&silent=3").unfold()
        expect_text(visit, ".by-rung", "ranked by customers")
        visit.page.locator(".week [tabindex='0']").focus()
        for key in ("ArrowRight", "ArrowDown", "Enter"):
            visit.page.keyboard.press(key)
        visit.answered("#/customers")
        wanted = '(orders(365d, weekday == 2 && hour == 8) > 0) && tagged("fan") && recency >= 3'
        expect(sent["customers"] == wanted, f"the cell leads to {sent['customers']}")


def own_portraits_filter_carries_across_views(place: Place) -> None:
    """Every view and export sends the filter."""
    with Visit(place) as visit:
        sent = declare(visit.page, PROVINCES)
        visit.open("overview", ".alerts")
        expect_text(visit, ".alerts", "Customers in Potential click more", "up 45%", f"Orders from {MARKUP} fell to 31")
        visit.filter()
        for label, option, key in (("Customer type", MARKUP, "is.customer_type"), ("Age", "25–34", "is.born")):
            visit.page.get_by_label(label, exact=True).select_option(label=option)
            visit.answered(key)
        wanted = "years(customer.born) >= 25 && years(customer.born) < 35 && "
        wanted += f"customer.customer_type in [{quoted(MARKUP)}]"
        expect(sent["trend"] == wanted, "the history is not filtered")
        sound(visit, "overview-filtered")
        for view in ("tiers", "revenue", "portraits", "campaigns", "customers", "follow-up"):
            nav(visit, view)
            expect(sent[view] == wanted, f"{view} is filtered by {sent[view]}")
            if view in ("customers", "follow-up"):
                link = urllib.parse.unquote(visit.page.locator("a[download]").get_attribute("href") or "")
                expect(wanted in link, f"the export of {view} is {link}")
            sound(visit, f"{view}-filtered")
        expect(sent["overview"] == sent["cohorts"] == wanted, "a report is not filtered")
        visit.page.click(".about > summary")
        expect_text(visit, ".about", "3 customers are left out")
        nav(visit, "tiers")
        go(visit, visit.page.locator(".rungs tbody .cover").first)
        expect(sent["customers"] == f'{wanted} && tier == "high_value"', f"a tier leads to {sent['customers']}")
        nav(visit, "rules")
        visit.page.locator(".tag-rules > summary").click()
        go(visit, visit.page.locator(".tag-rules .rule-head > a").last)
        expect(sent["customers"] == 'tagged("fan")', "a count of all customers leads to a filtered list")


def own_portraits_rules_in_words(place: Place) -> None:
    """The new expressions have words, and their numbers can be edited. Dates and strings stay whole."""
    with Visit(place) as visit:
        sent = declare(visit.page, PROVINCES)
        visit.open("rules?edit=tier", ".tag-rules").page.click(".tag-rules > summary")
        words = " ".join(" ".join(visit.page.locator(".tag-rules .meaning").all_inner_texts()).split())
        for phrase in ("Sign-up date: present", "Sat or Sun", 'a " && (b', "Age", "on or after Jan 1, 2025", "Shoes"):
            expect(phrase in words, f"the rules lack {phrase!r}: {words}")
        expect(not visit.page.locator(".tag-rules .meaning abbr").count(), f"a part has no words: {words}")
        values = [one.input_value() for one in visit.page.locator(".tag-rules li").last.locator("input").all()]
        expect(values == ["90", "7", "1"], f"the numbers are {values}")
        sound(visit, "rules-tags")
        nav(visit, "customers")
        visit.filter().get_by_text("Filter by a rule").click()
        typed = 'customer.region ＝＝ “上海（浦东）” || customer.region == "Ａ"'
        visit.page.get_by_label("Rule", exact=True).fill(typed)
        visit.page.keyboard.press("Enter")
        visit.answered("rule=")
        wanted = 'customer.region == "上海（浦东）" || customer.region == "Ａ"'
        expect(sent["customers"] == wanted, f"the typed rule became {sent['customers']}")


def own_portraits_of_one_customer(place: Place) -> None:
    """The page has the name, attributes, tags with their reasons, and the indices with their meaning."""
    for language, width, phrases in (
        ("en-US", 1280, ("May 17, 1980", "larger than that of 82%", "not enough data", "Mar 1, 2025", "tag removed")),
        ("zh-CN", 390, ("1980年5月17日", "消费力", "营销授权", "加购", "失去标签")),
    ):
        with Visit(place, language, width=width) as visit:
            declare(visit.page, PROVINCES)
            visit.open("customers", "main tbody")
            sound(visit, f"customers-named-{language}")
            go(visit, visit.page.locator("tbody .person").first)
            visit.unfold().page.locator(".portrait summary").click()
            expect_text(visit, ".who", "Ann <b>Lee</b>", place.somebody, "Fan")
            expect_text(visit, "main", "ann@example.com", *phrases)
            sound(visit, f"customer-portrait-{language}")


def own_portraits_shorten_the_values_of_an_order(place: Place) -> None:
    """An order shows three values of each dimension, and counts the others."""
    with Visit(place) as visit:
        declare(visit.page, PROVINCES)
        shown = visit.open(f"customers/{urllib.parse.quote(place.somebody, safe='')}").text(".order-values")
        expect(shown.endswith("lantern 2 and 11 more · app"), f"the order shows {shown}")


def own_portraits_filtered_orders_read_as_sentences(place: Place) -> None:
    """The filter of a function of orders is a clause, and parentheses that matter are visible."""
    cell = "orders(365d, weekday == 7 && hour == 13) > 0"
    cases = (
        ("en-US", cell, "Has an order in the last 365 days where the day is Sun and the hour is 13"),
        ("zh-CN", cell, "近 365 天有下单日是周日且下单钟点是 13 的订单"),
        ("en-US", 'orders(9d, product == "a, b") == 0', "Has no order in the last 9 days where the product is a, b"),
        ("en-US", "orders(90d, !has(channel)) >= 2", "Orders in 90 days where no channel is given: at least 2"),
        ("en-US", f"{cell} && has(customer.born)", "the hour is 13)"),
    )
    for language, rule, wanted in cases:
        with Visit(place, language) as visit:
            declare(visit.page, PROVINCES)
            visit.open(f"portraits?rule={urllib.parse.quote(rule)}")
            expect_text(visit, ".chip .in-words", wanted)
            for parenthesis in visit.page.locator(".chip .in-words .sr").all():
                expect(parenthesis.evaluate("e => e.offsetWidth") > 1, "a parenthesis is hidden")
            visit.quiet()


def own_portraits_filter_sorts_texts(place: Place) -> None:
    """Texts are in the alphabetical order of the locale, and bands stay in their own order."""
    cases = (
        ("en-US", ["Zambia", "Österreich", "eire", "Peru"], ["eire", "Österreich", "Peru", "Zambia"]),
        ("sv-SE", ["Zambia", "Österreich", "eire", "Peru"], ["eire", "Peru", "Zambia", "Österreich"]),
        ("zh-CN", ["中国", "法国", "德国"], ["德国", "法国", "中国"]),
    )
    for language, regions, wanted in cases:
        with Visit(place, language) as visit:
            declare(visit.page, regions)
            visit.open("overview").filter().wait_for_selector("[id='is.region']")
            shown = visit.page.locator("[id='is.region'] option").all_inner_texts()[1:]
            expect(shown == wanted, f"the order in {language} is {shown}")
            ages = [number(x) for x in visit.page.locator("[id='is.born'] option").all_inner_texts()[1:]]
            expect(ages == sorted(ages), f"the ages are {ages}")


def own_view_changes_while_the_page_loads(place: Place) -> None:
    """Keys, clicks and a new address cause no error before the catalog arrives, and the new address is shown."""
    with Visit(place) as visit:
        held: list[Route] = []
        visit.page.route("**/en.json", lambda route: held.append(route))  # pylint: disable=unnecessary-lambda
        with visit.page.expect_request("**/en.json"):
            visit.page.goto(f"{visit.enter}#/overview", wait_until="commit")
        visit.page.evaluate("location.hash = '#/tiers'")
        visit.page.mouse.click(5, 5)
        visit.page.keyboard.press("Escape")
        visit.page.keyboard.press("/")
        held[0].continue_()
        visit.page.wait_for_selector("main[data-address='#/tiers'] h1")
        visit.quiet()


def see_the_excel_variant(place: Place) -> None:
    """The choice applies to every export, and is remembered."""
    with Visit(place) as visit:
        link = visit.open("customers", "main tbody").page.locator("a[download]")
        expect("excel" not in str(link.get_attribute("href")), "the standard file is not the default")
        visit.more().get_by_label("File format").select_option(label="Excel, decimal comma")
        expect("excel=comma" in str(link.get_attribute("href")), "the choice is ignored")
        nav(visit, "follow-up")
        visit.page.reload()
        expect("excel=comma" in str(link.get_attribute("href")), "the choice is forgotten")


def demo_portraits_lead_to_their_customers(place: Place) -> None:
    """Each kind of cell opens a list of as many customers as it shows."""
    with Visit(place) as visit:
        visit.open("portraits?is.marketing=true&measure=customers", ".tiles").unfold()
        sound(visit, "portraits-demo")
        cells = (".tiles a", ".distribution .cover", ".dimension .cover", ".heat-table a", ".week a")
        for selector in cells:
            link = visit.page.locator(selector).first
            if selector == ".distribution .cover":
                shown = number(visit.text(".distribution li:has(a) b"))
            elif selector == ".tiles a":
                shown = number(link.locator("b").inner_text())
            else:
                words = link.get_attribute("aria-label") or visit.text(".dimension tbody small")
                shown = number(re.findall(r"[\d,]*\d customer", words)[0])
            go(visit, link)
            # The demo goes on between the two requests.
            listed = number(visit.text("h1"))
            expect(abs(listed - shown) <= 2, f"{selector} shows {shown} customers, and its list has {listed}")
            visit.page.go_back()
            visit.answered("#/portraits")
            visit.unfold()


def demo_portraits_filter_reaches_the_export(place: Place) -> None:
    """A region that is chosen on the overview holds in every view, and in the file for Excel."""
    with Visit(place) as visit:
        visit.open("overview")
        visit.filter()
        region = visit.page.get_by_label("Region", exact=True).select_option(index=1)[0]
        visit.answered("is.region")
        visit.page.wait_for_selector(".card.trend")
        for view in ("tiers", "revenue", "follow-up", "portraits", "customers"):
            nav(visit, view)
            expect_text(visit, ".chip", "Region")
            sound(visit, f"{view}-demo-filtered")
        visit.more().get_by_label("File format").select_option("comma")
        with visit.page.expect_download() as download:
            visit.page.locator("a[download]").click()
        with open(download.value.path(), encoding="utf-8-sig", newline="") as file:
            found = {line["customer.region"] for line in csv.DictReader(file, delimiter=";")}
        expect(found and all(value and value in region for value in found), f"the file for {region} has {found}")


def demo_portraits_of_a_customer_found_by_name(place: Place) -> None:
    """A name from the list finds its customer, whose page has the portrait. The rules have the preset's tags."""
    with Visit(place) as visit:
        visit.open("customers", "main tbody")
        name = visit.text("tbody .person:has(~ small)")
        visit.page.get_by_label("Search by name, phone or ID").fill(name)
        visit.page.keyboard.press("Enter")
        visit.answered("q=")
        go(visit, visit.page.get_by_role("link", name=name, exact=True).first)
        expect_text(visit.unfold(), ".portrait", name, "Region", "Birth date", "Marketing consent")
        expect_text(visit, ".indices", "Spending power", "Activity", "Loyalty")
        expect_text(visit, ".preferences", "Category", "Product")
        sound(visit, "customer-demo")
        nav(visit, "rules")
        visit.page.locator(".tag-rules > summary").click()
        expect_text(visit, ".tag-rules", "Abandoned cart", "Evening shopper", 'Time since the last "Add to cart"')

#!/usr/bin/env python3
"""explored.py BINARY [PICTURES]: checks the page that the real `rfmd explore` serves for a generated shop."""
import collections
import datetime
import pathlib
import random
import re
import sys
import tempfile
import urllib.parse

from exploring import explore
from see_figures import count, fits_two_screens
from visit import Place, Visit, expect

LAST_DAY = datetime.date(2025, 11, 30)
DAYS = 380
FALLEN = "North <b>"
REGIONS = (FALLEN, "South", "East", "West")
# Each order has the customer, the days before LAST_DAY, and the amount.
Orders = list[tuple[int, int, int]]
STOPPED = 9001


def generate() -> Orders:
    """The first region loses 70 % of its orders in the last 30 days, and one large weekly buyer has stopped."""
    dice = random.Random(1)
    orders = [(STOPPED, ago, 900) for ago in range(70, DAYS, 7)]
    for customer in range(1000, 1600):
        pace, left = dice.uniform(0.01, 0.08), dice.randrange(-3 * DAYS, DAYS)
        for ago in range(max(0, left), DAYS):
            if dice.random() < pace * (0.3 if customer % len(REGIONS) == 0 and ago < 30 else 1):
                orders.append((customer, ago, dice.randrange(20, 90)))
    return orders


def export(orders: Orders) -> str:
    """Returns the orders as a CSV file."""
    rows = (
        f"o{index},c{customer},{LAST_DAY - datetime.timedelta(ago)} 12:00,"
        f"{amount}.00,{REGIONS[customer % len(REGIONS)]}\n"
        for index, (customer, ago, amount) in enumerate(orders)
    )
    return "order_id,customer_id,date,amount,region\n" + "".join(rows)


def check_overview(visit: Visit, orders: Orders) -> None:
    """The first sentence names the region and its fall, and links to its former buyers."""
    now, before = ([o for o in orders if o[0] % len(REGIONS) == 0 and o[1] // 30 == period] for period in (0, 1))
    fall = sum(order[2] for order in before) - sum(order[2] for order in now)
    headline = visit.open("overview", ".trend .plot").text("h1")
    expect(f"−€{fall:,} from the region “{FALLEN}”" in headline, f"a fall of {fall} is headed {headline!r}")
    expect("was" not in visit.text(".figure:nth-child(2)"), "a window that was filling is compared")
    expect(count(visit.text(".figure:has-text('Revenue at risk') b")) > 0, "no revenue is at risk")
    fits_two_screens(visit)
    visit.page.locator("h1 a").first.click()
    visit.answered("customers")
    expect(count(visit.text("h1")) == len({order[0] for order in before}), f"the link leads to {visit.text('h1')!r}")
    visit.open("overview?period=2025-09").answered("period")
    expect(not visit.page.locator("h1 a").count(), f"a month without one cause is headed {visit.text('h1')!r}")


def check_segments(visit: Visit, orders: Orders) -> None:
    """A segment is built, saved, exported, compared, reopened and deleted."""
    page, name = visit.open("customers", "main tbody").page, "老客 <i>&"
    totals = collections.Counter(order[0] for order in orders)
    tests = [(5 <= total <= 9, customer % len(REGIONS) < 2) for customer, total in totals.items()]
    visit.filter().click("text=New segment")
    page.select_option("#field-0", "orders_total")
    page.select_option("#sign-0", "between")
    page.fill("[name=value-0]", "5")
    page.get_by_label("Upper limit").fill("9")
    page.click("#add-condition")
    page.select_option("#field-1", "customer.region")
    for region in REGIONS[:2]:
        page.get_by_role("checkbox", name=region).check()
    expect(count(visit.text(".matches[aria-busy=false] b")) == sum(map(all, tests)), "the live count is wrong")
    page.fill("#dialog-name", name)
    visit.picture("segment-builder")
    visit.usable()
    page.click("dialog .primary")
    visit.answered("segment=")
    visit.more().click("text=Edit segment")
    expect(page.input_value("#sign-0") == "between", "the range is not drawn again")
    page.select_option("#joint", "or")
    page.click("dialog .primary")
    members = sum(map(any, tests))
    page.wait_for_selector(f"h1:text-is('{members} customers')")
    visit.picture("segment-list")
    with page.expect_download() as download:
        page.click("text=(CSV)")
    expect(len(download.value.path().read_text().splitlines()) == members + 1, "the export has other customers")
    visit.more().click("text=Compare with all")
    expect(visit.text("dialog tbody tr").split()[1:] == [str(members), str(len(totals))], "others are compared")
    expect(name in visit.text("dialog thead"), "the name is not shown as text")
    visit.picture("segment-compared")
    page.keyboard.press("Escape")
    for view in ("overview", "follow-up", "tiers", "revenue", "portraits", "customers"):
        with page.expect_request(re.compile(f"/v1/{view}.*where=.*orders_total")):
            page.click(f".side [data-view={view}]")
        visit.answered(view)
    page.click(".side [data-view=tiers]")
    visit.answered("tiers")
    links = page.locator("main a[href*='moved=']").evaluate_all("all => all.map(a => a.getAttribute('href'))")
    expect(links and all("segment=" in link for link in links), f"a list of movers loses the segment: {links}")
    page.click(".side [data-view=customers]")
    visit.answered("customers")
    visit.more().click("text=Delete segment")
    page.click("dialog .primary")
    visit.answered("segment=", isGone=True)
    page.go_back()
    page.wait_for_selector(".chips .problem")
    expect(visit.text("h1") == "0 customers", "a deleted segment selects somebody")
    rule = 'churn_risk > 0.07 && !(customer.region in ["a\\"b", "c"]) && (recency > 9 || idle > 2 * usual_gap)'
    visit.open(f"customers?rule={urllib.parse.quote(rule)}").answered("rule=")
    visit.filter().click("text=New segment")
    fields = [page.input_value(f"#field-{row}") for row in range(3)]
    expect(fields == ["churn_risk", "customer.region", ""], f"the rule is drawn as {fields}")
    expect(page.text_content(".matches code") == rule, "the builder has changed the rule")
    page.keyboard.press("Escape")


def values_today(orders: Orders) -> list[dict[str, int]]:
    """Returns each customer's recency, and their orders and spend in the last 365 days."""
    by_customer = collections.defaultdict(list)
    for customer, ago, amount in orders:
        by_customer[customer].append((ago, amount))
    return [
        {"recency": min(own)[0], "orders": len(year), "spend": sum(year), "orders_total": len(own)}
        for own in by_customer.values() if (year := [amount for ago, amount in own if ago < 365]) is not None]


def selects(rule: str, customer: dict[str, int]) -> bool:
    """Evaluates a proposed group's rule, which has alternatives of bounds and nothing else."""
    def holds(bound: str) -> bool:
        name, sign, limit = bound.replace("(365d)", "").split()
        return (customer[name] > float(limit)) == (sign == ">")

    return any(all(map(holds, part.split("&&"))) for part in rule.split("||"))


def check_groups(visit: Visit, orders: Orders) -> None:
    """The cards divide the customers, their figures are today's, and a saved group is named in its report."""
    page, customers = visit.open("customers", "main tbody").page, values_today(orders)
    visit.filter().click("text=Find groups")
    for method in ("tree", "percentiles", "kmeans"):
        page.click(f".choices [href*={method}]")
        visit.answered(method)
        sizes = []
        for card in page.locator(".proposed").all():
            rule = urllib.parse.unquote(str(card.locator("a").get_attribute("href")).partition("rule=")[2])
            members = [customer for customer in customers if selects(rule, customer)]
            total = {name: sum(customer[name] for customer in members) for name in ("recency", "orders", "spend")}
            size, share = len(members), total["spend"] / sum(customer["spend"] for customer in customers)
            phrases = [f"{size} customers", f"{share:.0%} of revenue"]
            if method == "kmeans":
                phrases += [f"{total['recency'] / size:.0f} days since", f"€{total['spend'] / size:,.0f} in 365"]
                phrases += [f"Group {len(sizes) + 1}"]
                phrases += [f"and {round(total['orders'] / size, 1):g} order"]
            expect(all(phrase in card.inner_text() for phrase in phrases), f"{card.inner_text()!r} lacks {phrases}")
            sizes.append(size)
        expect(len(sizes) > 2 and sum(sizes) == len(customers), f"the groups by {method} have {sizes} customers")
        visit.picture(f"groups-{method}")
    visit.usable()
    page.locator("text=Save as a segment").last.click()
    page.fill("#dialog-name", "Quiet <i>")
    page.click("dialog .primary")
    page.wait_for_selector(f"h1:text-is('{sizes[-1]} customers')")
    page.click(".side [data-view=revenue]")
    page.click("text=Monthly report")
    with page.expect_download() as download:
        page.click("dialog .primary")
    report = download.value.path().read_text()
    expect("today: Quiet &lt;i&gt;" in report and "(365d)" not in report, "the report does not name the segment")


def check_calls(visit: Visit) -> None:
    """The largest loss leads today's calls. Its page keeps an unanswered call and a note, and the list stays put."""
    page = visit.open("follow-up", "main tbody").page
    names = page.locator("tbody .person").all_inner_texts()
    expect(visit.customer_id("main tbody .person") == f"c{STOPPED}", "the largest loss does not lead the call list")
    page.locator("tbody .person").first.click()
    for outcome, note in (("no_answer", "Tried the <b>office"), ("note_only", "Prefers mornings")):
        page.get_by_role("button", name="Add a call or note").click()
        page.get_by_label("Outcome").select_option(outcome)
        page.get_by_label("Note", exact=True).fill(note)
        page.get_by_role("button", name="Save").click()
        page.locator(".call-log").get_by_text(note).wait_for()
    log = visit.text(".call-log")
    expect(re.search("Back on the list on.*mornings.*No answer.*<b>office", log, re.DOTALL), f"the page shows {log}")
    visit.picture("explored-calls")
    visit.open("follow-up", ".tick.on")
    expect(page.locator("tbody .person").all_inner_texts() == names, "a call changed today's list")
    expect(visit.text("h1").startswith(f"{len(names) - 1} customers to contact"), f"the headline is {visit.text('h1')}")


def check(place: Place, orders: Orders) -> None:
    """Reads Overview, the call list, Rules and Operations, and then opens each in both languages."""
    with Visit(place) as visit:
        check_overview(visit, orders)
        check_segments(visit, orders)
        check_groups(visit, orders)
        check_calls(visit)
        visit.open("rules").answered("rules")
        expect(re.search(r"top 20 ?%.*€[\d,]+", visit.text(), re.IGNORECASE), "the top tier lacks today's amount")
        reading = visit.open("operations", ".reading").text()
        expect(f"add up to €{sum(order[2] for order in orders):,}.00" in reading, "the orders' total is missing")
        expect(re.search(r"Row \d+: amount (\S+)\s+= €\1", reading), "no order is worked out")
        roles = r"Order time\s+date\s+Amount\s+amount\s+Customer or order detail\s+region"
        expect(re.search(roles, reading), "roles are missing")
        visit.quiet()
    for language, width in (("en-US", 1280), ("zh-CN", 390)):
        with Visit(place, language, width=width) as visit:
            for view in ("overview", "follow-up", "rules", "operations"):
                visit.open(view).answered(view)
                visit.picture(f"explored-{view}-{language}")
                expect(not re.search(r"undefined|null|NaN|\{\w+\}", visit.text()), f"{view} shows what is absent")
                visit.fits()
                visit.usable()
            visit.quiet()


def main() -> None:
    orders, pictures = generate(), pathlib.Path(sys.argv[2]) if sys.argv[2:] else None
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, "orders.csv")
        file.write_text(export(orders))
        with explore(sys.argv[1], file, "--currency", "EUR", "--zone", "UTC", pictures=pictures) as place:
            check(place, orders)
    print("the explored shop passed")


if __name__ == "__main__":
    main()

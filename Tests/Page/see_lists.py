"""Looks at whom to follow up, at lists of customers and at one of them."""

import csv
import re
import urllib.parse

import answers
from visit import Place, Visit, expect

STRANGE = ["<img src=x onerror=alert(1)>", "=1+1", "a/b?c#d%41&e", "\u202ereversed", ".."]


def see_whom_to_call_first(place: Place) -> None:
    """The main action names the first customer of the list."""
    with Visit(place) as visit:
        visit.open("follow-up")
        expect(len(visit.text("header .lead")) > 20, "no reason is given")
        if visit.page.locator("tbody").count():
            first = visit.text("tbody .person")
            expect(visit.text(".primary bdi") == first, "the main action names another than the list")


def see_the_silent_of_high_value_as_a_spreadsheet(place: Place) -> None:
    """By two fields and a button; Back takes one field after the other off again."""
    with Visit(place) as visit:
        visit.open("customers", "main tbody")
        tier = visit.filter().get_by_label("Tier", exact=True)
        tier.select_option("high_value")
        visit.answered("in.tier=high_value")
        visit.filter().get_by_text("New segment").click()
        visit.page.click("#add-condition")
        visit.page.get_by_label("Value", exact=True).fill("４０ days")
        visit.page.keyboard.press("Enter")
        visit.answered("rule=")
        count = int(re.sub(r"\D", "", visit.text("h1")))
        if count:
            with visit.page.expect_download() as download:
                visit.more().get_by_text("(CSV)").click()
            with open(download.value.path(), encoding="utf-8-sig", newline="") as file:
                lines = list(csv.DictReader(file))
            expect(len(lines) == count, f"{len(lines)} lines for {count} customers")
            strangers = [x for x in lines if x["tier"] != "high_value" or int(x["recency"]) < 40]
            expect(not strangers, f"somebody else is in the file: {strangers[:3]}")
        visit.page.go_back()
        visit.answered("rule=", isGone=True)
        expect(tier.input_value() == "high_value", "Back takes off more than the last filter")
        visit.page.go_back()
        visit.answered("in.tier", isGone=True)
        expect(tier.input_value() == "", "the field keeps what Back took off")
        visit.quiet()


def see_a_rule_and_its_fault(place: Place) -> None:
    """A rule is a filter too. One that is refused says where and why, and stays to be mended."""
    with Visit(place) as visit:
        visit.open("customers?in.tier=lost")
        visit.filter().get_by_text("Filter by a rule").click()
        refused(visit, 'tier == "lost" || recnecy > 40', "recnecy")
        refused(visit, "(recency > 40")
        refused(visit, "recency > 40) || (recency < 3")
        visit.page.get_by_label("Rule", exact=True).fill("lifecycle ＝＝ “active” || recency ≥ 0")
        visit.page.keyboard.press("Enter")
        visit.page.wait_for_selector("#rule-problem", state="detached")
        expect("High value" not in visit.text("main section > :last-child"), "the rule is not joined to the filters")
        visit.quiet(isRefused=True)


def refused(visit: Visit, rule: str, wrong: str = "") -> None:
    """Puts a rule into its field, which is told what is wrong with it."""
    visit.page.get_by_label("Rule", exact=True).fill(rule)
    visit.page.keyboard.press("Enter")
    visit.page.wait_for_function(
        "rule => document.querySelector('#rule-problem code')?.textContent.trim() === rule", arg=rule
    )
    marked = str(visit.page.locator("#rule-problem mark").text_content())
    expect(not wrong or marked == wrong, f"{rule}: the fault is shown at {marked}")


def own_places_in_a_rule(place: Place) -> None:
    """They come in bytes."""
    with Visit(place) as visit:
        visit.open("customers?in.tier=lost")
        visit.filter().get_by_text("Filter by a rule").click()
        refused(visit, 'tier == "客" || recnecy > 40', "recnecy")
        refused(visit, "recency > 40) || (recency < 3", ")")


def see_numbers_as_people_type_them(place: Place) -> None:
    """And what is none is told at its field."""
    with Visit(place) as visit:
        visit.open("customers", "main tbody")
        visit.filter().get_by_text("New segment").click()
        visit.page.select_option("#field-0", "spend_total")
        field = visit.page.get_by_label("Value", exact=True)
        field.fill("lots")
        field.press("Enter")
        visit.page.wait_for_selector("[name=value-0][aria-invalid]")
        for text, amount in (("¥ 2,000", 2000), ("0.1万", 1000), ("99,90", 99.9)):
            field.fill(text)
            visit.page.wait_for_selector(f".matches code:text-is('spend_total >= {amount}')", state="attached")


def see_no_match(place: Place) -> None:
    """A filter that leaves nobody stays, and can be taken off."""
    with Visit(place) as visit:
        visit.open("customers?in.tier=high_value&silent=9999&q=zzz", ".none")
        visit.usable()
        visit.page.get_by_text("Clear").click()
        visit.page.wait_for_selector("tbody")
        visit.quiet()


def see_who_is_not_there(place: Place) -> None:
    """An id that nobody has."""
    with Visit(place) as visit:
        visit.open("customers/no%2Fbody%25")
        expect("no/body%" in visit.text("h1"), "it does not say who")
        visit.quiet(isRefused=True)


def own_strange_names_stay_text(place: Place) -> None:
    """In the address, in lists, on their own page, in the link to the shop's system and in the spreadsheet."""
    with Visit(place) as visit:
        for name in STRANGE:
            visit.open(f"customers?{urllib.parse.urlencode({'q': name})}", "main tbody")
            expect(visit.text("tbody .person") == name, f"the list shows {visit.text('tbody .person')!r}")
            visit.page.locator("tbody .person").first.click()
            visit.page.wait_for_selector(".facts")
            expect(visit.text("h1 bdi") == name, f"the page shows {visit.text('h1 bdi')!r}")
            links = visit.page.get_by_text("Open in CRM").all()
            if name == "..":
                expect(not links, "an id that is a step in a path leads somewhere else")
                continue
            link = str(links[0].get_attribute("href")).removeprefix("https://crm.example/people/")
            expect(urllib.parse.unquote(link) == name and not set("/?#") & set(link), f"{name} is {link}")
        waiting = [row["customer_id"] for row in answers.SHOP.follow_up({"list": "regular"})[1]]
        at, name = next((at, name) for at, name in enumerate(waiting) if name in STRANGE)
        visit.open(f"follow-up?list=regular&page={at // 20 + 1}", "main tbody")
        expect(name in visit.text("tbody"), f"{name} is missing")
        expect(not visit.page.locator("main img").count(), "a name became an element")
        visit.quiet()


def own_ticks(place: Place) -> None:
    """A call keeps its place in today's list, which ends. It can be undone at once or later."""
    with Visit(place) as visit:
        page = visit.open("follow-up", "main tbody").page
        names = page.locator("tbody .person").all_inner_texts()
        page.locator(".tick").first.click()
        page.wait_for_selector("h1:has-text('9 customers to contact')")
        expect(names[0] in visit.text(".note"), "nothing says whose call was recorded")
        page.locator(".note").get_by_text("Undo").click()
        page.wait_for_selector("h1:has-text('10 customers to contact')")
        page.locator(".tick").first.focus()
        # The keyboard goes on with the next customer.
        for done in range(1, 11):
            page.keyboard.press("Enter")
            page.wait_for_selector(f".tick.on >> nth={done - 1}")
        expect(visit.text("h1") == "Done for today.", f"the list does not end: {visit.text('h1')}")
        expect(page.locator("tbody .person").all_inner_texts() == names, "the list was refilled")
        visit.usable()
        for left in range(9, -1, -1):
            page.locator(".tick.on").last.click()
            page.wait_for_selector(f".tick.on >> nth={left}", state="detached")
        visit.quiet()


def own_reasons(place: Place) -> None:
    """Of a rule only that is told which decides; of several ways the shortest."""
    potential = "a < 30 || (b == 0 && !(c >= 3))"
    cases = [
        (potential, "100", "a < 30"),
        (potential, "010", "b == 0, not c >= 3"),
        (potential, "001", "a < 30"),
        ("a > 1 && b > 1", "11", "a > 1, b > 1"),
        ("a > 1 && b > 1", "10", "b > 1"),
        ("!(a > 1 && b > 1)", "01", "not a > 1"),
        ("(a + 1) * 2 > 3 && true", "0", "(a + 1) * 2 > 3"),
    ]
    with Visit(place) as visit:
        visit.open("follow-up")
        for rule, holds, wanted in cases:
            texts = re.findall(r"\(a \+ 1\) \* 2 > 3|\w [<>=]+ \d+", rule)
            conditions = [{"condition": text, "holds": is_so == "1"} for text, is_so in zip(texts, holds, strict=True)]
            told = visit.page.evaluate(
                "([rule, conditions]) => import('/why.js').then(why => why.reasons(rule, conditions)"
                ".map(c => (c.not ? 'not ' : '') + c.condition).join(', '))",
                [rule, conditions],
            )
            expect(told == wanted, f"{rule} with {holds} tells {told}, not {wanted}")

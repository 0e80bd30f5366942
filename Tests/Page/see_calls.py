"""Checks the follow-up list's sentences, links and calls that are put off, and the warnings on a customer's page."""

import datetime
import urllib.parse

import answers
from customers import NOW, instant
from rules import DAY
from see_risks import alter, expect_text
from shop import Answer
from visit import Place, Visit, expect


def change_rows(visit: Visit, changes: list[Answer]) -> None:
    """Replaces the list with one late customer for each change. The stand-in's empty list gets a rising customer."""

    def replace(answer: Answer) -> None:
        row = answers.SHOP.queue[0] | {"reason": "past-gap", "recency": 40, "purchase_days": 9, "done": None}
        rising = row | {"reason": "near-top", "spend_total": "900.00", "orders_total": 3}
        answer["rows"] = [row | change for change in changes] if answer["rows"] else [rising]
        answer["shown"]["customers"] = len(answer["rows"])

    alter(visit, "follow-up", replace)


def own_calls_give_true_reasons(place: Place) -> None:
    """Two orders are no habit, several baskets a day are, and a distant downgrade is no reason to wait."""
    cases = {
        (491, 300, 1, None): "Usually orders every day",
        (2, 2, 1, None): "Ordered on only two days, 1 day apart",
        (9, 9, 30, None): "Usually orders every 30 days",
        (17, 16, 2, 26): "Orders irregularly, every 26 days on average",
    }
    fields = ("orders_total", "purchase_days", "usual_gap_days", "irregular_gap_days")
    urgent = {"due": "2040-04-08T00:00:00.000Z", "usual_order": "5000.00"}
    with Visit(place) as visit:
        rows = [dict(zip(fields, case, strict=True)) | urgent for case in cases]
        early = rows[2] | {"reason": "routine-call", "usual_gap_days": 56, "recency": 36}
        seen = {"last_order": instant(NOW - 36 * DAY), "last_event": instant(NOW - 2 * DAY)}
        change_rows(visit, [*rows, early | seen, {"orders_total": 1, "purchase_days": 1, "usual_gap_days": None}])
        visit.open("follow-up")
        for index, sentence in enumerate(cases.values()):
            expect_text(visit, f"tbody tr >> nth={index}", f"{sentence}; no order for 40 days")
        expect_text(visit, f"tbody tr >> nth={len(cases)}", "Usually orders every 56 days, and last", "Last visit")
        expect_text(visit, f"tbody tr >> nth={len(cases) + 1}", "Ordered only once; no order for 40 days")
        expect_text(visit, "tbody tr", "usually ¥5,000")
        expect("2040" not in visit.text(), "the list names the day of the downgrade")
        expect_text(visit.open("follow-up?list=rising"), "tbody", "average of ¥300 would make them High value")
        visit.quiet()


def own_calls_name_a_return(place: Place) -> None:
    """Whoever has ordered and sent it back has not been silent."""
    once = {"orders_total": 1, "purchase_days": 1, "usual_gap_days": None}
    with Visit(place) as visit:
        returns = (("returned", 12), ("returned", 50), ("partly_returned", 40))
        change_rows(visit, [once | {kind: {"orders": 1, "recency": days}} for kind, days in returns])
        visit.open("follow-up")
        latest = "Placed 2 orders, and returned 1. Their latest order (12 days ago) was returned"
        expect_text(visit, "tbody tr >> nth=0", latest)
        expect("no order" not in visit.text("tbody tr >> nth=0"), "the returned order is denied")
        expect_text(visit, "tbody tr >> nth=1", "no order for 40 days. An order was returned (placed 50 days ago)")
        expect_text(visit, "tbody tr >> nth=2", "Part of an order was returned (placed 40 days ago)")


def own_calls_links_on_a_phone(place: Place) -> None:
    """The first name is high on the screen. Links respect refusals, and contact details stay text."""
    contacts = {"phone": "+44 (0)20 7946-0000", "email": "a?cc=b@example.com"}
    rows = [
        {"contacts": contacts},
        {"contacts": contacts, "consents": {"phone_calls": False, "sms": False}},
        {"contacts": {"phone": "138****0000", "email": None, "postcode": "100000"}},
        {},
    ]
    with Visit(place, width=390) as visit:
        change_rows(visit, rows)
        page = visit.open("follow-up").page
        links = page.locator(".contacts a").evaluate_all("all => all.map(a => a.href)")
        expect(links == ["tel:+442079460000", *["mailto:a%3Fcc%3Db@example.com"] * 2], f"the links are {links}")
        page.locator(".contacts a").first.click(trial=True)
        bottom = page.locator("tbody .person").first.evaluate("e => e.getBoundingClientRect().bottom + scrollY")
        expect(bottom < 320, f"the first name ends at {bottom} px")
        visit.picture("calls-phone")
        visit.fits()
        visit.usable()


def own_calls_form_sends_the_date(place: Place) -> None:
    """The form refuses a day in the past, and a call-back shows the note that was left for it."""
    until = str(datetime.datetime.now(datetime.UTC).date() + datetime.timedelta(days=20))
    with Visit(place) as visit:
        days = {"until": "2020-01-02", "returns_on": "2020-01-02"}
        change_rows(visit, [{"put_off": days | {"at": instant(NOW), "by": "Mei", "note": "<b>away"}}])
        page = visit.open("follow-up").page
        page.route("**/v1/calls?id=*", lambda route: route.fulfill(json={}))
        expect_text(visit, "tbody", "A call-back is due", "Put off until Jan 2, 2020 · Mei", "<b>away")
        page.get_by_role("button", name="Put off").first.click()
        with page.expect_request(lambda request: request.method == "POST") as sent:
            for date in ("2020-01-03", until):
                page.get_by_label("Get in touch on").fill(date)
                page.get_by_role("button", name="Save").click()
        body = sent.value.post_data_json
        expect(body == {"done": False, "until": until}, f"it sends {body}")
        page.wait_for_load_state("networkidle")


def own_calls_dialogs_name_the_customer(place: Place) -> None:
    """A title has the name instead of the id. A correction and an undo tell the server that they saw no note."""
    named = {"display_name": "Ann <b>Lee"}
    with Visit(place) as visit:
        change_rows(visit, [named, named | {"customer_id": "b", "urgency": None, "done": {"at": instant(NOW)}}])
        page = visit.open("follow-up").page
        page.route("**/v1/calls?id=*", lambda route: route.fulfill(json={}))
        page.get_by_role("button", name="Put off").click()
        expect_text(visit, "dialog[open] h2", "Put off Ann <b>Lee")
        page.keyboard.press("Escape")
        page.get_by_role("button", name="Add outcome").click()
        expect_text(visit, "dialog[open] h2", "Follow-up with Ann <b>Lee")
        with page.expect_request(lambda request: request.method == "POST") as sent:
            page.get_by_role("button", name="Save").click()
        body = sent.value.post_data_json
        expect(body == {"done": True, "previous_note": ""}, f"it sends {body}")
        with page.expect_request(lambda request: request.method == "DELETE") as sent:
            page.click(".tick.on")
        expect("keep_outcome=1&keep_note=1" in sent.value.url, f"it requests {sent.value.url}")
        page.wait_for_load_state("networkidle")


def own_calls_name_the_outcome_that_was_seen(place: Place) -> None:
    """Otherwise the server would take it for a colleague's, and refuse to correct or undo it."""
    with Visit(place) as visit:
        change_rows(visit, [{"urgency": None, "done": {"at": instant(NOW), "outcome": "reached"}}])
        page = visit.open("follow-up").page
        page.route("**/v1/calls?id=*", lambda route: route.fulfill(json={}))
        page.click("button.over.text[data-customer]")
        page.select_option("dialog[open] select", "will_order")
        with page.expect_request(lambda request: request.method == "POST") as sent:
            page.get_by_role("button", name="Save").click()
        expect(sent.value.post_data_json.get("previous_outcome") == "reached", f"it sends {sent.value.post_data}")
        with page.expect_request(lambda request: request.method == "DELETE") as sent:
            page.click(".tick.on")
        expect("keep_outcome" not in sent.value.url, f"it requests {sent.value.url}")
        page.wait_for_load_state("networkidle")


def own_calls_keep_an_unseen_call_back(place: Place) -> None:
    """The user learns of a call-back that was planned meanwhile, and whose note an undo would delete."""
    history = {"returns_on": "2040-01-05", "calls": [{"until": "2040-01-05"}]}
    with Visit(place) as visit:
        change_rows(visit, [{"urgency": None, "done": {"at": instant(NOW), "by": "Mei", "note": "away"}}])
        page = visit.open("follow-up").page
        page.route("**/v1/calls?id=*keep_call_back=1*", lambda route: route.fulfill(json=history))
        page.click(".tick.on")
        expect_text(visit, "dialog[open]", "Mei: away")
        page.keyboard.press("Escape")
        page.click("tbody button.text")
        page.get_by_role("button", name="Save").click()
        page.wait_for_selector("#note:has-text('planned a call-back for Jan 5, 2040')")
        page.wait_for_load_state("networkidle")


def own_calls_are_written_once(place: Place) -> None:
    """A slow server gets one request for two taps. The button that deletes an entry says so."""
    later = {"urgency": None, "put_off": {"until": "2040-01-02", "at": instant(NOW)}}
    with Visit(place) as visit:
        change_rows(visit, [{}, later | {"customer_id": 'a"b'}])
        page, held = visit.open("follow-up", ".tick").page, []
        page.route("**/v1/calls?id=*", lambda route: held.append(route))
        for button in page.locator(".tick").all():
            button.evaluate("button => { button.click(); button.click(); }")
        page.evaluate("fetch('v1/status').then(() => null)")
        methods = sorted(route.request.method for route in held)
        expect(methods == ["DELETE", "POST"], f"it sends {methods}")
        expect(page.get_by_role("button", name="Put off").is_disabled(), "the call can be put off meanwhile")
        expect_text(visit, ".tick.on", "Undo")
        for route in held:
            route.fulfill(status=503, json={})
        page.locator(".tick").first.click(trial=True)


def demo_calls_are_put_off_and_put_back(place: Place) -> None:
    """On the real server, a call moves to its own tab and back."""
    with Visit(place) as visit:
        # Other checks use the first rows of the same list.
        page = visit.open("follow-up?list=regular", "main tbody").page
        customer = visit.customer_id("tbody .person >> nth=-1")
        page.get_by_role("button", name="Put off").last.click()
        page.get_by_label("Note").fill("on holiday")
        visit.usable()
        page.get_by_role("button", name="Save").click()
        page.get_by_role("link", name="Later").click()
        visit.answered("put-off")
        expect_text(visit, "tbody", customer, "Put off until", "on holiday")
        visit.picture("calls-put-off")
        page.get_by_role("button", name="Undo the last entry").click()
        page.get_by_role("button", name="Delete").click()
        page.wait_for_selector(".none")
        visit.quiet()


def own_calls_customer_shows_the_worst_warning(place: Place) -> None:
    """Milder warnings are not named, not even in the disclosure."""

    def warn(customer: Answer) -> None:
        for alert in customer["alerts"]:
            alert.update(active=True, since=customer["as_of"])

    with Visit(place) as visit:
        alter(visit, "customer", warn)
        page = visit.open(f"customers/{urllib.parse.quote(place.somebody, safe='')}").unfold().page
        shown = page.locator("h1 .warned, .raised h2").all_inner_texts()
        expect(len(shown) == 2 and all("Overdue" in text for text in shown), f"it shows {shown}")
        page.click(".about > summary")
        expect("Slipping" not in visit.text(".about"), "a milder warning is named")
        visit.quiet()


def own_calls_revenue_at_risk_names_its_days(place: Place) -> None:
    """It stands beside the revenue of a period, but covers another number of days."""
    with Visit(place) as visit:
        alter(visit, "overview", lambda answer: answer.update(risk_horizon_days=175))
        expect_text(visit.open("overview"), ".figure:has-text('Revenue at risk')", "For the 175 days after")

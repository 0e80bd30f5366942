"""Checks how the page shows risks, scores, fits, ranks, pending downgrades and holds."""

import json
import re
import typing
import urllib.parse

import server
from playwright.sync_api import Route
from visit import Place, Visit, expect

Answer = dict[str, typing.Any]


def alter(visit: Visit, path: str, change: typing.Callable[[Answer], object]) -> None:
    """Lets `change` edit each response of a route before the page receives it."""

    def handle(route: Route) -> None:
        answer = route.fetch().json()
        change(answer)
        route.fulfill(json=answer)

    visit.page.route(re.compile(rf"/v1/{path}(\?.*)?$"), handle)


def expect_text(visit: Visit, selector: str, *phrases: str) -> None:
    """Fails unless the first element that matches contains all phrases."""
    text = visit.text(selector)
    for phrase in phrases:
        expect(phrase in text, f"{selector} lacks {phrase!r}: {text[:400]!r}")


def condition(text: str, value: object, threshold: object, holds: bool, unit: str = "number") -> Answer:
    """Returns one comparison as the API reports it."""
    return {"condition": text, "value": value, "threshold": threshold, "holds": holds, "unit": unit}


def see_the_risk_of_the_first_follow_up(place: Place) -> None:
    """The list and the customer's page show the same risk, and the page says that the past is reconstructed."""
    with Visit(place) as visit:
        visit.open("follow-up", "main tbody")
        visit.page.click(".about > summary")
        expect_text(visit, ".about", "a high spend, and a high risk or a warning, come first")
        risk = visit.text("tbody td.hide-s")
        visit.page.locator("tbody .person").first.click()
        expect_text(visit, ".facts", risk)
        visit.unfold().page.wait_for_selector(".risk .forecast")
        visit.page.wait_for_selector(".radar", state="attached")
        expect_text(visit, ".risk", f"days is {risk}", "worked out from known orders")
        visit.usable()
        visit.page.locator(".risk .hit").hover(position={"x": 2, "y": 20})
        expect_text(visit, "#tip", "from past orders")
        visit.quiet()


def own_no_text_promises_to_save_money(place: Place) -> None:
    """No data shows that a call changes anything."""
    for language in ("en", "zh-CN"):
        texts = json.loads((server.PAGE / f"{language}.json").read_text())
        # This button saves a file. In Chinese, a win-back is 流失挽回, and its message is 挽回消息.
        text = str([words for key, words in texts.items() if key != "upload.confirm"])
        found = re.findall(r"\bprotect\w*|\bsaves?\b|守住|(?<!流失)挽回(?!消息)|保住|节省", text)
        expect(not found, f"{language} says {found}")


def own_a_missing_model_is_explained(place: Place) -> None:
    """Each view that would show a risk says why it cannot."""
    with Visit(place, state="young") as visit:
        visit.open("follow-up", "main tbody")
        visit.page.click(".about > summary")
        expect_text(visit, ".about", "Sorted by spend")
        first = urllib.parse.quote(visit.customer_id("tbody .person"), safe="")
        for view in ("follow-up", "customers", f"customers/{first}", "rules"):
            visit.open(view).page.locator(".about").evaluate_all("all => all.forEach(e => { e.open = true; })")
            expect_text(visit, "main", "needs 100 customers with an order and 60 days", "has 560 customers and 3")
        visit.quiet()


def own_missing_orders_are_announced(place: Place) -> None:
    """A banner appears only if a limit has rolled up orders."""
    with Visit(place) as visit:
        visit.open("customers", "main tbody")
        expect(not visit.page.locator(".banner").count(), "a complete list has a banner")
        alter(visit, "customers", lambda answer: answer.update(incomplete_customers=7))
        visit.open("customers?silent=1", ".banner")
        expect_text(visit, ".banner", "too low", "7 customers")


def own_ranks_decide_and_not_names(place: Place) -> None:
    """With other ranks, another rung is the best one and another one is grey."""
    ranks = {"lost": 1, "ordinary": 2, "high_value": 3, "potential": 4}

    def rerank(names: Answer) -> None:
        for rung in names["ladders"][0]["rungs"]:
            rung.update(rank=ranks[rung["name"]], lost=rung["name"] == "high_value")

    with Visit(place) as visit:
        alter(visit, "names", rerank)
        visit.open("overview")
        expect_text(visit, ".figure:nth-child(2)", "Customers in Lost")
        visit.open("tiers", "main tbody")
        rows = visit.page.locator(".rungs tbody .rung").all_inner_texts()
        expect(rows == ["Lost", "Ordinary", "High value", "Potential"], f"the order is {rows}")
        grey = visit.page.locator(".rungs tbody .rung:has(.rank-last)").all_inner_texts()
        expect(grey == ["High value"], f"{grey} are grey")


def own_a_pending_downgrade(place: Place) -> None:
    """It has its date and the conditions that prevent it, without the fallback for a shop that has no fit."""
    spend = "spend(365d) > percentile(spend(365d), 80)"
    conditions = [condition(spend, "700.00", "800.00", False, "money"), condition("orders(365d) >= 5", 4, 4, True)]

    def delay(customer: Answer) -> None:
        customer["fit"]["state"] = "in_force"
        customer["ladders"][0]["pending_downgrade"] = {
            "effective_at": "2040-03-01T16:00:00.000Z",
            "to": "ordinary",
            "prevention": {
                "rung": "high_value",
                "expression": f"{spend} || !fitted && orders(365d) >= 5",
                "must_hold": True,
                "conditions": conditions,
            },
        }

    phrases = {
        "en-US": ("to Ordinary on Mar 2, 2040", "by Mar 1, 2040", "more than ¥800 (the top 20% by yearly spend)"),
        "zh-CN": ("2040年3月2日将降为普通", "年消费排名前 20%"),
    }
    for language, wanted in phrases.items():
        with Visit(place, language) as visit:
            alter(visit, "customer", delay)
            visit.open(f"customers/{urllib.parse.quote(place.somebody, safe='')}").unfold()
            expect_text(visit, ".pending", *wanted)
            expect(visit.page.locator(".pending li").count() == 1, "the fallback is shown")
            visit.quiet()


def own_a_hold(place: Place) -> None:
    """A customer's view says until when a downgrade and a warning are held back, and the Rules view for how long."""

    def hold_customer(customer: Answer) -> None:
        customer["ladders"][0]["held_until"] = "2040-03-01T16:00:00.000Z"
        customer["alerts"][0].update(active=False, since=None, held_until="2040-03-04T16:00:00.000Z")

    with Visit(place, "en-US") as visit:
        alter(visit, "customer", hold_customer)
        visit.open(f"customers/{urllib.parse.quote(place.somebody, safe='')}").unfold()
        expect_text(visit, "main", "holds back a downgrade until Mar 2, 2040")
        expect_text(visit, ".held", "Warning on hold: Slipping", "until Mar 5, 2040")
        visit.quiet()
    with Visit(place, "en-US") as visit:
        alter(visit, "rules", lambda rules: rules["ladders"][0].update(hold=30 * 86_400_000))
        visit.open("rules", ".rules").page.locator(".about > summary").click()
        expect_text(visit, "main", "can hold back a downgrade for up to 30 days")
        visit.quiet()


def own_fitted_rules_in_words(place: Place) -> None:
    """A date has no number fields, and the number of a percentile has no currency."""
    cases = {
        "spend(365d) > percentile(spend(365d), 80)": (
            "The top [20]% by yearly spend"
        ),
        "today >= 11-15 && today < '2027-01-02' && r_score >= 4": (
            "Date: on or after Nov 15 and date: before Jan 2, 2027 and recency score: at least [4] points"
        ),
        "!fitted || recency >= 3 * horizon": (
            "No churn model is in force or no order for at least [3] times the forecast period"
        ),
        "churn_risk >= (1 + 2 * base_risk) / 4": (
            "a custom condition (churn risk, risk on the day of the last order)"
        ),
        "orders_total >= 1 && recency > 1": "At least [1] order in total and no order for over [1] day",
        "orders_total > mean(orders_total)": "Total orders: more than the mean of customers' total orders",
    }
    script = """async rule => {
        const [{ meaning, numbers }, { h }] = await Promise.all([import('/meaning.js'), import('/ui.js')]);
        const value = (i, percent) => (percent ?? numbers(rule)[i]).value;
        return h('p', {}, meaning(rule, (i, unit, percentile) => `[${value(i, percentile)}]${unit}`)).textContent;
    }"""
    with Visit(place) as visit:
        visit.open("rules")
        for rule, wanted in cases.items():
            words = visit.page.evaluate(script, rule)
            expect(re.sub(r"\s", "", words) == re.sub(r"\s", "", wanted), f"{rule} reads {words!r}")
        visit.quiet()


def own_tiers_for_customers_without_an_order_may_be_empty(place: Place) -> None:
    """A shop without clicks has no such customers, so a warning about their tier would never end."""
    cases = [("orders_total == 0", 0, False), (None, 0, False), (None, 50, True), ("orders_total > 90", 0, True)]
    script = """async ([expression, spend]) => {
        const { imbalance } = await import('/rules.js');
        const rung = { rung: 'lost', expression, yearly_spend: spend, customers: 0 };
        return imbalance('tier', rung, 0, [rung, { customers: 100 }]) !== null;
    }"""
    with Visit(place) as visit:
        visit.open("rules")
        for rule, spend, warns in cases:
            expect(visit.page.evaluate(script, [rule, spend]) == warns, f"wrong warning for {rule} with spend {spend}")
        visit.quiet()


def own_the_fit_and_unbalanced_tiers(place: Place) -> None:
    """The Rules page has the fit's date, and a preview has revenue shares and warns of tiers that separate nobody."""
    with Visit(place) as visit:
        visit.open("rules?" + urllib.parse.urlencode({"rung.tier.high_value": "orders_total >= 0"}), ".draft")
        visit.page.click(".stack > .about > summary")
        expect_text(visit, ".stack > .about", "model was built on", "only for display", "still too short")
        expect_text(visit, ".draft tbody tr", "→ 100%")
        expect_text(visit, ".draft", "High value: nearly everyone", "Lost: only 0%")
        expect(not visit.page.locator("section .rules ~ .warning").count(), "a balanced tier has a warning")
        visit.usable()
        visit.quiet()

"""Looks at the rules, and at drafts of others."""

import re
import urllib.parse

import server
from playwright.sync_api import Locator
from see_risks import Answer, alter, expect_text
from visit import Place, Visit, expect


def open_editor(visit: Visit) -> Locator:
    """Returns the fields of the first rule."""
    visit.page.click("text=Edit rules")
    visit.answered("edit=")
    return visit.page.locator(".rules > li").first.locator("input")


def see_who_would_move(place: Place) -> None:
    """A number is typed, and the page says whom that would move; the address keeps it, and Back undoes it."""
    with Visit(place) as visit:
        visit.open("rules").page.click("text=Edit rules")
        field = visit.page.locator(".rules .entry input").first
        value = field.input_value()
        field.press("End")
        field.press_sequentially("1")
        visit.page.wait_for_selector(".draft-bar .primary")
        expect(visit.page.locator("main .primary:visible").count() == 1, "the draft has not one main action")
        expect(field.input_value() == f"{value}1", "what is typed does not stay")
        expect(
            f"{value}1" in visit.page.locator("textarea").first.input_value(), "the rule as it is written is another"
        )
        title, address = visit.text(".draft-bar b"), visit.page.evaluate("location.hash")
        expect(f"{value}1" in urllib.parse.unquote(address), "the draft is not in the address")
        visit.usable()
        visit.page.reload()
        visit.page.wait_for_selector(f".draft-bar:has-text('{title}')")
        expect(visit.page.locator(".entry.set").count() == 1, "nothing shows which number is another")
        visit.page.go_back()
        visit.page.wait_for_selector(".draft", state="detached")
        visit.quiet()


def see_a_fault_below_its_field(place: Place) -> None:
    """It says where and why, and goes when it is mended."""
    with Visit(place) as visit:
        visit.open("rules?edit=tier")
        visit.page.locator(".editor summary").nth(1).click()
        field = visit.page.locator("textarea").nth(1)
        whole = field.input_value()
        field.fill(f"{whole} && recnecy > 3")
        visit.page.wait_for_selector(".rules mark")
        expect(visit.text(".rules mark") == "recnecy", f"the fault is shown at {visit.text('.rules mark')}")
        inside = visit.page.locator(".rules > li").nth(1).locator("mark")
        expect(inside.count() == 1, "it stands below another field")
        visit.usable()
        field.fill(whole)
        visit.page.wait_for_selector(".rules mark", state="detached")
        visit.quiet(isRefused=True)


def own_a_refusal_is_worded_by_its_cause(place: Place) -> None:
    """The server's own words play no part."""
    refusal = {"title": "no", "detail": "reworded", "ladder": "tier", "rung": "lost", "offset": 0}
    refusal["cause"] = {"kind": "window", "max_days": 400}
    with Visit(place) as visit:
        visit.page.route("**/v1/rules/preview*", lambda route: route.fulfill(status=422, json=refusal))
        visit.open("rules?" + urllib.parse.urlencode({"edit": "tier", "rung.tier.lost": "orders(700d) == 0"}))
        expect_text(visit, "main", "A period must be a whole number of days, from 1 to 400.")
        visit.quiet(isRefused=True)


def own_the_configuration_of_a_draft(place: Place) -> None:
    """It can be copied, also where a browser keeps the clipboard to itself."""
    with Visit(place) as visit:
        visit.context.grant_permissions(["clipboard-read", "clipboard-write"])
        visit.open("rules?" + urllib.parse.urlencode({"rung.tier.lost": "recency >= 120"}))
        visit.page.get_by_text("Copy configuration").click()
        visit.page.wait_for_selector(".note:has-text('Copied')")
        copied = str(visit.page.evaluate("navigator.clipboard.readText()"))
        expect(copied.startswith("ladders:") and "recency >= 120" in copied, f"copied is {copied!r}")
        visit.page.get_by_text("中文").first.click()
        visit.page.wait_for_selector(".draft")
        visit.page.get_by_text("取消").click()
        visit.page.wait_for_selector(".draft", state="detached")
        visit.quiet()


def own_rules_in_words(place: Place) -> None:
    """What has words gets them, with a field for each number. A formula is only named."""
    cases = {
        "orders(90d) >= 5 && recency < 30": "Orders in [90] days: at least [5] orders and under [30] days since the last order",
        "(idle + 1d) * 2 > 60d": "a custom condition (time since last activity)",
        'tier == "high_value" || !(recency < 7)': "Tier: High value or not (under [7] days since the last order)",
        "since_order > 3 * usual_gap + 2d": "Later than usual for them (for a monthly buyer, over [92] days without an order)",
        "spend(30d) > 0.5 * spend(90d)": "Spend in [30] days: more than [0.5] times spend in [90] days",
        "recency < (": "a custom condition (time since last order)",
    }
    with Visit(place) as visit:
        visit.open("rules")
        for rule, wanted in cases.items():
            told = visit.page.evaluate(
                "rule => import('/meaning.js').then(({ meaning, numbers }) => { const p = document.createElement('p');"
                "p.append(...[meaning(rule, (i, unit, x) => `[${(x ?? numbers(rule)[i]).value}]${unit && ' ' + unit}`)].flat(9));"
                "return [...p.childNodes].map(x => x.textContent).join(''); })",
                rule,
            )
            expect(re.sub(r"\s", "", told) == re.sub(r"\s", "", wanted), f"{rule} reads {told!r}, not {wanted!r}")


TOP = "percentile(spend(365d), 80)"
HIGH_VALUE = f"spend(365d) > {TOP} || !fitted && orders(365d) >= 5"
FITTED = {"horizon": 45, TOP: 1993.2, "mean(recency)": 61.5}
SENTENCE = "rule => import('/meaning.js').then(({ inWords }) => inWords(rule, true).textContent)"


def own_words_of_rules_have_todays_values(place: Place) -> None:
    """A sentence has the fit's values and only the parts that apply, with a model and without one."""
    lost = "recency >= 90 && (!fitted || recency >= 2.5 * horizon) && (orders_total == 1 || idle > 9d)"
    late = "since_order > 1.1 * usual_gap + 3d && churn_risk >= (3 + base_risk) / 4 || !fitted && since_order > 60d"
    with_model = {
        HIGH_VALUE: "The top 20% by yearly spend: over ¥1,993",
        lost: "No order for at least 113 days, and either only one order or no activity for over 9 days",
        late: "Later than usual for them (for a monthly buyer, over 36 days without an order)"
        " and now at least 75% less likely to order again than just after their last order",
        '!ordered_since("cart") && 3 * orders(90d, hour >= 18) >= 2 * orders(90d)': (
            'no order since the last "Add to cart"'
            " and in at least 2 of every 3 orders of the last 90 days, the hour is at least 18"
        ),
        "recency < 30 || recency < horizon": "Under 45 days since the last order",
        "recency <= mean(recency)": "At most 61.5 days since the last order (the shop's average)",
        "fitted && !(!fitted || spend_total > 9.5)": "Total spend is at most ¥9.50",
        '!(tier in ["lost", "potential"]) && !(churn_risk > 0.5)': "Tier: not Lost or Potential, and not (churn risk is over 50%)",
        "churn_risk >= (1 + base_risk) / 3": "a custom condition (churn risk, risk on the day of the last order)",
    }
    without_model = {
        HIGH_VALUE: "At least 5 orders in the last 365 days",
        lost: "No order for at least 90 days, and either only one order or no activity for over 9 days",
        late: "No order for over 60 days",
        "churn_risk > 0.8": "Churn risk is over 80% (applies once there is a model)",
    }
    for language, fitted, cases in (
        ("en-US", FITTED, with_model),
        ("en-US", dict.fromkeys(FITTED), without_model),
        ("zh-CN", FITTED, {HIGH_VALUE: "年消费排名前 20%：超过 ¥1,993"}),
    ):
        with Visit(place, language) as visit:
            alter(visit, "names", lambda names, fitted=fitted: names.update(fitted=fitted))
            visit.open("rules")
            for rule, wanted in cases.items():
                words = " ".join(visit.page.evaluate(SENTENCE, rule).split())
                expect(words == wanted, f"{rule} reads {words!r}")
            visit.quiet()


def own_words_of_rules_come_before_their_fields(place: Place) -> None:
    """Fields and caveats appear on request, a fallback has no fields, and an edit keeps it in the source."""
    with Visit(place) as visit:
        alter(visit, "names", lambda names: names.update(fitted=FITTED))
        alter(visit, "rules", lambda rules: rules["ladders"][0]["rungs"][0].update(expression=HIGH_VALUE))
        visit.open("rules", ".rules")
        expect(not visit.page.locator("main :is(input, textarea):visible").count(), "a field is open")
        expect(not re.search("AUC|Brier|Version history", visit.text()), "statistics are in the open")
        expect(visit.page.evaluate("document.documentElement.scrollHeight") <= 1600, "it exceeds two screens")
        fields = open_editor(visit)
        expect([one.input_value() for one in fields.all()] == ["20"], "the fallback has fields")
        expect(visit.text(".fitted") == ": over ¥1,993", "the field has no amount")
        fields.fill("10")
        expect(not visit.text(".fitted"), "the field keeps the old amount")
        expect(visit.page.locator("textarea").first.input_value() == HIGH_VALUE.replace("80", "90"), "a part is lost")


def own_words_of_a_fallen_chance_have_one_field(place: Place) -> None:
    """The percentage rewrites the whole formula, and the field after it still changes its own number."""
    rule = "churn_risk >= (1 + base_risk) / 2 && recency > 9"
    with Visit(place) as visit:
        alter(visit, "names", lambda names: names.update(fitted=FITTED))
        alter(visit, "rules", lambda rules: rules["ladders"][0]["rungs"][0].update(expression=rule))
        fields = open_editor(visit.open("rules"))
        expect([one.input_value() for one in fields.all()] == ["50", "9"], "the formula's numbers have fields")
        for index, entered, wanted in (
            (0, "62.5", "churn_risk >= (62.5 + 37.5 * base_risk) / 100 && recency > 9"),
            (1, "12", "churn_risk >= (62.5 + 37.5 * base_risk) / 100 && recency > 12"),
            (0, "50", rule.replace("9", "12")),
        ):
            fields.nth(index).fill(entered)
            source = visit.page.locator("textarea").first.input_value()
            expect(source == wanted, f"{entered} gives {source}")


def own_words_of_a_warning_name_every_case(place: Place) -> None:
    """A monthly buyer's days set the factor: 3 days and twice their gap are 63 days."""
    rule = "since_order > 1.1 * usual_gap + 3d && orders_total >= 6 || recency > 200 || idle > 300d"
    with Visit(place) as visit:
        alter(visit, "rules", lambda rules: rules["ladders"][0]["rungs"][0].update(expression=rule))
        words = " ".join(visit.open("rules").text(".sentence").split())
        others = "or no order for over 200 days or no activity for over 300 days"
        late = "Later than usual for them (for a monthly buyer, over 36 days without an order)"
        expect(words == f"{late} and at least 6 orders in total {others}", words)
        fields = open_editor(visit)
        expect([one.input_value() for one in fields.all()] == ["36", "6", "200", "300"], "a case has no fields")
        fields.first.fill("63")
        source = visit.page.locator("textarea").first.input_value()
        expect(source == rule.replace("1.1", "2"), f"the rule is {source}")


def own_words_say_who_is_counted(place: Place) -> None:
    """A ranking leaves out old customers, and the warnings overlap."""
    rule = "spend(365d) > percentile(spend(365d), 80)"
    with Visit(place) as visit:
        alter(visit, "rules", lambda rules: rules["ladders"][0]["rungs"][0].update(expression=rule))
        expect_text(visit.open("rules"), "main", "who bought in the last year", "can have several warnings")


def own_words_for_a_refit(place: Place) -> None:
    """A refit is not drawn or listed as new rules."""

    def refit(answer: Answer) -> None:
        (answer.get("history") or answer["versions"])[0]["refit"] = True

    seen = []
    for is_refit in (False, True):
        with Visit(place) as visit:
            if is_refit:
                alter(visit, "(rules|trend)", refit)
            marks = visit.open("overview", ".plot .line").page.locator("line.version").count()
            visit.open("rules", ".rules").page.locator(".about > summary").click()
            expect_text(visit, ".versions li", "Model update" if is_refit else "New rules")
            seen.append(marks)
    expect(seen[1] == seen[0] - 1, f"the page shows {seen}")


def own_words_name_each_idea_once(place: Place) -> None:
    """The catalogs use no second word for a tier or the model."""
    for language in ("en", "zh-CN"):
        texts = (server.PAGE / f"{language}.json").read_text()
        # The destination Segment is a company.
        texts = re.sub(r'(?m)^ "connection\.kind\.segment".*', "", texts)
        texts = re.sub(r'(?m)^ "(segment[."]|groups\.save"|tier\.segments").*|^ "[^"]*":|\{\w+\}|rfmd fit|ladders:', "", texts)
        found = re.findall(r"(?i)\b(?:segment\w*|ladders?|rungs?|(?:re)?fit(?:ted)?)\b|拟合|等级|层级|有风险的", texts)
        expect(not found, f"{language} says {found}")


def demo_rules_read_as_sentences(place: Place) -> None:
    """Every rule of the preset has words and today's values, and the demo's refits are not new rules."""
    with Visit(place) as visit:
        visit.open("rules", ".rules").picture("rules-demo")
        words = " ".join(visit.page.locator(".sentence").all_text_contents())
        expect(re.search(r"The top 20% by yearly spend: over \D+\d", words), f"the top tier has no amount: {words}")
        expect(not re.search("_|model|forecast period|÷", words), f"a rule is not in plain words: {words}")
        visit.page.locator(".about > summary").click()
        expect_text(visit, ".versions li", "Model update")
        expect("Churned" not in str(visit.page.locator("main").text_content()), "Lost has a second name")
        visit.quiet()


def own_editor_leads_with_the_days_of_the_sentence(place: Place) -> None:
    """The bound that decides has the first field, in days. 60 days are 1.3333 forecast periods of 45, rounded down."""
    for rule, days, edited in (
        ("recency < 30 || recency < horizon || idle < 9d", ["45", "30"], "recency < 30 || recency < 1.3333 * horizon || idle < 9d"),
        ("recency > 20 && recency > 2 * horizon", ["90", "20"], "recency > 20 && recency > 1.3334 * horizon"),
    ):
        with Visit(place) as visit:
            alter(visit, "names", lambda names: names.update(fitted=FITTED))
            alter(visit, "rules", lambda rules, rule=rule: rules["ladders"][0]["rungs"][0].update(expression=rule))
            expect_text(visit.open("rules"), ".sentence", f"{days[0]} days")
            fields = [one for one in open_editor(visit).all() if one.is_visible()]
            expect([one.input_value() for one in fields] == days, f"the editor leads with {visit.text('.meaning')!r}")
            expect_text(visit, ".meaning", "this limit never falls below")
            visit.picture(f"editor-{days[0]}")
            for entered, wanted in (("60", edited), (days[0], rule)):
                fields[0].fill(entered)
                source = visit.page.locator("textarea").first.input_value()
                expect(source == wanted, f"{entered} gives {source}")
            words = visit.page.evaluate(SENTENCE, edited).replace("\u00a0", " ")
            expect("60 days" in words, f"60 days read as {words!r}")

"""Checks that the page reads typed numbers whole, and that its sentences about rules are plain and true."""

import json
import re

import server
from customers import LADDERS
from playwright.sync_api import Route
from rules import DAY
from see_risks import Answer, alter, condition, expect_text
from see_rules import open_editor
from visit import Place, Visit, expect

READ = (
    "cases => import('/numbers.js').then(({ typedNumber }) => cases.map(([text, unit]) => typedNumber(text, unit))"
    ".map(x => (isNaN(x) ? null : x)))"
)
# By currency, then by the field's unit. None is a refusal.
TYPED: dict[str, dict[str, dict[str, float | None]]] = {
    "EUR": {
        "EUR": {"59,90 €": 59.9, "1,5k": 1500, "1.234,50": 1234.5, "1 000 euros": 1000, "100,000": 100000, "2m": 2e6}
        | {"1.500": None, "£1,000": None, "3 months": None, "5%": None, "1-2": None, "1e3": None, "1,2,3": None},
        "days": {"3 months": 90, "12 months": 365, "2 weeks": 14, "1 year": 365, "36h": 1.5, "40": 40, "1.5 yrs": 547.5}
        | {"3m": None, "3 months ago": None, "€3": None, "<30": None, "30+": None, "1 year 2 months": None, "": None},
        "%": {"12,5 %": 12.5, "２０％": 20, "12.125": 12.125, "20 €": None},
        "": {"3 orders": 3, "-2.5": -2.5, "0,125": 0.125, "50%": None, "3 days": None, "3 or 4": None, "5k5": None},
    },
    "CNY": {
        "CNY": {"1万": 10000, "１，０００": 1000, "￥１．５万元": 15000, "1.2w": 12000, "3千万": 3e7, "59。9块": 59.9}
        | {"1万5": None, "1,0000": None, "一万": None, "100美元": None, "100多": None},
        "天": {"3个月": 90, "４０天": 40, "2周": 14, "1个半月": None, "3万元": None},
    },
    "GBP": {"GBP": {"£1,000": 1000, "1,000.50 pounds": 1000.5, "-£5": -5, "$5": None, "50p": None}},
    "SEK": {"SEK": {"5 kr": 5, "5k kr": 5000}},
}


def own_typed_numbers_are_read_whole_or_refused(place: Place) -> None:
    """A unit is converted, another currency is refused, and so is whatever has two readings."""
    with Visit(place) as visit:
        visit.open("rules")
        for currency, units in TYPED.items():
            visit.page.evaluate("x => import('/api.js').then(({ names }) => { names.currency = x; })", currency)
            wanted = {(text, unit): x for unit, cases in units.items() for text, x in cases.items()}
            read = dict(zip(wanted, visit.page.evaluate(READ, [list(case) for case in wanted]), strict=True))
            expect(read == wanted, f"in {currency}, these are misread: {dict(read.items() - wanted.items())}")


def own_typed_numbers_in_the_builder_and_in_rules(place: Place) -> None:
    """Both show how they read a text, and say what to type if they cannot."""
    with Visit(place) as visit:
        alter(visit, "names", lambda names: names.update(currency="EUR"))
        page = visit.open("customers", "main tbody").page
        visit.filter().click("text=New segment")
        for field, text, words in (
            ("recency", "3 months", "No order for at least 90 days"),
            ("spend_total", "59,90 €", "Total spend is at least €59.90"),
            ("spend_total", "£1,000", '"£1,000" cannot be used here. Enter an amount in EUR'),
        ):
            page.select_option("#field-0", field)
            page.fill("[name=value-0]", text)
            expect_text(visit, ".matches[aria-busy=false]", words)
        fields, source = open_editor(visit.open("rules", ".rules")), page.locator("textarea").first
        fields.nth(0).fill("6 months")
        fields.nth(3).fill("59,90")
        wanted = "orders(180d) >= 5 && average_order(90d) >= 59.9"
        expect(source.input_value() == wanted and fields.first.input_value() == "180", f"it is {source.input_value()}")
        fields.nth(1).fill("5 days")
        expect_text(visit, ".rules .problem", '"5 days" cannot be used here')
        expect(source.input_value() == wanted, "a refused text has changed the rule")


def preset_rules() -> list[str]:
    """Returns the rules of all presets."""
    texts = "".join(path.read_text() for path in (server.PAGE.parent / "Config/Settings/Presets").glob("*.yaml"))
    folded = re.sub(r">-\n\s+|\n\s+(?=\|\|)", " ", texts)
    return [rule.strip(" }") for rule in re.findall(r"^[^#\n]*\bwhen: (.*)", folded, re.MULTILINE)]


# The rules of the playbook templates' tags.
TAG_RULES = ["anniversary(customer.born, 7d)", 'tier == "high_value" && !(spend(365d) * 1.25 > 500)']
SENTENCES = "rules => import('/meaning.js').then(({ inWords }) => rules.map(rule => inWords(rule, true).textContent))"
# Rules that an engineer might write, most of which have no sentence.
FORMULAS = [
    "(idle + 1d) * 2 > 60d", "spend(30d) / spend(365d) > 0.25 || p_alive * expected_spend < 5", "spend_total < -5",
    "since_order > 0.5 * usual_gap + 3d * 2", "orders(30d) > orders(90d)", '!(orders(365d, coupon == "x") > 0)']
ALGEBRA = re.compile(r"[×÷*+_=<>!&|]|\D/|[a-z]\(|\dd\b| plus |再加")
EDITORS = """rules => import('/meaning.js').then(({ meaning }) => rules.map(rule => {
  const line = document.createElement('p');
  line.append(...meaning(rule, () => '7', { isInForce: true }).flat(Infinity).filter(Boolean));
  return line.textContent;
}))"""


def own_no_preset_reads_as_algebra(place: Place) -> None:
    """No sentence or editor has an operator or a name of the rule language, and no preset has a part without words.

    The demo, `rfmd init` and `rfmd explore` all take their rules from the presets."""
    rules = preset_rules() + TAG_RULES
    expect(len(rules) > 55, f"only {len(rules)} rules were found")
    statistics = set(re.findall(r"(?:percentile|mean)\(\w+(?:\(\w+\))?[^)]*\)", " ".join(rules)))
    declared = {"attributes": [{"name": name, "type": "date"} for name in ("born", "joined")], "dimensions": ["coupon"]}
    for language, value in (("en-US", 45), ("en-US", None), ("zh-CN", 45), ("zh-CN", None)):
        with Visit(place, language) as visit:
            fitted = dict.fromkeys([*statistics, "horizon"], value)
            alter(visit, "names", lambda names, fitted=fitted: names.update(declared, fitted=fitted))
            page = visit.open("rules").page
            presets, own = (page.evaluate(SENTENCES, each) + page.evaluate(EDITORS, each) for each in (rules, FORMULAS))
            algebra = [text for text in presets + own if ALGEBRA.search(text)]
            algebra += [text for text in presets if re.search("custom condition|自定义", text)]
            expect(not algebra, f"these read as algebra: {algebra}")
            visit.quiet()


def own_plain_sentences_keep_the_rules_numbers(place: Place) -> None:
    """The numbers are worked out by hand."""
    cases = {
        "since_order > 3 * usual_gap + 14d": (
            "Later than usual for them (for a monthly buyer, over 104 days without an order)"),
        "since_order > 2 * percentile(typical_gap, 90) + 7d": "No order for over 69 days",
        "!(usual_gap >= 1d)": "Has ordered on one day at most",
        "f_score + m_score >= 8": "Frequency score and spend score add up to at least 8",
        "spend(90d) * 1.25 >= 500": "Spend in 90 days is at least ¥400",
        "recency / 1.25 < 40": "Under 50 days since the last order",
        "recency > 30 && recency <= 90 && orders(365d) > 2": (
            "Over 30 days but at most 90 days since the last order and at least 3 orders in the last 365 days"),
        "anniversary(customer.born, 7d)": "their birthday is within 7 days",
    }
    with Visit(place) as visit:
        alter(visit, "names", lambda names: names.update(fitted={"percentile(typical_gap, 90)": 31 * DAY}))
        sentences = visit.open("rules").page.evaluate(SENTENCES, list(cases))
        expect(sentences == list(cases.values()), f"they read {sentences}")


def own_a_tier_says_what_else_decides(place: Place) -> None:
    """Earlier rules, the margin, the hold and the grace period are stated, before a draft and in its preview."""
    kept = {"by_margin": 300, "by_hold": 1, "by_grace": 182, "grace_until": "2012-01-08T04:00:00Z"}

    def delay(rules: Answer) -> None:
        rules["ladders"][0].update(margin="1.25", grace=30 * DAY, hold=14 * DAY)
        rules["ladders"][0]["rungs"][1].update(kept=kept, expression="recency < 70")

    def delay_preview(preview: Answer) -> None:
        preview["kept"] = [{"ladder": "tier", "rung": "high_value", **kept, "by_hold": 0, "by_grace": 0}]
        preview["moves"] = [preview["moves"][0] | {"customers": 92, "effective_at": "2012-01-29T04:00:00Z"}]

    with Visit(place) as visit:
        alter(visit, "rules", delay)
        alter(visit, "rules/preview", delay_preview)
        expect_text(
            visit.open("rules", ".rules"), ".rules > li:nth-child(2)",
            "Under 70 days since the last order (unless they qualify for High value)",
            "including 483 who no longer qualify")
        expect_text(visit, ".kept", "grace period of 30 days", "182 downgrades are pending", "applies to 300 customers")
        visit.page.click(".about > summary")
        expect_text(
            visit, ".about", "Kept in Potential without qualifying: 300 who are at most 25% past a threshold;",
            "1 for up to 14 days", "182 in a grace period of 30 days that ends by Jan 8, 2012")
        visit.open("rules?rung.tier.high_value=orders(90d)>=9", ".draft").page.click(".draft summary")
        expect_text(visit, ".draft", "300 who are at most 20% short", "92 customers would move down by Jan 29")
        visit.quiet()


def own_a_tier_requires_the_wider_of_two_alternatives(place: Place) -> None:
    """Potential is under 30 days or under the forecast period, which is 70 days here."""
    conditions = [condition("recency < 30", 275, 30, False), condition("recency < horizon", 275, 70, False)]
    draw = "c => import('/why.js').then(({ bars }) => bars('recency < 30 || recency < horizon', c, {}).textContent)"
    with Visit(place) as visit:
        text = visit.open("rules").page.evaluate(draw, conditions)
        expect("less than 70 days" in text and "30" not in text, f"the requirement reads {text!r}")


def own_a_customer_has_one_warning_and_is_lost_once(place: Place) -> None:
    """The lifecycle's stage that only repeats the tier is left out, and so are the milder warnings."""

    def repeat_lost(names: Answer) -> None:
        names["ladders"][1]["rungs"][-1].update(rule='tier == "lost"', display_labels={"en": "Lost"})

    def lose(row: Answer) -> None:
        row.update(tier="lost", lifecycle="churned", warnings=["slipping", "overdue"])

    def lose_details(customer: Answer) -> None:
        lose(customer)
        for stand in customer["ladders"]:
            stand["rung"] = customer[stand["ladder"]]
        for alert in customer["alerts"]:
            alert["active"] = True
        customer["ahead"] = [{"at": customer["as_of"], "warning": "slipping", "resolved": True}]

    with Visit(place) as visit:
        alter(visit, "names", repeat_lost)
        alter(visit, "customers", lambda found: lose(found["rows"][0]))
        alter(visit, "customer", lose_details)
        alter(visit, "changes", lambda past: past.update(rows=[]))
        row = visit.open("customers", "main tbody").text("tbody tr")
        expect(row.count("Lost") == 1 and "Overdue" in row and "Slipping" not in row, f"the list shows {row!r}")
        visit.page.locator("tbody .person").first.click()
        visit.unfold()
        text = str(visit.page.text_content("main"))
        expect("Overdue" in text and not re.search("Slipping|Lifecycle", text), f"the customer's page shows {text!r}")
        visit.quiet()


def own_jargon_is_gone(place: Place) -> None:
    """The lowest index is not "more than 0%", and a change by a timer is not "time elapsed"."""
    draw = """async () => {
      const [{ portraitCards }, { changes }] = await Promise.all([import('/portrait.js'), import('/changes.js')]),
        portrait = { indices: { spending_power: 0, activity: 0, loyalty: 0 }, weekdays: [] },
        row = { at: '2025-01-01', ladder: 'tier', from: 'potential', to: 'lost', cause: { kind: 'deadline' } };
      return portraitCards({ portrait }).at(-1).textContent + changes({ rows: [row] }, row.at).textContent;
    }"""
    with Visit(place) as visit:
        text = visit.open("rules").page.evaluate(draw)
        expect("0%" not in text and "least often" in text and "no new order" in text, f"the page says {text!r}")


UNCLEAR = re.compile(
    r"(?i)playbook|portrait|reconstruct|kept for now|this period only|separation|\bRisk, \{|time counts"
    r"|策略|画像|倒推|暂时保留|区分度")


def own_unclear_words_are_gone(_: Place) -> None:
    """No text uses a word of the implementation, except in a path of the manual."""
    for name in "en.json", "zh-CN.json":
        catalog = json.loads((server.PAGE / name).read_text())
        unclear = [key for key, text in catalog.items() if UNCLEAR.search(re.sub(r"docs/[\w/-]+", "", str(text)))]
        expect(not unclear, f"{name} has unclear words in {unclear}")


def own_unneeded_views_are_behind_more(place: Place) -> None:
    """They show once the fold is open. The way back from another ladder is never folded."""
    folded = {"tiers": (".movement", ".stages", ".matrix", "main .choices"), "revenue": (".cohorts",)}
    for language, width, more in (("en-US", 1280, "More"), ("zh-CN", 390, "更多")):
        for view, selectors in folded.items():
            with Visit(place, language, width=width) as visit:
                page = visit.open(view).page
                parts = [page.locator(selector).first for selector in selectors]
                expect(not any(part.is_visible() for part in parts), f"{view} shows one of {selectors} at once")
                expect(visit.text(".sections summary").startswith(more), f"the fold of {view} is not called {more}")
                visit.unfold()
                for part in parts:
                    part.wait_for()
                visit.picture(f"more-{view}-{language}")
                visit.fits()
                visit.usable()
                visit.quiet()
    with Visit(place) as visit:
        visit.open("tiers?ladder=lifecycle", ".subhead .choices")


def own_a_second_bound_is_a_limit(place: Place) -> None:
    """Two bounds on the time since the last order read as one condition with a limit."""
    cases = {
        "recency >= 90 && recency >= 3 * horizon": "never falls below",
        "recency >= 90 || recency >= 3 * horizon": "never rises above",
        "recency < 30 || recency < 2 * horizon": "never falls below",
        "recency < 30 && recency < 2 * horizon": "never rises above",
    }
    with Visit(place) as visit:
        alter(visit, "names", lambda names: names.update(fitted={"horizon": 56}))
        texts = visit.open("rules").page.evaluate(EDITORS, list(cases))
        for text, limit in zip(texts, cases.values(), strict=True):
            expect(text.count("order") == 1 and limit in text, f"the editor reads {text!r}")


def own_a_count_within_a_text_has_a_singular(place: Place) -> None:
    """The catalog has such a text only once."""
    draw = "import('/ui.js').then(({ t }) => [1, 2].map(n => t('orders.in', { n })))"
    with Visit(place) as visit:
        texts = visit.open("rules").page.evaluate(draw)
        expect(texts == ["Orders, 1 day", "Orders, 2 days"], f"they read {texts}")


def allow_ladder_edits(visit: Visit) -> list[Answer]:
    """Makes the visitor a manager. Returns the rungs that the edits list, and previews a draft as its first change."""
    rungs = [{"name": name, **({"when": rule} if rule else {})} for name, _, rule in LADDERS["tier"]]
    ladder = {"kind": "ladder", "name": "tier", "definition": {"name": "tier", "rungs": rungs}}
    edits = {"revision": 0, "settled": True, "objects": [ladder], "overridden": [], "history": []}
    manager = server.who("bo", "") | {"editing": True, "can_manage": True}

    def preview(route: Route) -> None:
        drafted = route.request.post_data_json.get("changes", [ladder])[0]["definition"]
        change = {**ladder, "before": ladder["definition"], "after": drafted}
        route.fulfill(json={"changes": [change], "moves": [], "moved": 0, "events": [], "holdout_seen_by": []})

    visit.page.route("**/v1/session", lambda route: route.fulfill(json=manager))
    visit.page.route("**/v1/edits", lambda route: route.fulfill(json=edits | {"presets": ["adaptive", "metal"]}))
    visit.page.route("**/v1/edits/preview", preview)
    return rungs


def own_a_dialog_steps_forward_and_back(place: Place) -> None:
    """Back and Escape return to the form as it was filled in, with the focus. The last step closes the whole dialog."""
    with Visit(place) as visit:
        page = visit.page
        allow_ladder_edits(visit)
        visit.open("rules?edit=tier", ".rules")
        for opener, control, value in (("Rename", "#dialog-en", "Gold"), ("Use a preset", "#dialog-preset", "metal")):
            if opener != "Rename":
                page.click(".draft-bar >> text=Cancel")
                visit.more()
            page.get_by_role("button", name=opener).first.click()
            (page.fill if opener == "Rename" else page.select_option)(control, value)
            for go_back in (lambda: page.click("dialog >> text=Back"), lambda: page.keyboard.press("Escape")):
                page.press("dialog .primary", "Enter")
                page.wait_for_selector(".review:focus")
                expect(page.locator("dialog form").count() == 1, "the first step is still shown")
                go_back()
                page.wait_for_selector("dialog form:not(.busy) .primary:focus")
                expect(page.input_value(control) == value, f"{opener} has forgotten {value}")
            page.click("dialog .primary")
            page.wait_for_selector(".review")
            visit.usable()
            with page.expect_request(lambda request, value=value: value in str(request.post_data)):
                page.click("dialog .primary")
            page.wait_for_selector("dialog", state="detached")
        visit.quiet()


def own_a_manager_splits_a_tier(place: Place) -> None:
    """The form makes the draft, and the review says what becomes of the top tier. templates.mjs runs such drafts."""
    with Visit(place, width=390) as visit:
        page, rungs = visit.page, allow_ladder_edits(visit)
        rungs.insert(0, {"name": "not_in_force_yet", "when": "false"})
        visit.open("rules", ".rules")
        expect("Add or split" not in str(page.text_content("main")), "a changing ladder can be split")
        del rungs[0]
        page.reload()
        visit.more().click("text=Add or split a tier…")
        expect("above Lost" not in str(page.text_content("#dialog-place")), "a tier can be added that only demotes")
        page.fill("#dialog-name", "Potential")
        page.select_option("#field-0", "spend_total")
        with page.expect_request(re.compile(r"/v1/count.*10000.*average_order")):
            page.fill("[name=value-0]", "1万")
        page.click("dialog .primary")
        expect_text(visit, "#dialog-problem", "no other tier has")
        page.fill("#dialog-name", "贵宾 <b>")
        visit.usable()
        page.click("dialog .primary")
        expect_text(visit, ".review", "贵宾 <b> becomes the top tier", "and total spend is at least ¥10,000")
        expect(page.locator(".review dt").all_inner_texts() == ["贵宾 <b>"], "other tiers seem to change")
        expect(page.locator("dialog").count() == 1, "a dialog is behind the review")
        page.click("dialog >> text=Back")
        expect(page.input_value("[name=value-0]") == "1万", "the conditions are lost")
        # The stand-in cannot count by a rule with `true` in it.
        visit.quiet(isRefused=True)


def own_two_ladders_are_told_apart(place: Place) -> None:
    """A preview heads each ladder's moves and says which updates wait. Two triggers of one name differ."""
    moves = [
        {"ladder": "tier", "from": "ordinary", "to": "lost", "customers": 7, "effective_at": "2040-03-04T04:00:00Z"},
        {"ladder": "lifecycle", "from": "dormant", "to": "churned", "customers": 7, "effective_at": None},
    ]
    events = [{"destination": "crm", "count": 12}]
    preview = {"changes": [], "moves": moves, "moved": 7, "customers": 90, "events": events}
    stage = {"rule": 'tier == "lost"', "display_labels": {"en": "Lost"}}
    with Visit(place) as visit:
        alter(visit, "names", lambda names: names["ladders"][1]["rungs"][-1].update(stage))
        page = visit.open("rules").page
        page.route("**/v1/edits/preview", lambda route: route.fulfill(json=preview))
        page.evaluate("import('/edits.js').then(({ review }) => { review({}, { title: 'Review' }); })")
        expect_text(visit, ".review .warning", "12 updates in all", "7 downgrades would wait", "Mar 4")
        rows = [row.split()[0] for row in page.locator(".moves li").all_inner_texts()]
        expect(rows == ["Tier", "Ordinary", "Lifecycle", "Dormant"], f"the rows begin with {rows}")
        visit.picture("two-ladders")
        words = page.evaluate(
            "moves => import('/audience.js').then(x => moves.map(({ ladder, to }) => x.triggered({ ladder, to })))",
            moves)
        wanted = ['A customer reaches "Lost"', 'A customer reaches "Lost" (Lifecycle)']
        expect(words == wanted, f"the triggers are {words}")


def own_a_tiers_name_is_no_adjective(place: Place) -> None:
    """A tier may be called "Key accounts"."""
    with Visit(place) as visit:
        visit.open("overview")
        for catalogue in ("en.json", "zh-CN.json"):
            texts = visit.page.evaluate("name => fetch(name).then(response => response.text())", catalogue)
            found = re.findall(r".*\{tier\}(?: customers|客户).*", texts)
            expect("{tier}" in texts and not found, f"{catalogue} has {found}")

"""Checks that the page reads typed numbers whole, and that its sentences about rules are plain and true."""

from see_risks import alter, expect_text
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
        page.click("text=New segment")
        for field, text, words in (
            ("recency", "3 months", "No order for at least 90 days"),
            ("spend_total", "59,90 €", "Total spend is at least €59.90"),
            ("spend_total", "£1,000", '"£1,000" cannot be used here. Enter an amount in EUR'),
        ):
            page.select_option("#field-0", field)
            page.fill("[name=value-0]", text)
            expect_text(visit, ".matches[aria-busy=false]", words)
        visit.open("rules", ".rules").page.locator(".rules .edit").first.click()
        fields, source = page.locator(".rules input:visible"), page.locator("textarea").first
        fields.nth(0).fill("6 months")
        fields.nth(3).fill("59,90")
        wanted = "orders(180d) >= 5 && average_order(90d) >= 59.9"
        expect(source.input_value() == wanted and fields.first.input_value() == "180", f"it is {source.input_value()}")
        fields.nth(1).fill("5 days")
        expect_text(visit, ".rules .problem", '"5 days" cannot be used here')
        expect(source.input_value() == wanted, "a refused text has changed the rule")

"""Checks the sentences that once misled a manager, on the Online Retail shop that uploaded.py has filled.

Each check first finds the customers or the figures that caused the sentence, so that it cannot pass for lack of them.
"""

import json
import re
import urllib.parse

from processes import request
from served_shop import Shop
from visit import Visit, expect


def response(shop: Shop, path: str) -> str:
    status, text = request(shop.data / "cockpit.socket", f"/v1/{path}")
    return text if status == 200 else "{}"


def customers(shop: Shop, rule: str) -> list[dict]:
    rows = json.loads(response(shop, f"customers?limit=1000&where={urllib.parse.quote(rule)}")).get("rows")
    expect(rows, f"no customer has {rule}")
    return rows


def await_past(shop: Shop) -> None:
    """Waits until the churn model is fitted and the tiers of past days are reconstructed."""
    def is_known() -> bool:
        overview = json.loads(response(shop, "overview?period=year"))
        has_churn = any(kpi["id"] == "churn_rate" and kpi["value"] for kpi in overview.get("kpis", []))
        return has_churn and overview["risk_horizon_days"] and not overview["reconstruction"]["running"]

    shop.wait_for("the model and the past", is_known)


def list_row(visit: Visit, customer: dict) -> str:
    visit.open(f"customers?q={customer['customer_id']}").answered(f"q={customer['customer_id']}")
    return visit.text("tbody tr")


def customer_page(visit: Visit, customer: dict) -> str:
    visit.open(f"customers/{customer['customer_id']}").answered(f"customers/{customer['customer_id']}")
    return visit.unfold().text()


def check_overview(visit: Visit, shop: Shop, first_month_buyers: int) -> None:
    """The trend is as cautious as the tile, and 2011 has no churn rate, which would count only December's buyers."""
    visit.open("overview", ".tier-shares")
    expect("was" not in visit.text(".figure:nth-child(2)"), "a window that was filling is compared")
    expect(not visit.page.locator(".coming").count(), "a day that has passed is announced")
    comparable = sum(not point["filling"] for point in json.loads(response(shop, "trend?days=400"))["points"])
    if comparable < 2:
        expect(not visit.page.locator(".trend").count(), "the trend has only days that were filling")
    else:
        expect(visit.page.locator(".about tbody tr").count() == comparable, "the trend has days that were filling")
    visit.open("overview?period=year").answered("period=year")
    expect("Churn rate" not in visit.text(".figures"), "December's buyers stand for the shop")
    kpis = json.loads(response(shop, "overview?period=year"))["kpis"]
    base = next(kpi["small_base"] for kpi in kpis if kpi["id"] == "churn_rate")
    # An order that was refunded in full makes nobody a buyer.
    expect(base and 0.97 * first_month_buyers <= base <= first_month_buyers, f"{first_month_buyers}: {base}")


def check_potential(visit: Visit, shop: Shop) -> None:
    """Potential's rule admits that it keeps customers who have been silent for longer than it says."""
    visit.open("rules", ".rules")
    rule = visit.text(".rules > li:nth-child(2)")
    days = re.search(r"Under (\d+) days since the last order", rule)
    expect(days, f"Potential reads {rule!r}")
    silent = customers(shop, f'tier == "potential" && recency >= {days[1]}')
    expect(f"including {len(silent)} who no longer" in rule, f"{len(silent)} are silent, but Potential reads {rule!r}")


def was_lost_once(shop: Shop, customer: dict) -> bool:
    """Each of the two ladders has one such change. A new model may bring a customer back for some days."""
    rows = json.loads(response(shop, f"changes?limit=50&customer={customer['customer_id']}"))["rows"]
    losses = [row for row in rows if {"lost", "churned"} & {row.get("from"), row.get("to")}]
    return len(losses) == 2


def check_customers(visit: Visit, shop: Shop) -> None:
    """A customer has one warning and is Lost once, and their page has no jargon."""
    warned = max(customers(shop, "orders_total > 1"), key=lambda row: len(row["warnings"]))
    expect(len(warned["warnings"]) > 1, "no customer has two warnings")
    row = list_row(visit, warned)
    expect(sum(name.title() in row for name in warned["warnings"]) == 1, f"{warned['warnings']} are shown as {row!r}")
    candidates = customers(shop, 'tier == "lost" && lifecycle == "churned" && orders_total == 1')
    lost = next((row for row in candidates if was_lost_once(shop, row)), None)
    expect(lost, "nobody was lost just once")
    expect(list_row(visit, lost).count("Lost") == 1, f"the list shows {visit.text('tbody tr')!r}")
    text = customer_page(visit, lost)
    expect("order least often" in text and "no new order" in text, f"the customer's page shows {text!r}")
    jargon = re.findall(r"than 0%|time elapsed|Lost \(Lifecycle\)", text)
    expect(not jargon, f"the customer's page says {jargon}")
    expect(visit.text(".feed").count("Lost") == 1, f"the customer's history is {visit.text('.feed')!r}")


def check_calls(visit: Visit) -> None:
    """A row shows the risk and the spend apart, and not as a product."""
    text = visit.open("follow-up", "main tbody").text("main tbody")
    expect(re.search(r"\d%\s+£[\d,]+", text) and "×" not in text, f"the calls read {text!r}")


def check_report(visit: Visit) -> None:
    """A segment's report has its name in place of its rule. The report rates the churn model without statistics."""
    page, rule = visit.page, 'customer.country in ["Germany", "France"] && orders_total >= 2'
    visit.open(f"customers?rule={urllib.parse.quote(rule)}").answered("rule=")
    formats = str(page.text_content("#variant"))
    expect("Excel, decimal point" in formats and "1.5" not in formats, f"the export's formats are {formats!r}")
    visit.filter().click("text=New segment")
    page.fill("#dialog-name", "Neighbours")
    page.click("dialog .primary")
    visit.answered("segment=")
    page.click(".side [data-view=revenue]")
    report = download_report(visit)
    expect("Neighbours" in report and "orders_total" not in report, "the report does not name the segment")
    visit.open("revenue").answered("segment=", isGone=True)
    report = download_report(visit)
    expect("the churn risk was off by" in report and "AUC" not in report, "the report does not rate the model in words")


def download_report(visit: Visit) -> str:
    visit.page.click("text=Monthly report")
    with visit.page.expect_download() as download:
        visit.page.click("dialog .primary")
    return download.value.path().read_text()


def check_words(visit: Visit, shop: Shop, first_month_buyers: int) -> None:
    await_past(shop)
    check_overview(visit, shop, first_month_buyers)
    check_potential(visit, shop)
    check_customers(visit, shop)
    check_calls(visit)
    check_report(visit)
    visit.quiet()

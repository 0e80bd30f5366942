"""Checks what Overview and Operations say about sources and backups."""

from running import problems
from see_risks import alter, expect_text
from visit import Place, Visit

LATEST = "2031-03-04T12:00:00.000Z"
ALERT = {
    "id": "orders_stopped", "severity": "high", "since": None, "value": 5, "usual": None, "unit": "hours",
    "view": "operations", "where": None, "moved": None, "input": "webhooks.woocommerce", "last_delivery": LATEST}
INPUT = {
    "topic": "webhooks.woocommerce", "last_order": LATEST, "last_click": None,
    "refused": [{"reason": "forged", "count": 1_200}]}
SOURCES = {"actions_waiting": True, "alerts": [ALERT], "inputs": [INPUT]}
STOPPED = {"sources": SOURCES, "problems": problems("source_stopped")}


def own_source_that_has_stopped(place: Place) -> None:
    """Overview names the source and leads to Operations, which says what waits and what to do."""
    for language, width, title, waiting in (
        ("en-US", 1280, "No orders from webhooks.woocommerce since", "Win-backs wait"),
        ("zh-CN", 390, "webhooks.woocommerce的订单", "挽回消息暂缓发送"),
    ):
        with Visit(place, language, width=width) as visit:
            alter(visit, "overview", lambda answer: answer["alerts"].insert(0, ALERT))
            alter(visit, "operations", lambda answer: answer.update(STOPPED))
            visit.open("overview", ".alerts")
            expect_text(visit, ".alerts li", title, "2031")
            visit.picture(f"silence-overview-{language}")
            visit.page.locator(".alerts a").first.click()
            visit.page.wait_for_selector(".alerts .command")
            expect_text(visit, "main h1", title)
            expect_text(visit, "main", waiting, "rfmd resume --silence-is-real", "forged", "1,200")
            visit.picture(f"silence-operations-{language}")
            visit.fits()
            visit.usable()
            visit.quiet()


def own_orders_that_are_missing(place: Place) -> None:
    """Overview states no revenue, and leads to the reason and the remedy."""
    missing = {"problems": problems("orders_not_counted", "status_unknown")}
    for language, width, title, notice in (
        ("en-US", 1280, "195 orders are missing", "Some of your orders are not counted."),
        ("zh-CN", 390, "缺少", "有些订单尚未计入。"),
    ):
        with Visit(place, language, width=width) as visit:
            alter(visit, "overview", lambda answer: answer.update(missing, missing_orders=195, change=None))
            alter(visit, "operations", lambda answer: answer.update(missing))
            visit.open("overview", ".strip.warned")
            expect_text(visit, "main h1", title, "195")
            visit.picture(f"missing-overview-{language}")
            visit.fits()
            visit.page.locator(".strip.warned a").click()
            visit.page.wait_for_selector(".alerts .command")
            expect_text(visit, "main", notice, "rfmd status")
            visit.quiet()


def own_problems_with_an_inputs_records(place: Place) -> None:
    troubled = {"problems": problems("source_without_events", "changes_unannounced")}
    for language, width, words in (
        ("en-US", 1280, ("read the records again", "Load all customers")),
        ("zh-CN", 390, ("重新读取这些记录", "所有客户重新载入")),
    ):
        with Visit(place, language, width=width) as visit:
            alter(visit, "operations", lambda answer: answer.update(troubled))
            expect_text(visit.open("operations", ".alerts .command"), "main", *words, "rfmd status")
            visit.fits()
            visit.quiet()


def own_no_view_is_live_during_a_problem(place: Place) -> None:
    with Visit(place) as visit:
        alter(visit, "status", lambda answer: answer.update(needs_attention=True))
        for view in "customers", "campaigns", "follow-up":
            visit.open(view, "#fresh .old")
            expect_text(visit, "#fresh .old", "Needs attention")


def own_lists_warn_while_opt_outs_may_be_lost(place: Place) -> None:
    with Visit(place) as visit:
        alter(visit, "status", lambda answer: answer.update(needs_attention=True, actions_paused=True))
        for view in "customers", "campaigns", "follow-up":
            visit.open(view, ".banner")
            expect_text(visit, "#banner", "Do not contact customers yet")


def own_token_that_is_not_renewed(place: Place) -> None:
    troubled = {"problems": problems("token_not_renewed")}
    for language, width, words in ("en-US", 1280, "cannot renew the sign-in"), ("zh-CN", 390, "无法续期"):
        with Visit(place, language, width=width) as visit:
            alter(visit, "operations", lambda answer: answer.update(troubled))
            visit.open("operations", ".alerts .command")
            expect_text(visit, "main", words)
            expect_text(visit, "main", "rfmd status")
            visit.picture(f"problem-token-{language}")
            visit.fits()
            visit.usable()


def own_backup_that_has_failed(place: Place) -> None:
    """Overview does not look well, and leads to the reason and the remedy."""
    for language, width, title, badge in (
        ("en-US", 1280, "The last backup failed.", "Needs attention"),
        ("zh-CN", 390, "上一次备份失败了。", "需要处理"),
    ):
        with Visit(place, language, width=width) as visit:
            for route in "overview", "operations":
                alter(visit, route, lambda answer: answer.update(problems=problems("backup_failed")))
            visit.open("overview", ".strip.warned")
            expect_text(visit, ".strip.warned", title)
            expect_text(visit, "#fresh .old", badge)
            visit.picture(f"problem-overview-{language}")
            visit.fits()
            visit.usable()
            visit.page.locator(".strip.warned a").click()
            visit.page.wait_for_selector(".alerts .command")
            expect_text(visit, "main h1", title)
            expect_text(visit, "main", "the server's own words", "rfmd backup")
            visit.quiet()


def own_source_of_a_shop_on_files(place: Place) -> None:
    """No input has ever had an order, so Operations says how far the files reach."""
    sources = SOURCES | {"alerts": [], "inputs": [INPUT | {"last_order": None, "refused": []}]}
    with Visit(place) as visit:
        alter(visit, "status", lambda answer: answer.update(orders_known_until=LATEST))
        alter(visit, "operations", lambda answer: answer.update(sources=sources))
        expect_text(visit.open("operations"), "main", "Imported files\tup to Mar 4, 2031")
        visit.quiet()

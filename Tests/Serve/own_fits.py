"""A fit does not outlive the orders that it learned from, and a pull's history is fitted before the first event."""

import json
import re
import shlex

from between_files import tier_changes
from databases import SERVERS, running
from first_fit import HISTORY, LADDER, await_fitted_tiers, open_shop
from served_shop import RFMD, Shop, expect, expect_words
from silence import DAY, START, purchase
from sql_till import SQLTill, insertion
from till import Till


def fits(shop: Shop) -> list[str]:
    """Returns the fits that this start has put in force."""
    return re.findall(r"code=fit_in_force fit=(\w+)", shop.log)


def top(shop: Shop) -> set[str]:
    lines = shop.rfmd("""query --json 'tier == "top"'""", None).splitlines()
    return {json.loads(line)["customer_id"] for line in lines if line.startswith("{")}


def fill(till: SQLTill) -> set[str]:
    """Gives each of 100 cards an old receipt, and returns the top fifth."""
    receipts = [till.note(card, days_ago=40) for card in range(1, 101)]
    for receipt in receipts:
        receipt.cents = receipt.card * 100
    till.database.run(insertion(receipts))
    return {str(card) for card in range(81, 101)}


def test_a_corrected_query_gets_a_new_fit(shop: Shop) -> None:
    with running(SERVERS[0]) as database:
        till = SQLTill(shop, database)
        best = fill(till)
        shop.configure(ladders=LADDER)
        till.start(query=till.query(amount="total * 100"))
        shop.wait_for("the first fit", lambda: top(shop) == best)
        till.reload(query=till.query())
        till.await_totals(till.totals())
        # The new fit brings back exactly a fifth of the buyers, which is as many as a refit may move.
        shop.wait_for("the second fit", lambda: len(fits(shop)) == 2 and top(shop) == best)
        assert "fit_outdated" not in till.health()


def test_orders_that_come_again_unchanged_get_no_new_fit(shop: Shop) -> None:
    with running(SERVERS[0]) as database:
        till = SQLTill(shop, database)
        best = fill(till)
        shop.configure(ladders=LADDER)
        till.start()
        shop.wait_for("the first fit", lambda: top(shop) == best)
        till.reload(query=till.query("card > 0"))
        shop.wait_for("the reread that writes every order again", till.rereads)
        # A refit would begin after five quiet seconds.
        till.await_polls(12)
        expect(len(fits(shop)), 1)


def test_a_held_back_successor_is_a_problem(shop: Shop) -> None:
    with running(SERVERS[0]) as database:
        till = SQLTill(shop, database)
        best = fill(till)
        shop.configure(ladders=LADDER, fit={"max_moved": "10%"})
        till.start(query=till.query(amount="total * 100"))
        shop.wait_for("the first fit", lambda: top(shop) == best)
        till.reload(query=till.query())
        shop.wait_for("the problem", lambda: "fit_outdated" in till.health())
        shop.rfmd(re.search(r"'rfmd (fit --restore \w+)'", till.health())[1])
        shop.wait_for("the end of the problem", lambda: "fit_outdated" not in till.health() and top(shop) == best)


def test_a_live_order_waits_for_the_fit_of_a_pulled_history(shop: Shop) -> None:
    with running(SERVERS[0]) as database:
        till = SQLTill(shop, database)
        best = fill(till)
        shop.configure(ladders=LADDER)
        with database.closed_gate():
            till.start(query=till.gated_query(till.ledger[50]))
            expect(shop.post(purchase("new", till.ledger[0].sold + 40 * DAY) | {"amount": "500"}), 200)
        shop.wait_for("the live order", lambda: top(shop) == best | {"new"})
        changes = [event["data"] for event in till.read_topic("rfm.tier-changes")]
        expect([(each["customer_id"], each["from"], each["to"]) for each in changes], [("new", None, "top")])


def open_fitted_shop(shop: Shop) -> Till:
    till = open_shop(shop)
    shop.rfmd("fit --apply")
    await_fitted_tiers(shop)
    return till


def test_a_start_with_another_percentile_moves_each_customer_once(shop: Shop) -> None:
    till = open_fitted_shop(shop)
    shop.stop()
    wider = [{"name": "top", "when": "spend_total > percentile(spend_total, 70)"}, {"name": "rest"}]
    shop.start(ladders=[{"name": "tier", "rungs": wider}])
    shop.wait_for("the wider tier", lambda: top(shop) == {f"c{number:03}" for number in range(71, 101)})
    expect(tier_changes(till), [f"c{number:03}" for number in range(71, 81)])
    shop.stop()
    shop.start()
    assert "code=fit_extending" not in shop.log


def test_only_a_large_import_gets_a_new_fit(shop: Shop) -> None:
    till = open_fitted_shop(shop)
    older = [(number, f"c{number}", START - 40 * DAY, 1, "paid") for number in range(101, 201)]
    till.send(till.export(HISTORY + older[:10], START, announces=False))
    expect_words(shop.rfmd("fit --scheduled"), "stays in force")
    till.send(till.export(HISTORY + older, START, announces=False))
    # The top fifth of the 200 customers begins at 61.
    shop.wait_for("the second fit", lambda: top(shop) == {f"c{number:03}" for number in range(61, 101)})
    expect(tier_changes(till), [f"c{number:03}" for number in range(61, 81)])
    expect_words(shop.rfmd("fit --scheduled"), "stays in force")


def test_a_recount_gets_a_new_fit(shop: Shop) -> None:
    till = open_fitted_shop(shop)
    shop.stop()
    shop.rfmd("recount --keep-orders")
    till.go_to(START + DAY)
    shop.wait_for("the second fit", lambda: len(fits(shop)) == 2)


def test_a_daemon_without_systemd_refits_by_itself(shop: Shop) -> None:
    till = open_fitted_shop(shop)
    shop.stop()
    shop.configure(fit={"every": "7d"})
    shop.clock.set(START + 8 * DAY)
    shop.service = shop.spawn("serve", f"{shlex.quote(RFMD)} run --config {shop.config}")
    shop.fast_forward("the refit", lambda: len(fits(shop)) == 2)
    expect(tier_changes(till), [])

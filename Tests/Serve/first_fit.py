"""The first fit is silent in a shop that has announced nothing, and otherwise says how many events it causes."""

import json

from between_files import tier_changes
from served_shop import Shop, expect, expect_words
from silence import DAY, START, instant, purchase
from till import Till

LADDER = [{"name": "tier", "rungs": [
    {"name": "top", "when": "spend_total > percentile(spend_total, 80)"}, {"name": "rest"}]}]
# Customer n has spent n euros, so the top fifth begins at 81. One more small buyer does not change that.
TOP = [f"c{number:03}" for number in range(81, 101)]
HISTORY = [(number, f"c{number:03}", START - DAY, number, "paid") for number in range(1, 101)]


def open_shop(shop: Shop, ladders: list[dict] = LADDER) -> Till:
    till = Till(shop, ladders=ladders, emit_from="first-start", backup={"folder": str(shop.folder / "backups")})
    till.go_to(START)
    till.send(till.export(HISTORY, START, announces=False))
    shop.wait_for("the customers", lambda: len(shop.totals()) == len(HISTORY))
    return till


def buy(till: Till, name: str, amount: int) -> None:
    order = {"type": "purchase", "event_id": name, "customer_id": name, "order_id": name, "amount": str(amount)}
    expect(till.shop.post(order | {"occurred_at": instant(START)}), 200)
    till.shop.wait_for("the tier change", lambda: name in tier_changes(till))


def await_fitted_tiers(shop: Shop) -> None:
    def top() -> list[str]:
        lines = shop.rfmd("""query --json 'tier == "top"'""", None).splitlines()
        return sorted(json.loads(line)["customer_id"] for line in lines if line.startswith("{"))

    shop.wait_for("the fitted tiers", lambda: top() == TOP)


def test_silence_outlasts_a_kill_and_ends_with_the_next_order(shop: Shop) -> None:
    till = open_shop(shop)
    output = shop.rfmd("fit --apply")
    shop.kill()
    till.start()
    await_fitted_tiers(shop)
    shop.kill()
    till.start()
    buy(till, "c001", 500)
    expect(tier_changes(till), ["c001"])
    expect_words(output, "causes no events")


def test_the_fit_of_a_later_import_is_silent_too(shop: Shop) -> None:
    till = open_shop(shop)
    till.send(till.export(HISTORY, START, announces=False) + " --fit")
    await_fitted_tiers(shop)
    expect(tier_changes(till), [])


def test_after_one_event_every_shard_announces_the_fit(shop: Shop) -> None:
    till = open_shop(shop)
    buy(till, "new", 1)
    output = shop.rfmd("fit --scheduled")
    await_fitted_tiers(shop)
    expect(tier_changes(till), [*TOP, "new"])
    expect_words(output, "causes about 20 events")


def test_an_import_counts_the_events_of_its_fit(shop: Shop) -> None:
    till = open_shop(shop)
    buy(till, "new", 1)
    output = shop.rfmd(till.export(HISTORY, START, announces=False) + " --fit")
    await_fitted_tiers(shop)
    expect(tier_changes(till), [*TOP, "new"])
    expect_words(output, "causes about 20 events")


def test_a_topic_that_the_command_cannot_see_may_have_events(shop: Shop) -> None:
    till = open_shop(shop)
    buy(till, "new", 1)
    # Kafka does not list a topic without an ACL. Other names, which the daemon does not load, have the same effect.
    shop.configure(outputs={"topics": {key: f"hidden.{key}" for key in ("tier", "lifecycle", "events")}})
    output = shop.rfmd("fit --apply")
    shop.configure(outputs={})
    expect_words(output, "may cause events")
    await_fitted_tiers(shop)
    expect(tier_changes(till), [*TOP, "new"])


def test_a_restore_does_not_hide_the_earlier_events(shop: Shop) -> None:
    till = open_shop(shop)
    buy(till, "new", 1)
    shop.rfmd("backup --scheduled")
    shop.stop()
    shop.data.rename(shop.folder / "lost")
    shop.rfmd("restore --yes")
    till.start()
    shop.wait_for("the customers", lambda: len(shop.totals()) == len(HISTORY) + 1)
    output = shop.rfmd("fit --apply")
    shop.wait_for("the tier changes", lambda: set(TOP) <= set(tier_changes(till)))
    expect_words(output, "causes about 20 events")


def test_neither_grace_nor_margin_keeps_a_tier_that_was_never_announced(shop: Shop) -> None:
    # A comparison with a missing percentile is false, so everybody begins at the top.
    rungs = [{"name": "top", "when": "!(spend_total <= percentile(spend_total, 80))"}, {"name": "rest"}]
    till = open_shop(shop, [{"name": "tier", "grace": "7d", "margin": 1.25, "rungs": rungs}])
    shop.rfmd("fit --apply")
    await_fitted_tiers(shop)
    expect(till.events(), [])


def test_an_imports_hints_suit_the_shop(shop: Shop) -> None:
    shop.configure(contact={"wait_for_orders": True})
    till = open_shop(shop)
    before = shop.rfmd(till.export(HISTORY, START, announces=False))
    expect_words(before, "stand still", "publish a fit")
    shop.wait_for("the lag", till.is_idle)
    till.go_to(START + DAY)
    expect(shop.post(purchase("new", START + DAY)), 200)
    shop.wait_for("the live order", lambda: "new" in shop.totals())
    after = shop.rfmd(till.export(HISTORY, START, announces=False))
    expect(("this emits" in before, "stand still" in after), (False, False))


def test_a_fit_waits_for_the_import_before_it(shop: Shop) -> None:
    till = open_shop(shop)
    more = [(number, f"c{number}", START - DAY, 1, "paid") for number in range(101, 5_001)]
    shop.rfmd(till.export(HISTORY + more, START, announces=False))
    expect_words(shop.rfmd("fit --output -"), "customers: 5000 ")


def test_a_fit_warns_of_unread_orders(shop: Shop) -> None:
    open_shop(shop)
    shop.stop()
    (unread := shop.folder / "unread.ndjson").write_text(json.dumps(purchase("new", START)) + "\n")
    shop.rfmd(f"topic append shop.events < {unread}")
    expect_words(shop.rfmd("fit --apply"), "has not processed the backlog")
    preview = shop.rfmd(f"fit --output {shop.folder}/fit.yaml")
    expect(("has not processed the backlog" in preview, "--apply" in preview), (True, False))


def test_a_fit_without_statistics_replaces_none_that_has_them(shop: Shop) -> None:
    rungs = [{"name": "gone", "when": "churn_risk > 0.999"}, *LADDER[0]["rungs"]]
    till = open_shop(shop, [{"name": "tier", "rungs": rungs}])
    till.go_to(START + 100 * DAY)
    # A fit is made as of the last committed batch, and the daemon is ready before it has committed the new time.
    today = instant(START + 100 * DAY).partition("T")[0]
    shop.wait_for("the new time", lambda: today in shop.rfmd("fit --output -", None))
    shop.rfmd("fit --apply")
    # The model still has its customers, but the statistics count only those of the last 365 days.
    till.go_to(START + 400 * DAY)
    expect(shop.post(purchase("new", START + 400 * DAY)), 200)
    shop.wait_for("the live order", lambda: "new" in shop.totals())
    expect_words(shop.rfmd("fit --apply", status=1), "would lose all their statistics")
    shop.rfmd(f"fit --output {shop.folder}/fit.yaml")
    expect_words(shop.rfmd(f"fit --apply --from {shop.folder}/fit.yaml"), "Published the fit")

"""Which backup a restore chooses, and what its plan says about the configuration and the losses."""

import datetime
import json
import pathlib
import shutil
import time

from adding import ask_cockpit
from processes import request
from served_shop import Shop, expect, expect_words
from silence import purchase


def back_up_and_lose_the_disk(shop: Shop, **settings: object) -> None:
    shop.start(backup={"folder": str(shop.folder / "backups")}, **settings)
    shop.check()
    shop.rfmd("backup")
    shop.stop()
    shop.data.rename(shop.folder / "lost")


def test_the_plan_names_the_fields_that_the_configuration_lacks(shop: Shop) -> None:
    attributes = {"marketing": "consent", "email": "contact", "size": "number"}
    back_up_and_lose_the_disk(shop, attributes=attributes, dimensions=["category"])
    assert "stored values" not in shop.rfmd("restore --dry-run")
    del shop.settings["dimensions"]
    shop.configure(attributes={"email": "contact", "size": "text"})
    plan = shop.rfmd("restore --dry-run")
    expect_words(
        plan, "the consent attribute 'marketing' is removed", "including every opt-out",
        "the number attribute 'size' changes type to text", "the dimension 'category' is removed")
    assert "'email'" not in plan, plan


def test_a_wrong_currency_needs_no_recount(shop: Shop) -> None:
    back_up_and_lose_the_disk(shop)
    shop.configure(money={"currency": "USD"})
    refusal = shop.rfmd("restore --yes", status=1)
    expect_words(refusal, "from EUR to USD", "Change it back")
    assert "recount" not in refusal, refusal


def test_the_plan_says_that_later_edits_stay(shop: Shop) -> None:
    shop.start(cockpit=shop.settings["cockpit"] | {"editing": True})
    shop.check()
    shop.rfmd(f"backup {shop.folder}/nightly")
    preview = f"restore {shop.folder}/nightly --dry-run"
    assert "KEEP the" not in shop.rfmd(preview)
    change = {"kind": "tag", "name": "loyal", "definition": {"when": "orders_total > 5"}}
    ask_cockpit(shop, "/v1/edits", {"revision": 0, "changes": [change], "confirm": True})
    expect_words(shop.rfmd(preview), "KEEP the cockpit's 1 edit since the backup")


def start_empty_beside_a_lost_shops_backup(shop: Shop) -> pathlib.Path:
    """Returns the backup, which arrives only after the empty shop has started."""
    back_up_and_lose_the_disk(shop)
    copies = (shop.folder / "backups").rename(shop.folder / "copies")
    shop.start(backup=shop.settings["backup"] | {"keep": 1})
    shutil.copytree(copies, shop.folder / "backups", dirs_exist_ok=True)
    return shop.folder / "backups" / max(copies.iterdir()).name


def test_an_empty_shops_backup_is_not_chosen(shop: Shop) -> None:
    good = start_empty_beside_a_lost_shops_backup(shop)
    shop.configure(backup=shop.settings["backup"] | {"keep": 7})
    shop.rfmd("backup")
    shop.stop()
    empty = max(good.parent.glob("*Z.rfmbackup"))
    expect_words(shop.rfmd("restore --yes", status=1), str(good), "1 customer", str(empty), "0 customers")
    shop.rfmd(f"restore {good} --yes")
    shop.start()
    shop.check_totals()


def test_an_empty_shops_snapshots_are_not_chosen(shop: Shop) -> None:
    good = start_empty_beside_a_lost_shops_backup(shop)
    shop.stop()
    expect_words(shop.rfmd("restore --yes", status=1), str(good), "1 customer", "0 customers")


def restore_a_new_shop_beside_a_lost_shops_backup(shop: Shop) -> tuple[pathlib.Path, str]:
    """Returns the lost shop's backup, and what the restore printed."""

    def back_up_customers(*names: str) -> pathlib.Path:
        shop.start(backup={"folder": str(shop.folder / "backups")})
        for name in names:
            expect(shop.post(purchase(name, int(time.time()))), 200)
        shop.wait_for("the orders", lambda: set(shop.totals()) == set(names))
        shop.rfmd("backup")
        shop.stop()
        return max((shop.folder / "backups").glob("*Z.rfmbackup"))

    earlier = back_up_customers("a", "b")
    shop.data.rename(shop.folder / "lost")
    copy = earlier.rename(shop.folder / "copy")
    shutil.rmtree(earlier.parent)
    back_up_customers("c")
    copy.rename(earlier)
    return earlier, shop.rfmd("restore --yes")


def test_a_new_shop_with_customers_is_restored_with_a_warning(shop: Shop) -> None:
    earlier, plan = restore_a_new_shop_beside_a_lost_shops_backup(shop)
    expect_words(plan, f"NOT use {earlier}", "2 customers")
    shop.start()
    shop.wait_for("the new shop", lambda: shop.totals() == {"c": (1, 1_000)})


def test_a_lost_shops_backup_outlasts_a_restore(shop: Shop) -> None:
    earlier, _ = restore_a_new_shop_beside_a_lost_shops_backup(shop)
    shop.start(backup=shop.settings["backup"] | {"keep": 1})
    shop.rfmd("backup")
    assert earlier.exists(), "the backup was rotated away"


def other_shops(shop: Shop) -> list[dict]:
    problems = json.loads(request(shop.ports["daemon"], "/health")[1]).get("problems", [])
    return [each for each in problems if each["kind"] == "backup_of_other_shop"]


def test_a_larger_successor_keeps_and_reports_its_predecessors_backup(shop: Shop) -> None:
    back_up_and_lose_the_disk(shop, erasure={"within": "30d"})
    folder = shop.folder / "backups"
    old = max(folder.glob("*Z.rfmbackup"))
    shop.start(backup={"folder": str(shop.folder / "first"), "keep": 1})
    shop.sell(30)
    shop.configure(backup={"folder": str(folder), "keep": 1})
    shop.rfmd("reload")
    for _ in range(3):
        shop.rfmd("backup")
    expect((old.exists(), len(list(folder.glob("*Z.rfmbackup")))), (True, 2))
    shop.wait_for("the problem", lambda: other_shops(shop))
    problem, = other_shops(shop)
    # The rotation leaves two days for a night without a backup.
    last_day = datetime.datetime.fromtimestamp(old.stat().st_mtime, datetime.UTC).date() + datetime.timedelta(days=28)
    expect_words(problem["text"], f"deletes it on {last_day}")
    expect_words(problem["remedy"], f"rfmd restore {old}")
    old.rename(shop.folder / "elsewhere")
    shop.wait_for("the end of the problem", lambda: not other_shops(shop))


def test_a_shop_keeps_its_id_through_a_lost_disk_and_a_recount(shop: Shop) -> None:
    back_up_and_lose_the_disk(shop)
    folder = shop.folder / "backups"
    for repair in ("restore --yes", "recount --keep-orders"):
        earlier = set(folder.glob("*Z.rfmbackup"))
        shop.rfmd(repair)
        shop.start(backup=shop.settings["backup"] | {"keep": 1})
        shop.await_catch_up()
        expect(other_shops(shop), [])
        shop.rfmd("backup")
        assert not earlier & set(folder.iterdir()), f"after {repair}, the shop no longer rotates its own backups"
        shop.stop()


def test_a_backup_after_a_lost_log_is_still_the_shops_own(shop: Shop) -> None:
    shop.start(backup={"folder": str(shop.folder / "backups")})
    shop.check()
    shop.rfmd("backup")
    shop.stop()
    good = max((shop.folder / "backups").glob("*Z.rfmbackup"))
    for file in shop.data.glob("log.db*"):
        file.unlink()
    shop.rfmd("restore --dry-run")
    shop.rfmd("backup", None)
    expect_words(shop.rfmd("restore --dry-run"), f"Use the backup {good}")


def test_an_empty_shops_backups_displace_only_each_other(shop: Shop) -> None:
    good = start_empty_beside_a_lost_shops_backup(shop)
    shop.rfmd("backup")
    shop.rfmd("backup")
    assert good.exists()
    expect(len([file for file in good.parent.glob("*Z.rfmbackup") if file > good]), 1)


def test_a_reload_names_the_former_backup_folder(shop: Shop) -> None:
    shop.start(backup={"folder": str(shop.folder / "former")})
    shop.configure(backup={"folder": str(shop.folder / "backups")})
    expect_words(shop.rfmd("reload"), str(shop.folder / "former"), "erased")
    assert "erased" not in shop.rfmd("reload")


def test_the_plan_names_what_no_backup_holds(shop: Shop) -> None:
    back_up_and_lose_the_disk(shop)
    expect_words(shop.rfmd("restore --dry-run"), "dead letters", "missed webhooks")
    shutil.rmtree(shop.data, ignore_errors=True)
    (shop.folder / "lost").rename(shop.data)
    plan = shop.rfmd("restore --dry-run")
    assert "dead letters" not in plan and "missed webhooks" not in plan, plan

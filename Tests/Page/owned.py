#!/usr/bin/env python3
"""owned.py [PICTURES]: a new owner goes from one command to a running shop in a browser, in English and Chinese.

`make test ONLY=PageOwned` runs it.
"""

import pathlib
import re
import shutil
import sys

from browser_client import PASSWORD, Klaviyo, await_link, opted_out
from health import await_health
from inboxes import send
from managed import enter
from manager import Manager
from playwright.sync_api import Locator, expect, sync_playwright
from processes import TIMEOUT
from pulled_shop import PulledShop, buyer, fill_for_a_fit
from reaching import open_shop
from served_shop import Shop, empty_folder, temporary_shop
from visit import Place


class Owner(Manager):
    def fill(self, within: Locator, **values: str) -> None:
        for name, value in values.items():
            within.locator(f"[name='{name}']").fill(value)

    def join(self, **values: str) -> None:
        self.fill(self.main, **values, new_password=PASSWORD, repeated=PASSWORD)
        self.inspect(f"join-{len(values)}")
        self.main.locator(".primary").click()
        self.page.wait_for_url("**/#/overview")
        self.answered("overview")

    def submit(self, **values: str) -> None:
        self.fill(self.dialog, **values, password=PASSWORD)
        self.confirm()

    def is_refused(self, code: str, **values: str) -> None:
        self.fill(self.dialog, **{"password": PASSWORD} | values)
        self.dialog.locator(".primary").click()
        expect(self.dialog.locator(".problem")).to_have_text(self.words(f"refused.{code}"))

    def choose(self, key: str, line: str) -> None:
        """Chooses from the menu of a user or a connection."""
        self.pick(key, self.main.locator(".lines li", has_text=line).first)

    def hears(self, key: str, **values: object) -> None:
        expect(self.page.locator("#note")).to_contain_text(self.words(key, **values))

    def open_customer(self, id: str) -> None:
        self.page.goto(f"{self.place.base}#/customers/{id}")
        self.answered("customers/")


def connect_shop(shop: Shop, woo: PulledShop, ada: Owner) -> None:
    """The mocks are on loopback, which only the operator can allow."""
    ada.button("empty.woocommerce").click()
    ada.is_refused("private_address", url=woo.url, consumer_key=woo.key, consumer_secret=woo.keys[woo.key])
    ada.inspect("connect")
    shop.config.write_text(shop.config.read_text().replace("cockpit:\n", "cockpit:\n  private_addresses: true\n"))
    shop.rfmd("reload")
    ada.submit()
    woo.await_ledger()


def connect_klaviyo(ada: Owner, klaviyo: Klaviyo) -> None:
    ada.go("settings")
    ada.button("connection.add").click()
    ada.dialog.locator("select").select_option("klaviyo")
    ada.dialog.locator(".primary").click()
    ada.is_refused("wrong_password", url=klaviyo.url, key=klaviyo.key, password="wrong-password")
    ada.submit()
    ada.button("limit.cap.change").click()
    ada.fill(ada.dialog, times="2", days="7")
    ada.confirm()
    expect(ada.main).to_contain_text(ada.words("limit.cap.set", n=2, days=7))


def invite_colleague(ada: Owner, name: str, customer: str) -> None:
    ada.button("access.invite").click()
    ada.fill(ada.dialog, name=name, password=PASSWORD)
    ada.dialog.locator(".primary").click()
    link = ada.dialog.locator("code").inner_text()
    ada.inspect("invitation")
    ada.confirm()
    with Owner(ada.place._replace(url=link), ada.language) as colleague:
        colleague.join()
        expect(colleague.page.locator(".side [data-view=settings]")).to_be_hidden()
        colleague.open_customer(customer)
        expect(colleague.main.get_by_text(colleague.words("rights.download"))).to_have_count(0)
        colleague.pick("rights.opt", colleague.main)
        expect(colleague.dialog).to_contain_text("consent")
        colleague.inspect("do-not-contact")
        colleague.confirm()
        expect(colleague.main.locator("h1")).to_contain_text(colleague.words("consent.refused"))
        colleague.button("password.change", colleague.page.locator(".side")).click()
        colleague.submit(new_password="another password", repeated="another password")
        colleague.hears("password.changed")
        colleague.page.goto(link)
        expect(colleague.main.locator("h1")).to_have_text(colleague.words("join.expired"))
        colleague.quiet(isRefused=True)


def decline_a_strangers_list(shop: Shop, ada: Owner) -> None:
    (path := shop.other_folder / "suppressions.csv").write_text("email,created\nstranger@example.org,1772355600\n")
    ada.go("upload")
    ada.main.locator("input[type=file]").set_input_files(path)
    expect(ada.main).to_contain_text(ada.words("optouts.none"))
    ada.inspect("opt-outs-of-nobody")
    ada.button("upload.cancel").click()
    expect(ada.main.locator("input[type=file]")).to_be_attached()


def set_test_address(ada: Owner) -> None:
    ada.go("settings")
    ada.choose("connection.test.to", "Klaviyo")
    ada.inspect("test-address")
    ada.submit(test_to="ada@example.org")
    expect(ada.main).to_contain_text("ada@example.org")


def upload_opt_outs(shop: Shop, ada: Owner) -> None:
    (path := shop.other_folder / "unsubscribed.csv").write_text(f"email\n{buyer(2)}\n{buyer(4)}\n")
    ada.go("upload")
    ada.main.locator("input[type=file]").set_input_files(path)
    expect(ada.main).to_contain_text(buyer(4))
    expect(ada.main).to_contain_text(ada.words("optouts.matching", n=2, all=150))
    ada.inspect("opt-outs")
    ada.main.get_by_role("checkbox").check()
    ada.button("optouts.confirm", n=2).click()
    expect(ada.main).to_contain_text(ada.words("optouts.done", n=2))
    shop.wait_for("the opt-outs", lambda: opted_out(shop) == {buyer(0), buyer(2), buyer(4)})


def start_win_back(ada: Owner) -> None:
    ada.open_form(template="win_back", name="Come back")
    preview = ada.preview_form()
    for box in preview.get_by_role("checkbox").all():
        box.check()
    ada.submit_form()
    expect(ada.card("Come back")).to_be_visible()
    ada.go("settings")
    ada.choose("connection.remove", "Klaviyo")
    ada.fill(ada.dialog, password=PASSWORD)
    ada.dialog.locator(".primary").click()
    expect(ada.dialog.locator(".problem")).to_have_text(ada.words("refused.in_use", x="Come back"))
    ada.page.keyboard.press("Escape")


def replace_expired_key(shop: Shop, woo: PulledShop, ada: Owner, klaviyo: Klaviyo) -> None:
    """A large order changes a tier, and that event waits for the new key."""
    klaviyo.key = "pk_hush_second"
    woo.place(buyer(40), 900_000)
    ada.choose("connection.replace", "WooCommerce")
    ada.submit(consumer_key=woo.key, consumer_secret=woo.keys[woo.key])
    ada.go("overview")
    ada.page.goto(f"{ada.place.base}#/operations")
    ada.main.get_by_role("link", name=ada.words("do.settings")).click()
    expect(ada.main.locator(".lines li", has_text="Klaviyo")).to_contain_text(ada.words("connection.failing"))
    ada.inspect("settings")
    ada.choose("connection.replace", "Klaviyo")
    ada.is_refused("key_refused", key="pk_hush_first")
    ada.submit(key=klaviyo.key)
    shop.wait_for("the event", lambda: klaviyo.has(buyer(40)))
    ada.choose("connection.test", "Klaviyo")
    ada.hears("connection.works", name="Klaviyo")


def erase_person(shop: Shop, woo: PulledShop, ada: Owner, person: str) -> None:
    ada.open_customer(person)
    with ada.page.expect_download() as download:
        ada.pick("rights.download", ada.main)
    text = pathlib.Path(download.value.path()).read_text()
    assert person in text and ada.words("data.omitted.clicks") in text and not re.search("undefined|NaN", text), text
    if ada.place.pictures:
        download.value.save_as(ada.place.pictures / f"data-{ada.language}.html")
    ada.pick("rights.erase", ada.main)
    expect(ada.dialog).to_contain_text(person)
    ada.inspect("erase")
    ada.submit()
    woo.exceptions[person] = None
    woo.await_ledger()


def download_backup(shop: Shop, ada: Owner) -> None:
    ada.go("settings")
    ada.button("backups.download").click()
    with ada.page.expect_download() as download:
        ada.submit()
    stored = shop.folder / "rfmd-backups" / download.value.suggested_filename
    assert pathlib.Path(download.value.path()).read_bytes() == stored.read_bytes()


def see_mounted_file(ada: Owner) -> None:
    """Tests/Serve/owned_settings.py mounts a real one."""
    ada.page.route("**/v1/settings", lambda route: route.fulfill(json=route.fetch().json() | {"is_mounted": True}))
    ada.page.reload()
    expect(ada.main.locator(".lead")).to_have_text(ada.words("refused.file_mounted"))
    ada.inspect("settings-mounted")


def run_shop(shop: Shop, woo: PulledShop, place: Place, language: str, width: int) -> None:
    fill_for_a_fit(woo)
    link, klaviyo = await_link(shop)[0], Klaviyo()
    with Owner(place._replace(url=link.partition("#")[0]), language, width) as ada:
        expect(ada.main.locator("h1")).to_have_text(ada.words("join.waiting"))
        ada.page.goto(link)
        ada.join(name="ada", currency="EUR", zone="Europe/Berlin")
        connect_shop(shop, woo, ada)
        connect_klaviyo(ada, klaviyo)
        invite_colleague(ada, "梅 <b>", buyer(0))
        set_test_address(ada)
        decline_a_strangers_list(shop, ada)
        upload_opt_outs(shop, ada)
        shop.wait_for("the fit", lambda: "fit_published" in shop.log or "in force" in shop.rfmd("fit --list"))
        start_win_back(ada)
        replace_expired_key(shop, woo, ada, klaviyo)
        erase_person(shop, woo, ada, buyer(6))
        download_backup(shop, ada)
        see_mounted_file(ada)
        ada.quiet(isRefused=True)
    shop.stop()


def reach_nobody(shop: Shop, place: Place, language: str, width: int) -> None:
    """The orders have no addresses, as a till exports them."""
    open_shop(shop, Klaviyo(), with_address=0, without=25)
    with enter(shop, place, language, width) as user:
        user.open_form(audience="", name="Later", holdout="0", trigger="later", time="2099-01-02T09:30")
        preview = user.preview_form()
        expect(preview.locator("dd")).to_have_text(["25", "− 0", "− 0", "− 25", "0"])
        expect(preview).to_contain_text("rfm_action_due")
        expect(preview.get_by_label(user.words("tally.nobody.confirm"))).not_to_be_checked()
        user.inspect("nobody")
        send(shop, "name=spring&to=mail&holdout=0")
        await_health(shop, "addresses_missing")
        user.go("campaigns")
        expect(user.card("spring").locator(".status.undelivered")).to_be_visible()
        user.inspect("reached-nobody")


def main() -> None:
    expect.set_options(timeout=TIMEOUT * 1000)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium-headless-shell"), args=["--no-sandbox", "--disable-dev-shm-usage"])
        place = Place(browser, "", pictures=pathlib.Path(sys.argv[1]) if sys.argv[1:] else None)
        for language, width in ("en", 1280), ("zh-CN", 390):
            with temporary_shop() as shop, PulledShop(shop) as woo, empty_folder(shop):
                run_shop(shop, woo, place, language, width)
            with temporary_shop() as shop:
                reach_nobody(shop, place, language, width)


if __name__ == "__main__":
    main()

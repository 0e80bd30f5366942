"""An owner sets a shop up through its one link, and changes its settings without a terminal."""

import datetime
import re
import shlex

from browser_client import LINK, PASSWORD, Client, Klaviyo, add_user, await_link
from databases import PASSWORD as DATABASE_PASSWORD
from databases import Postgres, running
from lost_disk import back_up, health, lose_everything, restore, start
from processes import request
from pulled_shop import PulledShop
from served_shop import RFMD, TOKEN, WELCOME, Shop, empty_folder, expect, expect_words

CLAIM = {"name": "ada", "new_password": PASSWORD, "currency": "eur", "zone": "Europe/Berlin"}


def test_only_the_link_claims_the_shop_and_only_once(shop: Shop) -> None:
    with empty_folder(shop):
        port, token = await_link(shop).groups()
        ada = Client(int(port))
        ada.headers["Host"] = "rfm.shop.example"
        expect(request(int(port), "/")[0], 200)
        assert token.encode() not in ada.send("session")[1]
        expect([ada.refusal("join", **CLAIM, token=each) for each in ("", "0" * 64)], ["missing", "link_expired"])
        for wrong in {"currency": "${HOME}"}, {"zone": "../../../etc/localtime"}, {"new_password": "short"}:
            ada.refusal("join", **CLAIM | wrong, token=token)
        assert not shop.config.exists()
        ada.call("join", CLAIM | {"token": token})
        shop.await_log(WELCOME)
        expect(ada.refusal("join", **CLAIM | {"name": "eve"}, token=token), "link_expired")
        assert ada.sign_in("ada").call("session")["is_owner"]
        shop.wait_for("the rules", lambda: ada.status("names") == 200)
        expect([ada.call("names")[key] for key in ("currency", "zone")], ["EUR", "Europe/Berlin"])
        shop.stop()
        shop.launch("--setup")
        shop.await_log(WELCOME)
        assert not LINK.search(shop.log)
        shop.stop()


def test_the_link_expires(shop: Shop) -> None:
    shop.use_clock()
    with empty_folder(shop):
        port, token = await_link(shop).groups()
        shop.clock.skip(29 * 60)
        Client(int(port)).call("join/check", {"token": token})
        service = shop.services.pop("serve")
        shop.clock.skip(61)
        expect(service.process.wait(shop.timeout), 78)
        expect_words(service.log, "start rfmd again")
        assert not shop.config.exists()


def test_a_folder_with_remains_offers_no_link(shop: Shop) -> None:
    for remains in "rfmd-data/log.db", "rfmd-backups/any", "copy.rfmbackup":
        (path := shop.folder / remains).parent.mkdir(exist_ok=True)
        path.touch()
        expect_words(shop.rfmd("serve --setup", status=78), remains.partition("/")[0], "rfmd restore")
        expect_words(shop.shell(f"RFMD_LISTEN_ALL=1 rfmd serve --config {shop.config}", status=64), "--currency")
        path.unlink()
    expect_words(shop.rfmd("serve --setup --currency EUR", status=64), "takes only --config")


def start_owned(shop: Shop, allows_private: bool = True, **settings: object) -> Client:
    shop.configure(cockpit=shop.settings["cockpit"] | {"private_addresses": allows_private}, **settings)
    shop.config.write_text("# An operator's note.\n" + shop.config.read_text())
    start(shop)
    return add_user(shop, "ada", "owner")


def connections(owner: Client) -> list[str]:
    return [each["id"] for each in owner.call("settings")["connections"]]


def test_an_address_from_the_browser_must_be_public_whenever_rfmd_connects(shop: Shop) -> None:
    klaviyo, ada = Klaviyo(), start_owned(shop, allows_private=False)
    with PulledShop(shop) as woo:
        before, keys = shop.config.read_text(), {"consumer_key": woo.key, "consumer_secret": woo.keys[woo.key]}
        for server, fields in (klaviyo, {"kind": "klaviyo", "key": klaviyo.key}), (woo, {"kind": "woocommerce"} | keys):
            secure = server.url.replace("http:", "https:")
            for url in server.url, secure, secure.replace("127.0.0.1", "localhost"):
                expect(ada.refusal("settings/connect", url=url, **fields), "private_address")
        expect((klaviyo.keys_seen, woo.requests, shop.config.read_text()), ([], [], before))

    def allow(old: str, new: str) -> None:
        shop.config.write_text(shop.config.read_text().replace(f'addresses": {old}', f'addresses": {new}'))
        shop.rfmd("reload")

    allow("false", "true")
    ada.confirm("settings/connect", kind="klaviyo", url=klaviyo.url, key=klaviyo.key)
    allow("true", "false")
    count = len(klaviyo.keys_seen)
    expect(ada.refusal("settings/test", id="destination:klaviyo"), "private_address")
    expect_words(shop.rfmd("deliver test klaviyo", status=1), "cockpit.private_addresses")
    expect(len(klaviyo.keys_seen), count)


def test_a_form_takes_no_path_variable_or_other_key(shop: Shop) -> None:
    shop.environment["CRM_KEY"] = "hush-variable"
    klaviyo, ada = Klaviyo(), start_owned(shop)
    before, form = shop.config.read_text(), {"kind": "klaviyo", "url": klaviyo.url}
    texts = ["${CRM_KEY}", "$CRM_KEY", f"{{ file: {shop.token['file']} }}"]
    for text in texts:
        expect(ada.refusal("settings/connect", key=text, **form), "key_refused")
    expect(klaviyo.keys_seen, texts)
    answers = {ada.send("settings/connect", form | {"key": path, "password": PASSWORD}) for path in ("/etc", "/none")}
    expect(len(answers), 1)
    for fields in {"proxy": klaviyo.url}, {"certificates": "/etc"}, {"key": "a\nb: c"}:
        ada.refusal("settings/connect", **form | {"key": klaviyo.key} | fields)
    for kind in "postgres", "mysql", "webhook", "shopify":
        expect(ada.refusal("settings/connect", kind=kind, url=klaviyo.url, query="SELECT 1"), "invalid")
    expect(shop.config.read_text(), before)


def test_connections_are_added_repaired_and_removed(shop: Shop) -> None:
    klaviyo, ada = Klaviyo(), start_owned(shop)
    before = connections(ada)
    with PulledShop(shop) as woo:
        woo.fill(30)
        form = {"kind": "woocommerce", "url": woo.url}
        expect(ada.refusal("settings/connect", **form, consumer_key=woo.key, consumer_secret="x"), "key_refused")
        ada.confirm("settings/connect", **form, consumer_key=woo.key, consumer_secret=woo.keys[woo.key])
        woo.await_ledger()
        for _ in range(2):
            ada.confirm("settings/connect", kind="klaviyo", url=klaviyo.url, key=klaviyo.key)
        added = ["pull:shop.woocommerce", "destination:klaviyo", "destination:klaviyo-2"]
        expect(sorted(connections(ada)), sorted(before + added))

        klaviyo.key = "pk_hush_second"
        woo.keys.clear()
        key, secret = woo.add_key()
        keys = {"consumer_key": key, "consumer_secret": secret}
        woo.place("late@example.org", 500)
        for id, fields in (added[0], keys), (added[1], {"key": klaviyo.key}):
            expect(ada.refusal("settings/test", id=id), "key_refused")
            expect(ada.refusal("settings/secrets", id=id, url=shop.crm.url), "secret_needed")
            ada.confirm("settings/secrets", id=id, **fields)
            ada.call("settings/test", {"id": id})
        expect(ada.refusal("settings/secrets", id=added[0], consumer_secret=secret), "missing")
        expect(ada.refusal("settings/connect", **form, **keys), "second_shop")
        woo.await_ledger()
        for id in added:
            ada.confirm("settings/disconnect", id=id)
        expect(connections(ada), before)
        woo.await_ledger()
        woo.place("later@example.org", 700)
        ada.confirm("settings/connect", **form, **keys)
        woo.await_ledger()
        ada.confirm("settings/disconnect", id=added[0])
    expect(ada.refusal("settings/disconnect", id="destination:crm"), "invalid")
    assert shop.config.read_text().startswith("# An operator's note.\n")
    assert not re.search("pk_hush|cs_[0-9a-f]", shop.config.read_text() + shop.log)
    expect([path.name for path in shop.folder.glob("rfmd-*")], [])
    expect_words(shop.log, "person=ada action=secret_replaced subject=destination:klaviyo")
    shop.wait_for("the health", lambda: not health(shop))


def test_a_removed_destination_leaves_nothing_to_the_next_account(shop: Shop) -> None:
    def order(customer: str) -> None:
        event = {"type": "purchase", "event_id": customer, "customer_id": customer, "amount": "10"}
        now = datetime.datetime.now(datetime.UTC).isoformat()
        expect(shop.post(event | {"occurred_at": now, "attributes": {"email": f"{customer}@example.org"}}), 200)

    klaviyo, ada = Klaviyo(), start_owned(shop, attributes={"email": "contact"})
    ada.confirm("settings/connect", kind="klaviyo", url=klaviyo.url, key=klaviyo.key)
    klaviyo.key, count = "pk_hush_second", len(klaviyo.keys_seen)
    order("waiting")
    shop.wait_for("a refused attempt", lambda: len(klaviyo.keys_seen) > count)
    ada.confirm("settings/disconnect", id="destination:klaviyo")
    assert "--orphaned" not in shop.rfmd("deliver status")
    order("meanwhile")
    shop.wait_for("the order", lambda: "meanwhile" in shop.totals())
    ada.confirm("settings/connect", kind="klaviyo", url=klaviyo.url, key=klaviyo.key)
    shop.await_log("code=destination_started destination=klaviyo-2")
    order("afterwards")
    shop.wait_for("the new event", lambda: klaviyo.has("afterwards"))
    assert not klaviyo.has("waiting") and not klaviyo.has("meanwhile")


def test_the_secret_of_any_source_or_destination_can_be_replaced(shop: Shop) -> None:
    with running(Postgres) as database:
        wrong = database.url("admin", "wrong")
        table = {"name": "table", "kind": "postgres", "url": shop.secret("table.url", wrong)}
        crm = shop.destination("crm", shop.crm, headers={"X-One": "hush-one", "X-Two": "hush-two"})
        ada = start_owned(shop, destinations=[crm, table], outputs={"profiles": True})
        ada.confirm("settings/secrets", id="route:/orders", signing_secret=TOKEN + "-new")
        expect(request(shop.ports["webhooks"], "/orders", b"{}", {"Authorization": f"Bearer {TOKEN}-new"})[0], 200)
        expect(shop.post({}), 401)
        ada.confirm("settings/secrets", id="destination:crm", **{"header:X-Two": "hush-three"})
        expect((shop.folder / "rfmd-crm.x-two.header").read_text(), "hush-three\n")
        expect(ada.refusal("settings/secrets", id="destination:table", url=wrong, database_password="x"), "invalid")
        ada.confirm("settings/secrets", id="destination:table", database_password=DATABASE_PASSWORD)
        expect((shop.folder / "rfmd-table.url").read_text().strip(), database.url("admin"))


def test_limits_go_through_the_accepted_configuration(shop: Shop) -> None:
    ada = start_owned(shop)
    before = shop.config.read_text()
    ada.call("settings/cap", {"times": 2, "days": 7})
    found = ada.call("settings/quiet-hours", {"from": "21:30", "to": "08:00"})
    keys = "cap_times", "cap_seconds", "quiet_from_minutes", "quiet_to_minutes"
    expect([found[key] for key in keys], [2, 604_800, 1_290, 480])
    expect(ada.refusal("settings/cap", times=0, days=7), "invalid")
    expect(ada.refusal("settings/quiet-hours", **{"from": "${HOME}", "to": "08:00"}), "invalid")
    text = shop.config.read_text()
    shop.config.write_text(text + "# half done\n")
    expect(ada.refusal("settings/cap", times=1, days=7), "file_changed")
    shop.config.write_text(text)
    for path in "cap", "quiet-hours":
        found = ada.call(f"settings/{path}", {})
    expect(([found[key] for key in keys], shop.config.read_text().strip()), ([None] * 4, before.strip()))


def test_a_mounted_configuration_is_refused_in_plain_words(shop: Shop) -> None:
    ada = start_owned(shop)
    expect(ada.call("settings")["is_mounted"], False)
    shop.stop()
    before = shop.config.read_text()

    def mounted(options: str, command: str) -> str:
        script = f"mount --bind {options} {shop.config} {shop.config} && exec {shlex.quote(RFMD)} {command}"
        return f"unshare --map-root-user --mount sh -c {shlex.quote(script)}"

    for options, words in ("-o ro", "is mounted read-only"), ("", "is mounted as a single file"):
        addition = f"add destination webhook --name other --url http://127.0.0.1:1/ --config {shop.config}"
        expect_words(shop.shell(mounted(options, addition), 1), words, "nothing was changed")
        shop.service = shop.spawn("serve", mounted(options, "serve"))
        shop.await_ready()
        expect(ada.sign_in("ada").call("settings")["is_mounted"], True)
        expect(ada.refusal("settings/cap", times=1, days=7), "file_mounted")
        shop.stop()
    expect((shop.config.read_text(), list(shop.folder.glob("*other*.*"))), (before, []))


def test_an_owner_gets_the_last_good_backup_if_no_new_one_can_be_made(shop: Shop) -> None:
    back_up(shop)
    ada = add_user(shop, "ada", "owner")
    good = ada.send("settings/backup", {"password": PASSWORD})
    expect((good[0], ada.last_response.getheader("Rfmd-Backup")), (200, "new"))
    next(shop.data.rglob("people")).with_name("alerts.db").write_text("damaged")
    expect(ada.send("settings/backup", {"password": PASSWORD}), good)
    expect(ada.last_response.getheader("Rfmd-Backup"), "earlier")
    shop.wait_for("the problem", lambda: "backup_failed" in health(shop))


def test_downloads_displace_no_nightly_backup(shop: Shop) -> None:
    back_up(shop)
    shop.configure(backup=shop.settings["backup"] | {"keep": 1})
    shop.rfmd("reload")
    shop.rfmd("backup")
    (nightly,) = shop.folder.glob("backups/*.rfmbackup")
    ada = add_user(shop, "ada", "owner")
    for _ in range(3):
        expect(ada.status("settings/backup", {"password": PASSWORD}), 200)
    assert nightly.exists() and len(list(shop.folder.glob("backups/*.rfmbackup"))) == 2


def test_the_repetition_of_a_failed_download_displaces_no_nightly_backup(shop: Shop) -> None:
    shop.use_clock()
    # The repetition comes an hour later. It is noon in this zone, so that the next nightly backup is not due by then.
    back_up(shop, time={"zone": f"Etc/GMT{datetime.datetime.now(datetime.UTC).hour - 12:+d}"})
    shop.configure(backup=shop.settings["backup"] | {"keep": 1})
    shop.rfmd("reload")
    shop.clock.skip(600)
    shop.rfmd("backup")
    ada = add_user(shop, "ada", "owner")
    (nightly,) = shop.folder.glob("backups/*.rfmbackup")
    (shop.folder / "backups").rename(moved := shop.folder / "moved")
    (shop.folder / "backups").touch()
    assert ada.status("settings/backup", {"password": PASSWORD}) != 200
    (shop.folder / "backups").unlink()
    moved.rename(shop.folder / "backups")
    shop.wait_for("the problem", lambda: "backup_failed" in health(shop))
    shop.wait_for("its end", lambda: "backup_failed" not in health(shop) or shop.clock.skip(120), every=0.5)
    assert nightly.exists() and len(list(shop.folder.glob("backups/*-download.rfmbackup"))) == 1


def test_a_downloaded_backup_restores_a_shop_that_its_owner_resumes(shop: Shop) -> None:
    back_up(shop)
    earlier = {file.read_bytes() for file in shop.folder.glob("backups/*.rfmbackup")}
    ada = add_user(shop, "ada", "owner")
    status, downloaded = ada.send("settings/backup", {"password": PASSWORD})
    assert status == 200 and ada.call("settings")["last_backup"]
    assert downloaded not in earlier, "the download is an older backup"
    expect_words(shop.log, "person=ada action=backup_downloaded")
    backup = lose_everything(shop)
    expect(downloaded, backup.read_bytes())
    restore(shop, f"{backup} --yes")
    shop.launch("--setup")
    shop.await_log(WELCOME)
    assert not LINK.search(shop.log)
    ada = add_user(shop, "ada", "owner")
    shop.wait_for("the hold", lambda: "actions_paused" in health(shop))
    shop.wait_for("the page's warning", lambda: ada.call("status")["actions_paused"])
    expect([ada.status(f"customers.csv{query}") for query in ("?contactable=1", "")], [503, 200])
    expect_words(shop.rfmd("resume", status=64), "/#/settings")
    ada.confirm("settings/secrets", id="route:/orders", signing_secret=TOKEN)
    ada.confirm("settings/resume")
    shop.wait_for("the end of the hold", lambda: "actions_paused" not in health(shop))
    shop.wait_for("the end of the page's warning", lambda: not ada.call("status")["actions_paused"])
    expect(ada.status("customers.csv?contactable=1"), 200)
    shop.check_totals()

#!/usr/bin/env python3
"""uploaded.py [PICTURES]: uploads Online Retail to the real `rfmd serve` in overlapping weekly files.

The first and the last file go through a browser, and the others through the API. Each customer's orders and spend must
then equal those of one import of the whole file. `make test ONLY=PageUploaded` runs it.
The weekly files have every fourth customer, or all of them if RFMD_TEST_LONG is set.
At the end, retail_words.py checks what the page says about this shop.
"""

import collections
import datetime
import json
import lzma
import os
import pathlib
import re
import shutil
import subprocess
import sys
import urllib.parse

from playwright.sync_api import sync_playwright
from processes import TIMEOUT, Service, default_ports
from retail_words import check_words
from see_risks import expect_text
from see_uploads import look
from served_shop import RFMD, WELCOME, Shop, temporary_shop
from uploader import Uploader
from visit import Place, Visit, expect

CUSTOMERS = 4_339
ONE_IN = 1 if os.environ.get("RFMD_TEST_LONG") else 4
# Each file repeats the last days of the week before.
OVERLAP_DAYS = 3
ROW = re.compile(r"(?P<invoice>\w+),.*,(?P<quantity>-?\d+),(?P<day>\S+) \S+,\S+,(?P<customer>[\d.]*),[^,]*")
WHY_ORDERS = "单品金额未保留，所以不是收入排名"
REPLAY_CONFIG = "data: whole\ninputs: [{topic: events}]\ntime: {clock: event, zone: UTC}\nmoney: {currency: GBP}\n"
WHOLE_IMPORT = (
    '"$0" import -c whole.yaml whole.csv -o whole.ndjson && "$0" replay -c whole.yaml --state whole.state whole.ndjson')


def weekly_files(export: str) -> list[tuple[str, str]]:
    """Returns the name and the text of each file."""
    header, *rows = export.splitlines(keepends=True)
    days = collections.defaultdict(list)
    for row in rows:
        cells = ROW.fullmatch(row)
        # Rows without a customer are thinned out by their invoice.
        if float(cells["customer"] or cells["invoice"][-6:]) % ONE_IN == 0:
            days[datetime.date.fromisoformat(cells["day"])].append(row)
    files = []
    for week, start in enumerate(range(min(days).toordinal(), max(days).toordinal() + 1, 7), 1):
        covered = map(datetime.date.fromordinal, range(start - OVERLAP_DAYS, start + 7))
        if text := "".join(row for day in covered for row in days.get(day, ())):
            files.append((f"week-{week}.csv", header + text))
    return files


def sales(text: str) -> list[re.Match]:
    """Returns the rows of the sales that have a customer."""
    return [row for row in map(ROW.fullmatch, text.splitlines()[1:]) if row["customer"] and int(row["quantity"]) > 0]


def invoices(text: str) -> set[str]:
    return {row["invoice"] for row in sales(text)}


def buyers_of_2010(files: list[tuple[str, str]]) -> set[str]:
    return {row["customer"] for _, text in files for row in sales(text) if row["day"] < "2011"}


def upload_in_browser(visit: Visit, file: tuple[str, str], known: set[str], effect: str) -> None:
    """Uploads a file from Overview. `known` has the invoices of the file before, and `effect` is the page's promise."""
    page, (name, text) = visit.page, file
    page.set_default_timeout(TIMEOUT * 1000)
    visit.open("overview").page.click("main a[href='#/upload']")
    page.set_input_files(".drop input", {"name": name, "mimeType": "text/csv", "buffer": text.encode()})
    page.wait_for_selector(".comparison, .refusal, fieldset")
    expect(page.locator(".comparison").count(), f"{name} is not read: {visit.text()}")
    look(visit, "real")
    counts = page.locator(".comparison dd").all_inner_texts()
    new, changed, same = (int(count.split()[0].replace(",", "")) for count in counts)
    orders = invoices(text)
    expect(new == len(orders - known), f"{name} has {len(orders - known)} new orders, and not {new}")
    expect(same <= len(orders & known) <= same + changed, f"{name} has not {same} known and {changed} changed orders")
    expect_text(visit, ".comparison", effect)
    if not known:
        page.check("form [type=checkbox]")
    page.click(".buttons .primary")
    page.wait_for_selector(".drop")
    expect_text(visit, ".lines li", name, f"{new:,}")
    expect(not page.locator(".refusal").count(), f"{name} is not saved: {visit.text()}")
    visit.quiet()


def await_totals(shop: Shop, whole_import: subprocess.Popen) -> None:
    """Waits until the shop's customers are those of the whole import."""
    expect(whole_import.wait(TIMEOUT) == 0, f"the whole import failed: {(shop.folder / 'whole.out').read_text()[:900]}")
    states = map(json.loads, (shop.folder / "whole.state").read_text().splitlines())
    wanted = {row["customer_id"]: (row["orders_total"], round(float(row["spend_total"]) * 100)) for row in states}
    expect(len(wanted) == CUSTOMERS, f"the whole import has {len(wanted)} customers")
    wanted = {name: totals for name, totals in wanted.items() if int(name) % ONE_IN == 0}
    try:
        shop.wait_for("the totals of the whole import", lambda: shop.totals() == wanted)
    except TimeoutError:
        found = shop.totals()
        pairs = {name: (found.get(name), wanted.get(name)) for name in found | wanted}
        wrong = [(name, *pair) for name, pair in pairs.items() if pair[0] != pair[1]]
        expect(not wrong, f"{len(wrong)} customers have other orders and pence than in the whole import: {wrong[:20]}")


def sign_in_link(shop: Shop) -> str:
    return re.search(r"http://\S+", shop.rfmd("cockpit link --role manager"))[0]


def check(shop: Shop, place: Place, export: str) -> None:
    (shop.folder / "whole.csv").write_text(export)
    (shop.folder / "whole.yaml").write_text(REPLAY_CONFIG)
    whole_import = Service("whole", f"sh -c '{WHOLE_IMPORT}' '{RFMD}'", shop.folder, shop.environment)
    shop.data = shop.folder / "rfmd-data"
    with default_ports():
        shop.launch("--currency GBP --zone UTC")
        shop.await_log(WELCOME)
    first, *others, last = weekly_files(export)
    link = sign_in_link(shop)
    shop.ports["cockpit"] = urllib.parse.urlparse(link).port
    with Visit(place._replace(url=link)) as visit:
        upload_in_browser(visit, first, set(), "nothing is announced")
    uploader = Uploader(shop)
    for name, text in others:
        # A request without answers would be read twice, once more with the remembered ones.
        uploader.send(uploader.read(uploader.store({name: text}), answers=[]))
    with Visit(place._replace(url=sign_in_link(shop)), "zh-CN", width=390) as visit:
        upload_in_browser(visit, last, invoices(others[-1][1]), "照常通知")
        await_totals(shop, whole_import.process)
        visit.page.click(".strip a")
        visit.page.wait_for_selector(".known.warned:has-text('2011年12月9日')")
        look(visit, "real-overview")
        # Every row of the file has a price, so the page must not blame the file for counting orders.
        visit.open("portraits").answered("portraits")
        expect(WHY_ORDERS in visit.page.text_content("main"), "Portraits does not say why it counts orders")
    with Visit(place._replace(url=sign_in_link(shop))) as visit:
        visit.page.set_default_timeout(TIMEOUT * 1000)
        check_words(visit, shop, len(buyers_of_2010([first, *others])))
    print(f"{len(others) + 2} weekly files gave the orders and spend of one import to {len(shop.totals())} customers")
    shop.stop()


def main() -> None:
    export = pathlib.Path(os.environ["RFMD_TEST_DATA"], "online_retail/online_retail.csv.xz")
    with temporary_shop() as shop, sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium-headless-shell"), args=["--no-sandbox", "--disable-dev-shm-usage"])
        place = Place(browser, "", pictures=pathlib.Path(sys.argv[1]) if sys.argv[1:] else None)
        check(shop, place, lzma.decompress(export.read_bytes()).decode())


if __name__ == "__main__":
    main()

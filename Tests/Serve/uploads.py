"""Uploads files to `rfmd serve`: who may, what is refused, what is remembered, and what a crash leaves behind."""

import gzip
import json
import os
import pathlib
import re
import signal
import sqlite3
from contextlib import closing

from disk import UNLIMITED
from host import query_log
from processes import request, wait_for
from served_shop import Shop, expect, expect_words
from uploader import Uploader, start_with_uploads

HEADER = "order_id,customer_id,date,amount\n"
WEEK = HEADER + "1,ann,2026-03-02,10.00\n2,bo,2026-03-03,20.00\n3,ann,2026-03-04,5.50\n"
TOTALS = {"ann": (2, 1_550), "bo": (1, 2_000)}
REQUESTS_END = "SELECT sum(next) FROM partitions WHERE topic = 'rfm.requests'"
# Nothing says whether the day or the month comes first.
DOUBTFUL = HEADER + "1,ann,03/02/2026,10.00\n2,bo,03/02/2026,20.00\n"


def stored_names(shop: Shop) -> list[str]:
    return sorted(path.name for path in shop.data.glob("cockpit/uploads/*"))


def await_totals(shop: Shop, wanted: dict[str, tuple[int, int]]) -> None:
    shop.wait_for(f"the totals {str(wanted)[:200]}", lambda: shop.totals() == wanted)


def imports(shop: Shop) -> list[int]:
    """Returns the process ids of the imports that this shop's rfmd has started."""
    threads = pathlib.Path(f"/proc/{shop.service.process.pid}/task")
    found = []
    for children in threads.glob("*/children"):
        try:
            pids = map(int, children.read_text().split())
            found += [pid for pid in pids if b"\0import\0" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()]
        except OSError:
            continue  # The thread or the process has just ended.
    return found


def is_running(pid: int) -> bool:
    try:
        return "zombie" not in pathlib.Path(f"/proc/{pid}/status").read_text()
    except OSError:
        return False


def make_import_hang(shop: Shop) -> None:
    """Replaces the stored file with a pipe that nobody writes to."""
    (path,) = shop.data.glob("cockpit/uploads/*")
    path.unlink()
    os.mkfifo(path)


def await_import(shop: Shop) -> int:
    found = []
    shop.wait_for("the import's process", lambda: found.extend(imports(shop)) or found)
    return found[0]


def test_nothing_is_written_until_a_manager_confirms_and_nothing_twice(shop: Shop) -> None:
    start_with_uploads(shop)
    mei, li = Uploader(shop), Uploader(shop, "li")
    Uploader(shop, "bo", "editor").call("POST", "", {"files": [{"name": "a.csv", "size": 1}]}, status=403)
    expect(request(shop.ports["cockpit"], "/v1/uploads")[0], 401)
    upload = mei.read(mei.store({"week.csv": WEEK}))
    expect((upload["state"], upload["result"]["comparison"]["new"]["orders"]), ("ready", 3))
    assert "week.csv" in upload["result"]["report"] and str(shop.data) not in str(upload)
    expect(shop.rfmd("topic read rfm.requests").count("ann"), 0)
    expect((shop.data / "cockpit/uploads").stat().st_mode & 0o777, 0o700)
    # Another manager, or a page that was reloaded, finds the upload.
    expect(li.call("GET", "")["current"], upload)
    expect(li.call("POST", "", {"files": [{"name": "a.csv", "size": 1}]}, status=409)["code"], "upload_open")
    # Only the reading that a manager has seen can be confirmed, and only under the configuration that it used.
    newer = li.read(upload)
    expect(mei.confirm(upload, status=409)["code"], "stale")
    shop.configure(time={"zone": "Europe/Berlin"})
    shop.rfmd("reload")
    expect_words(li.confirm(newer, status=409)["detail"], "the configuration has changed")
    newer = li.wait(newer)
    li.confirm(newer)
    li.send(newer)
    await_totals(shop, TOTALS)
    expect(li.confirm(newer)["state"], "sent")
    li.call("DELETE", f"/{upload['id']}", status=409)
    expect(stored_names(shop), [])
    (line,) = [line for line in shop.log.splitlines() if "code=upload_confirmed" in line]
    expect_words(line, "person=token:li", "uploaded_by=token:mei", "files=week.csv", "new=3")
    mei.upload({"next.csv": WEEK + "4,bo,2026-03-09,1.00\n"})
    await_totals(shop, TOTALS | {"bo": (2, 2_100)})
    latest = [(each["author"], each["files"], each["state"], each["new"], each["known"]) for each in
              mei.call("GET", "")["latest"]]
    expect(latest, [("token:mei", ["next.csv"], "sent", 1, 3), ("token:li", ["week.csv"], "sent", 3, 0)])


def test_uploads_are_off_until_they_are_configured(shop: Shop) -> None:
    shop.start()
    expect_words(Uploader(shop).call("GET", "", status=409)["detail"], "cockpit.uploads: true")
    del shop.settings["identity"]
    shop.configure(cockpit={"uploads": True})
    expect_words(shop.rfmd("validate", status=None), "cockpit.uploads", "needs 'identity' or 'erasure'")


def test_limits_are_stated_and_refuse_before_any_byte(shop: Shop) -> None:
    shop.use_faulty_disk()
    shop.environment["TMPDIR"] = str(shop.disk.path)
    start_with_uploads(shop)
    mei = Uploader(shop)
    limits = mei.call("GET", "")["limits"]

    def announce(sizes: list[int], status: int) -> dict:
        return mei.call("POST", "", {"files": [{"name": "a.csv", "size": size} for size in sizes]}, status=status)

    expect(announce([limits["bytes"], 1], 413)["code"], "too_large")
    expect(announce([2**63 - 1] * 2, 413)["code"], "too_large")
    expect(announce([1] * (limits["files"] + 1), 422)["code"], "too_many_files")
    announce([-1], 400)
    shop.disk.set_space(300 << 20, UNLIMITED)
    expect(announce([50 << 20], 507)["code"], "disk_full")
    expect(stored_names(shop), [])

    upload = announce([len(WEEK)], 200)
    piece = f"/{upload['id']}/bytes?file=0&offset="
    mei.call("POST", piece + "1", b"x", status=409)
    mei.call("POST", piece + "0", WEEK.encode() + b"x", status=413)
    mei.call("POST", f"/{upload['id']}/bytes?file=1&offset=0", b"x", status=409)
    for _ in range(2):
        expect(mei.call("POST", piece + "0", WEEK[:40].encode())["files"][0]["received"], 40)
    mei.call("POST", f"/{upload['id']}/read", status=409)
    mei.call("POST", piece + "40", WEEK[40:].encode())
    upload = mei.read(upload)
    mei.call("POST", piece + "0", b"x", status=409)
    shop.disk.set_space(200 << 20, UNLIMITED)
    expect(mei.confirm(upload, status=507)["code"], "disk_full")
    shop.disk.set_space(257 << 20, UNLIMITED)
    mei.send(upload)
    await_totals(shop, TOTALS)
    # Unpacking must not take the reserve either.
    upload = mei.read(mei.store({"week.csv.gz": gzip.compress(WEEK.encode() + b"\n" * (2 << 20))}))
    expect_words(upload["problem"]["detail"], "too large when unpacked")


def test_archives_need_room_in_the_temporary_folder(shop: Shop) -> None:
    shop.use_faulty_disk()
    shop.environment["TMPDIR"] = str(shop.disk.path)
    shop.data = shop.folder / "data"
    start_with_uploads(shop, data="data")
    shop.disk.set_space(4_096, UNLIMITED)
    mei = Uploader(shop)
    upload = mei.read(mei.store({"week.csv.gz": gzip.compress(WEEK.encode() + b"\n" * 8_192)}))
    expect(upload["state"], "failed")
    expect_words(upload["problem"]["detail"], "too large when unpacked")


def test_archives_and_pipes_are_copied_to_the_temporary_folder(shop: Shop) -> None:
    shop.configure()
    shop.environment["TMPDIR"] = str(shop.folder / "absent")
    (shop.other_folder / "week.csv.gz").write_bytes(gzip.compress(WEEK.encode()))
    for source in "week.csv.gz", "- < /dev/null":
        expect_words(shop.rfmd(f"import {source}", status=None), f"temporary file in {shop.folder}/absent")


def test_a_bomb_and_a_file_of_another_kind_fail_and_are_deleted(shop: Shop) -> None:
    start_with_uploads(shop)
    mei = Uploader(shop)
    megabytes = (mei.call("GET", "")["limits"]["unpacked_bytes"] >> 20) + 1
    bomb = gzip.compress(WEEK.encode()) + gzip.compress(b"\n" * (1 << 20)) * megabytes
    cases = ("orders.csv.gz", bomb, "too large when unpacked"), ("scan.pdf", b"%PDF-1.7\n\0\1", "PDF")
    for name, data, words in cases:
        upload = mei.read(mei.store({name: data}))
        expect((upload["state"], upload["problem"]["code"]), ("failed", "refused"))
        expect_words(upload["problem"]["detail"], name, words)
        expect(stored_names(shop), [])
    shop.check()


def test_names_and_answers_reach_no_path_and_no_option(shop: Shop) -> None:
    start_with_uploads(shop)
    mei, before = Uploader(shop), shop.config.read_text()
    names = {
        "../../../../rfmd.yaml": "rfmd.yaml", "C:\\Exports\\三月 订单.csv": "三月 订单.csv", "..": "_.", "": "file",
        "/": "_file", "-": "-", "--output=x": "--output=x", "a\0\nb.csv": "a__b.csv", "订" * 999: "订" * 50,
    }
    rows = {name: f"{HEADER}{number},ann,2026-03-02,1.00\n" for number, name in enumerate(names, 1)}
    upload = mei.store(rows)
    expect([file["name"] for file in upload["files"]], list(names.values()))
    expect(stored_names(shop), sorted(names.values()))
    expect(mei.read(upload)["result"]["orders"], len(names))
    target = shop.folder / "written"
    for answer in f"output={target}", f"customers={shop.token['file']}", f"config={target}", "zone=../../../etc/passwd":
        upload = mei.read(upload, [answer])
        assert upload["state"] == "asking" and "hush" not in str(upload) and "root:" not in str(upload), upload
    for answers in ["amount=a\0b"], ["--send"], [7]:
        mei.call("POST", f"/{upload['id']}/read", {"answers": answers}, status=400)
    mei.call("POST", f"/{upload['id']}/read", {"answers": ["amount=" + "a" * 70_000]}, status=413)
    mei.cancel(upload)
    expect((stored_names(shop), target.exists(), shop.config.read_text()), ([], False, before))


def test_answers_are_remembered_for_the_same_columns_and_backed_up(shop: Shop) -> None:
    start_with_uploads(shop)
    mei = Uploader(shop)
    upload = mei.read(mei.store({"first.csv": DOUBTFUL}))
    (question,) = upload["result"]["questions"]
    expect((upload["state"], question["option"]), ("asking", "dates"))
    mei.confirm(upload, status=409)
    mei.send(mei.read(upload, ["dates=mdy"]))
    pending = mei.store({"pending.csv": DOUBTFUL})
    shop.rfmd(f"backup {shop.folder}/backup")
    shop.stop()
    expect(stored_names(shop), [])
    (shop.data / "cockpit/uploads.db").unlink()
    shop.rfmd(f"restore {shop.folder}/backup --yes")
    shop.start()
    expect(stored_names(shop), [])
    mei.call("GET", f"/{pending['id']}", status=404)

    upload = mei.read(mei.store({"second.csv": DOUBTFUL.replace("03/02", "03/09")}))
    expect((upload["state"], upload["remembered"], upload["result"]["last_order"]), ("ready", True, "2026-03-09"))
    assert "dates=mdy" in upload["answers"]
    upload = mei.read(upload, [])
    expect((upload["state"], upload["remembered"]), ("asking", False))
    mei.cancel(upload)
    upload = mei.read(mei.store({"other.csv": DOUBTFUL.replace("amount", "total")}))
    expect((upload["state"], upload["answers"]), ("asking", []))
    with closing(sqlite3.connect(shop.data / "cockpit/uploads.db")) as database:
        expect(database.execute("SELECT files, sent FROM uploads").fetchall(), [(b"first.csv\0", 1)])


def test_the_overview_counts_the_guests_of_overlapping_files_once(shop: Shop) -> None:
    start_with_uploads(shop)
    mei = Uploader(shop)
    rows = [f"{day},ann,2026-03-{day:02} 12:00,10.00\n" for day in range(1, 17)]
    rows += [f"{100 + day},,2026-03-{day:02} 11:00,{day}.00\n" for day in (4, 10, 14)]
    mei.upload({"first.csv": HEADER + "".join(rows[:12] + rows[16:18])})
    mei.upload({"second.csv": HEADER + "".join(rows[8:16] + rows[17:])})
    await_totals(shop, {"ann": (16, 16_000)})

    def guests() -> tuple:
        found = json.loads(request(shop.ports["cockpit"], "/v1/overview?period=7d", headers=mei.headers)[1])["guests"]
        return found["statement"], found["revenue"], found["total"], round(found["growth"] or 0, 3)

    # The earlier week had 70 from Ann and 4 from a guest.
    shop.wait_for("the guests' revenue", lambda: guests() == ("compared", 24, 94, round(94 / 74 - 1, 3)))


def guests_in_an_import_by_root(shop: Shop) -> None:
    """Only root can run this. The cockpit's folder belongs to another user, as it does under systemd."""
    shop.start()
    os.chown(shop.data / "cockpit", 65_534, 65_534)
    for folder in shop.folder, shop.disk.path, shop.data:
        folder.chmod(0o711)
    (shop.folder / "week.csv").write_text(WEEK + "4,,2026-03-04,7.25\n")
    shop.rfmd(f"import --send {shop.folder}/week.csv")
    store = shop.data / "cockpit/uploads.db"
    assert store.exists(), "the revenue of the guests is lost"
    expect({path.stat().st_uid for path in store.parent.glob("uploads.db*")}, {65_534})
    with closing(sqlite3.connect(store)) as database:
        expect(database.execute("SELECT sum(count), sum(amount) FROM guests").fetchone(), (1, 725))
    store.unlink()
    store.symlink_to(shop.folder / "only-for-root")
    expect_words(shop.rfmd(f"import --send {shop.folder}/week.csv"), "will not show the revenue")
    assert not (shop.folder / "only-for-root").exists(), "root has followed the other user's link"


def test_a_damaged_record_of_uploads_stops_no_upload(shop: Shop) -> None:
    start_with_uploads(shop)
    (shop.data / "cockpit/uploads.db").write_text("no database")
    Uploader(shop).upload({"week.csv": WEEK})
    await_totals(shop, TOTALS)
    shop.await_log("code=upload_not_recorded")


def test_an_import_is_confined_and_its_end_harms_nothing(shop: Shop) -> None:
    start_with_uploads(shop)
    mei = Uploader(shop)
    for is_cancelled in True, False:
        upload = mei.store({"week.csv": WEEK})
        make_import_hang(shop)
        mei.start_reading(upload)
        pid = await_import(shop)
        limits = pathlib.Path(f"/proc/{pid}/limits")
        shop.wait_for("the limits", lambda limits=limits: re.search(r"Max core file size +0 +0 ", limits.read_text()))
        assert re.search(r"Max cpu time +900 +900 .*Max data size +\d+ +\d+ ", limits.read_text(), re.DOTALL)
        if is_cancelled:
            mei.cancel(upload)
        else:
            os.kill(pid, signal.SIGKILL)
            expect(mei.wait(upload)["problem"]["code"], "stopped")
            shop.await_log("it was ended by signal 9")
        shop.wait_for("the import's end", lambda pid=pid: not is_running(pid))
        expect(stored_names(shop), [])
    shop.check()


def test_a_crash_ends_the_import_and_the_next_start_deletes_its_files(shop: Shop) -> None:
    start_with_uploads(shop)
    mei = Uploader(shop)
    upload = mei.read(mei.store({"week.csv": WEEK}))
    make_import_hang(shop)
    mei.confirm(upload)
    pid = await_import(shop)
    expect(mei.call("GET", "")["latest"][0]["state"], "sending")
    shop.kill()
    wait_for("the import to end with its parent", lambda: not is_running(pid))
    expect(stored_names(shop), ["week.csv"])
    shop.start()
    listing = mei.call("GET", "")
    expect((stored_names(shop), listing["current"], listing["latest"][0]["state"]), ([], None, "failed"))


def test_an_answer_about_a_file_applies_to_its_dated_successor(shop: Shop) -> None:
    start_with_uploads(shop)
    mei, other = Uploader(shop), "order_id,customer_id,date,amount,till\n9,cy,2026-03-02,7.00,training\n"
    upload = mei.read(mei.store({"week-9.csv": WEEK, "Training-9.csv": other}))
    mei.send(mei.read(upload, ["table=Training-9.csv=none"]))
    upload = mei.read(mei.store({"week-10.csv": WEEK, "Training-10.csv": other}))
    expect((upload["state"], upload["result"]["orders"]), ("ready", 3))


def test_a_confirmation_that_is_refused_can_be_repeated(shop: Shop) -> None:
    start_with_uploads(shop)
    mei = Uploader(shop)
    upload = mei.read(mei.store({"week.csv": WEEK}))
    (path,) = shop.data.glob("cockpit/uploads/*")
    hidden = path.rename(shop.folder / "hidden")
    refused = mei.wait(mei.confirm(upload))
    expect((refused["state"], refused["problem"]["code"], refused["result"]), ("ready", "incomplete", upload["result"]))
    hidden.rename(path)
    again = mei.read(refused)
    expect(again["problem"], refused["problem"])
    expect(mei.send(again)["problem"], None)
    await_totals(shop, TOTALS)
    expect([(entry["state"], entry["new"]) for entry in mei.call("GET", "")["latest"]], [("sent", 3)])


def test_an_upload_that_broke_off_is_completed_by_repeating_it(shop: Shop) -> None:
    start_with_uploads(shop)
    mei, customers, each = Uploader(shop), 100, 200
    rows = [f"{n},customer-{n % customers},2026-03-{n % 28 + 1:02},1.00\n" for n in range(customers * each)]
    files = {"year.csv": HEADER + "".join(rows)}
    upload = mei.confirm(mei.read(mei.store(files)))
    pid = await_import(shop)
    # The import is killed as soon as its first records are in the log.
    shop.wait_for("a record", lambda: not is_running(pid) or query_log(shop.data, REQUESTS_END)[0][0], every=0.02)
    os.kill(pid, signal.SIGKILL)
    expect(mei.wait(upload)["problem"]["code"], "incomplete")
    expect(stored_names(shop), [])
    mei.upload(files)
    await_totals(shop, {f"customer-{n}": (each, each * 100) for n in range(customers)})
    expect([entry["state"] for entry in mei.call("GET", "")["latest"]], ["sent", "failed"])


def test_a_day_books_meaning_is_remembered_and_travels_as_a_mapping(shop: Shop) -> None:
    start_with_uploads(shop)
    mei = Uploader(shop)
    book = (
        "Date,Particulars,Vch Type,Vch No.,Debit Amount,Credit Amount\n2026-03-02,ann,Sales,1,30.00,\n"
        "2026-03-03,mill,Payment,1,700.00,\n2026-03-04,bo,Counter,C1,20.00,\n2026-03-05,bo,Credit Note,1,,5.00\n")
    revenue = ["50.00", "5.00"]

    def figures(upload: dict) -> list:
        return [upload["known_layout"], *map(upload["result"]["revenue"][0].get, ["amount", "refunded"])]

    upload = mei.read(mei.store({"book.csv": book}))
    expect(upload["result"].get("suggested_mapping"), "tally-day-book")
    upload = mei.read(upload, ["mapping=tally-day-book"])
    (question,) = upload["result"]["questions"]
    expect(question["example"], "Counter")
    upload = mei.read(upload, upload["answers"] + question["choices"][0]["answers"])
    expect(figures(upload), [False, *revenue])
    values = upload["result"]["meaning"][0]["columns"][0]["values"]
    expect([value["meaning"] for value in values], ["sale", "refund", "nothing", "sale"])
    mapping = upload["result"]["mapping"]
    mei.send(upload)

    upload = mei.read(mei.store({"next.csv": book}))
    expect(figures(upload), [True, *revenue])
    mei.cancel(upload)
    edited = mapping.replace("Credit Note=refund", "Credit Note=nothing").replace("\n", "\r\n")
    upload = mei.read(mei.store({"next.csv": book, "book.mapping": edited}))
    expect(figures(upload), [True, "50.00", "0.00"])
    mei.cancel(upload)
    upload = mei.read(mei.store({"next.csv": book, "book.mapping": "# Ours\nammount=Total\n"}))
    expect_words(upload["problem"]["detail"], "book.mapping, line 2")

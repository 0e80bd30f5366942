"""Checks the upload's view against a stand-in for its routes, and what Overview says about files."""

import functools
import re
import urllib.parse

import server
import sources
from playwright.sync_api import Route
from see_risks import Answer, alter, expect_text
from see_sources import addresses, show
from visit import Place, Visit, expect

LIMITS = {"bytes": 5 * 2**20, "unpacked_bytes": 50 * 2**20, "files": 3, "piece_bytes": 16}
FILES = [
    {"name": "week <b>12.csv", "mimeType": "text/csv", "buffer": "客户,金额\n张三,12.50\n".encode("gbk") * 3},
    {"name": "退款.csv", "mimeType": "text/csv", "buffer": b"Order,Refund\n1001,30\n"},
]
EARLIER = {"time": "2025-03-03T01:30:00Z", "author": "mei <i>", "files": ["week 11.csv"], "state": "sent"}
EARLIER |= {"new": 1200, "changed": 1, "known": 0, "doubts_amount": False}


def question(option: str, choices: dict[str, list[str]], **more: object) -> Answer:
    listed = [
        {"name": name, "detail": "such as 7", "example": "7", "answers": answers} for name, answers in choices.items()]
    plain = {"table": FILES[0]["name"], "column": None, "example": None, "takes_list": False, "suggestion": None}
    return {"option": option, "text": f"What about {option}?", "choices": listed, **plain, **more}


QUESTIONS = [
    question("amount", {"Net": ["amount=Net"], "Price times Qty": ["amount=Price", "quantity=Qty"]}),
    question("dates", {"dmy": ["dates=dmy"], "mdy": ["dates=mdy"]}, example="03/04/2025"),
    question(
        "no-sales", {value: [f"no-sales={value}"] for value in ("Draft", "a=<u>")},
        column="State", takes_list=True, answers_if_none=["no-sales=unknown-ones-count"]),
    question("currency", {}, suggestion="CNY"),
    question("table", {"none": ["table=a=b.csv=refunds,c.csv=none"]}),
    question("of-a-later-release", {"this": ["of-a-later-release=this"]}),
]
ANSWERS = ["amount=Price", "quantity=Qty", "dates=dmy", "no-sales=a=<u>", "currency=CNY"]
ANSWERS += ["table=a=b.csv=refunds,c.csv=none", "of-a-later-release=this"]
RIVAL = {"formula": "Net", "options": "--amount Net", "total": "CNY 9876.50", "answers": ["amount=Net"]}
REFUND = {"order_id": "1001", "customer_id": "17", "kind": "refund", "before": "50.00", "after": "20.00"}
MOVED = REFUND | {"kind": "date", "before_time": "2025-03-01T09:00:00Z", "after_time": "2025-03-02T09:00:00Z"}
COMPARISON = {
    "new": {"orders": 300, "amount": "8000.00"},
    "changed": {"orders": 5, "amount": "-120.50", "examples": [REFUND, MOVED]},
    "known": {"orders": 107, "amount": "2114.50"},
    "is_announced": True, "known_until": "2025-03-02", "has_gap": False,
}
RESULT = {
    "report": sources.REPORT, "orders": 412, "customers": 280, "rows": 5210, "rows_left_out": 37,
    "first_order": "2025-03-01", "last_order": "2025-03-09", "comparison": COMPARISON,
    "reading": sources.READING | {"total": "CNY 10234.50", "rivals": [RIVAL], "doubts_amount": True},
    "meaning": [], "questions": [], "missing": {"orders": 0}, "mapping": "amount=Net\n",
}


def refusal(questions: list[Answer], *problems: Answer) -> Answer:
    return {"message": "Use --amount.", "questions": questions, "problems": problems}


def downloaded(visit: Visit, selector: str = ".download >> nth=-1") -> str:
    with visit.page.expect_download() as download:
        visit.page.click(selector)
    return download.value.path().read_text()


class Uploads:
    """Answers the upload's routes for one visit. An upload is read or sent until the test calls `finish`."""

    def __init__(self, visit: Visit, **current: object) -> None:
        self.visit, self.latest, self.requests = visit, [EARLIER], list[str]()
        self.current = self.opened([{"name": "a.csv", "size": 9}]) | current if current else None
        self.received = [b"" for _ in FILES]
        self.refusals: dict[str, tuple[int, Answer]] = {}
        alter(visit, "session", lambda answer: answer.update(uploads=True, can_manage=True))
        visit.page.route(re.compile("/v1/uploads"), self.handle)

    @staticmethod
    def opened(files: list[Answer]) -> Answer:
        upload = {"id": "u1", "state": "receiving", "author": "mei", "reading": 0, "answers": [], "remembered": False}
        upload |= dict.fromkeys(("progress", "result", "problem"))
        return upload | {"files": [file | {"received": 0} for file in files]}

    def handle(self, route: Route) -> None:
        request, address = route.request, urllib.parse.urlparse(route.request.url)
        step, query = address.path.rpartition("/")[2], dict(urllib.parse.parse_qsl(address.query))
        if request.method == "GET":
            route.fulfill(json={"limits": LIMITS, "current": self.current, "latest": self.latest})
            return
        self.requests.append(f"{step}?{address.query}")
        if step in self.refusals:
            status, problem = self.refusals.pop(step)
            route.fulfill(status=status, json=problem)
            return
        if step == "uploads":
            self.current = self.opened(request.post_data_json["files"])
        elif step == "bytes":
            index = int(query["file"])
            self.received[index] = self.received[index][: int(query["offset"])] + request.post_data_buffer
            self.current["files"][index]["received"] = len(self.received[index])
        elif step == "read":
            answers = request.post_data_json["answers"] if request.post_data else []
            self.current.update(state="reading", answers=answers, reading=self.current["reading"] + 1, remembered=False)
        else:
            self.current["state"] = "sending" if step == "confirm" else "cancelled"
        route.fulfill(json=self.current)

    def finish(self, shown: str, **changes: object) -> None:
        """Ends the server's work once the page shows its progress, and waits for the next step."""
        self.visit.page.wait_for_selector("progress:not([value])")
        self.current.update(changes)
        self.visit.page.wait_for_selector(shown)


def expect_own_words(visit: Visit) -> None:
    """Finds flags, and English phrases on the Chinese page. Folded parts and tooltips count, but cells do not."""
    text = visit.page.eval_on_selector_all(".upload *", """all => all.flatMap(node => [
        node.title, ...[...node.childNodes].map(child => (node.matches('bdi') ? '' : child.data))]).join('|')""")
    expect(not re.search(r"--[a-z]", visit.page.text_content(".upload") + text), "the page names a flag")
    if visit.page.evaluate("document.documentElement.lang") == "zh-CN":
        phrases = re.findall(r"[A-Za-z]{2,},? [a-z]{2,}", text)
        expect(not phrases, f"the Chinese page says {phrases}")


def look(visit: Visit, name: str) -> None:
    visit.picture(f"upload-{name}-{visit.page.evaluate('document.documentElement.lang')}")
    expect(not re.search(r"undefined|null|NaN|false|\{\w+\}", visit.text()), f"{name} shows what is absent")
    expect(not visit.page.locator("main :is(u, img, b b)").count(), f"{name} takes a file's text for markup")
    if visit.page.locator(".upload").count():
        expect_own_words(visit)
    visit.fits()
    visit.usable()


def whole_upload(language: str, theme: str, width: int, words: list[str], place: Place) -> None:
    """From an empty shop through questions and a rival amount to the confirmation, with the keyboard."""
    asked, announced, saved, doubt = words
    with Visit(place, language, theme, width, "empty") as visit:
        page, uploads = visit.page, Uploads(visit)
        look(visit.open("overview"), "empty")
        page.press("main .primary", "Enter")
        page.wait_for_selector(".drop")
        expect_text(visit, ".lines", "week 11.csv", "mei <i>", "1,200")
        look(visit, "start")
        uploads.refusals["bytes"] = (502, {})
        with page.expect_file_chooser() as chooser:
            page.press(".drop input", "Space")
        chooser.value.set_files(FILES)
        page.wait_for_selector("progress[value='0']")
        look(visit, "transfer")
        uploads.finish("fieldset", state="asking", result=refusal(QUESTIONS))
        expect(uploads.received == [file["buffer"] for file in FILES], f"the server got {uploads.received}")
        expect_text(visit, "main form", asked, "03/04/2025")
        expect(downloaded(visit) == "Use --amount.", "an administrator cannot get the reason")
        look(visit, "questions")
        for choice in ("Price × Qty", "a=<u>"):
            page.press(f"label:has-text('{choice}') input", "Space")
        for index in (1, 4, 5):
            page.press(f"[name=question-{index}] >> nth=0", "Space")
        page.press("main form .primary", "Enter")
        uploads.finish(".comparison", state="ready", result=RESULT)
        expect(uploads.current["answers"] == ANSWERS, f"the answers are {uploads.current['answers']}")
        expect_text(visit, ".comparison", "300", "107", "1001", announced)
        expect_text(visit, "main", "412", "280", "37", "¥10,234.50", "¥9,876.50", "Net" + doubt)
        expect("--amount" not in visit.text(".reading"), "a manager is told to pass an option")
        expect(visit.text(".comparison tbody tr:last-child").count("2025") == 2, "a changed date shows no dates")
        expect(page.locator(".upload > .strip.warned:has-text('30')").count() == 1, "the old files raise no notice")
        look(visit, "ready")
        page.press(".upload > .about summary", "Enter")
        expect(downloaded(visit) == sources.REPORT, "the report is not as it came")
        look(visit, "details")
        page.press(".reading button", "Enter")
        uploads.finish(".comparison", state="ready")
        expect(uploads.current["answers"] == [*ANSWERS, "amount=Net"], "the rival amount is not chosen")
        expect("Price" not in visit.text(".answers"), "the replaced answer is still shown")
        expect(not any("confirm" in request for request in uploads.requests), "the page has confirmed by itself")
        page.press(".buttons .primary", "Enter")
        uploads.finish(".drop", state="sent")
        expect(uploads.requests[-1] == "confirm?reading=3", f"the last request is {uploads.requests[-1]}")
        expect_text(visit, ".strip", saved, "300")
        look(visit, "sent")
        visit.quiet(isRefused=True)


own_uploads = {
    "own_upload_in_english": functools.partial(
        whole_upload, "en-US", "light", 1280, ["week <b>12.csv has the amount?", "will be announced", "are saved",
         '" may be what']),
    "own_upload_in_chinese": functools.partial(
        whole_upload, "zh-CN", "dark", 390, ["week <b>12.csv 里哪一列是金额", "照常通知", "订单已保存", "”可能才是"]),
}


def own_upload_with_remembered_answers(place: Place) -> None:
    """An open upload survives a reload. Its answers can be given again, and it can be cancelled."""
    with Visit(place) as visit:
        alter(visit, "names", lambda answer: answer.update(zone="America/Chicago"))
        result = RESULT | {"comparison": COMPARISON | {"is_announced": False, "has_gap": True}}
        answers = ["dates=mdy", "statuses=Draft", ANSWERS[5]]
        uploads = Uploads(visit, state="ready", result=result, answers=answers, remembered=True)
        visit.open("upload", ".answers")
        expect_text(visit, ".answers", "remembered", "Dates: The month comes first", "a=b.csv (Subtract them")
        expect_text(visit, "main", "nothing is announced", "A file may be missing", "Mar 2, 2025")
        expect("win-backs wait" not in visit.text("main"), "a silent upload speaks of win-backs")
        expect("Draft" not in visit.text(".answers"), "the import's own note is shown as an answer")
        visit.page.click(".buttons .primary")
        visit.page.wait_for_selector("progress")
        uploads.finish(".refusal", state="ready", problem={"code": "incomplete", "detail": "The intake is behind."})
        expect_text(visit, ".refusal", "Saving did not finish")
        expect(downloaded(visit, ".refusal button") == "The intake is behind.", "the reason is lost")
        expect("Nothing is saved" not in visit.text("main"), "the page denies that some orders may have been sent")
        visit.page.click("text=Answer again")
        uploads.finish("fieldset", state="asking", result=refusal(QUESTIONS[2:3]))
        expect(uploads.current["answers"] == [], "the remembered answers stay")
        visit.page.click("text=Continue")
        visit.page.wait_for_selector("progress")
        expect(uploads.current["answers"] == ["no-sales=unknown-ones-count"], "no tick is no answer")
        visit.page.click("text=Cancel upload")
        visit.page.wait_for_selector(".drop")
        expect(uploads.current["state"] == "cancelled", "the server keeps the files")
        visit.quiet()


def own_upload_is_taken_back(place: Place) -> None:
    for language, final, done in ("en-US", "Messages that", "been taken"), ("zh-CN", "已发出的消息", "已撤回"):
        with Visit(place, language, "light", 390) as visit:
            page, offer = visit.page, {"id": "i1", "files": ["<u>.csv"], "running": False, "problem": None}
            offer |= {"time": EARLIER["time"], "until": "2025-03-10T01:30:00Z"}
            listed = {"limits": LIMITS, "current": None, "latest": [], "undo": offer}

            def handle(route: Route, _: object, listed: Answer = listed) -> None:
                if route.request.method == "POST":
                    listed["undo"]["running"] = "/i1/undo" in route.request.url
                route.fulfill(json=listed)

            alter(visit, "session", lambda answer: answer.update(uploads=True, can_manage=True))
            page.route(re.compile("/v1/uploads"), handle)
            look(visit.open("upload"), "undo")
            page.press(".upload .strip button", "Enter")
            expect_text(visit, "dialog h2 + p", final)
            expect(not offer["running"], "the undo began before its confirmation")
            page.press("dialog .primary", "Enter")
            page.wait_for_selector(".drop", state="detached")
            offer["problem"] = "the daemon is not running"
            page.locator(".upload .strip", has_text=re.compile("administrator|管理员")).wait_for()
            listed["undo"] = None
            page.wait_for_selector(".drop")
            expect_text(visit, ".upload .strip", done)
            Uploads(visit).refusals["uploads"] = (413, {"code": "too_large"})
            page.set_input_files(".drop input", FILES)
            page.wait_for_selector(".refusal")
            expect(done not in visit.text(), "the undo is reported beside the next file's refusal")


def own_upload_refusals(place: Place) -> None:
    """A dropped file that is too large, a format that rfmd cannot read, and a user who is no manager."""
    with Visit(place) as visit:
        uploads = Uploads(visit)
        visit.open("overview").page.click("[data-view=upload]:visible")
        uploads.refusals["uploads"] = (413, {"code": "too_large"})
        dropped = visit.page.evaluate_handle(
            "() => { const data = new DataTransfer(); data.items.add(new File(['x'], 'a.parquet')); return data; }")
        visit.page.dispatch_event(".drop", "drop", {"dataTransfer": dropped})
        expect_text(visit, ".refusal", "larger than 5 MB")
        visit.page.dispatch_event(".drop", "drop", {"dataTransfer": dropped})
        result = refusal([], {"kind": "format", "table": "<u>.parquet"})
        uploads.finish(".refusal", state="failed", problem={"code": "refused"}, result=result)
        expect_text(visit, ".refusal", "<u>.parquet", "export the table as XLSX")
        look(visit, "refused")
        visit.quiet(isRefused=True)
    with Visit(place) as visit:
        alter(visit, "session", lambda answer: answer.update(uploads=True, can_manage=False))
        expect_text(visit.open("upload"), "main", "Only a manager")
        expect(not visit.page.locator("input[type=file], [data-view=upload]:visible").count(), "an upload is offered")


def own_upload_notices_on_overview(place: Place) -> None:
    """Overview says up to which day the orders are known, and that their amounts are in doubt."""
    for language, width, is_stale, day, *waits in (
        ("en-US", 1280, False, "Mar 9, 2025", "needs a file that reaches", "If the next files have no order"),
        ("zh-CN", 390, True, "2025年3月9日", "才会有下一批结果", "如果之后的文件里没有新订单"),
    ):
        with Visit(place, language, width=width) as visit:
            Uploads(visit).latest = [EARLIER | {"doubts_amount": is_stale}]
            known = {"orders_known_until": "2025-03-08T17:00:00Z", "orders_are_stale": is_stale}
            alter(visit, "(overview|status)", lambda answer, known=known: answer.update(known))
            visit.open("overview", ".primary[href='#/upload']")
            for selector in (".known", "#fresh") if is_stale else ("#fresh",):
                expect_text(visit, selector, day)
            expect(visit.page.locator(".strip.warned").count() == 2 * is_stale, "the warnings are wrong")
            look(visit, "overview")
            for address, words in zip(("campaigns", addresses(place)[-1]), waits, strict=True):
                show(visit, address)
                expect(words in visit.page.text_content("main"), f"{address} does not wait for a file")
            visit.quiet()
    with Visit(place, state="files") as visit:
        alter(visit, "session", lambda answer: answer["source"]["reading"].update(doubts_amount=True))
        expect_text(visit.open("overview"), ".strip.warned", "The amounts may be wrong", "Check how the data was read")
        expect(not visit.page.locator(".known").count(), "explored files wait for an upload")


def own_upload_doubts_have_words(_: Place) -> None:
    source = (server.PAGE.parent / "Ingest/Tables/Doubt.swift").read_text()
    kinds = ", ".join(re.findall(r"case (.+)", source)).split(", ")
    for name in "en.json", "zh-CN.json":
        missing = [kind for kind in kinds if f'"doubt.{kind}"' not in (server.PAGE / name).read_text()]
        expect(len(kinds) > 7 and not missing, f"{name} has no words for {missing}")


def own_upload_of_names_recommends_a_pull(_: Place) -> None:
    for name in "en.json", "zh-CN.json":
        advice = re.search(r'"doubt\.names": .*', (server.PAGE / name).read_text())[0]
        expect("docs/orders/pull.md" in advice, f"{name} does not mention the pull: {advice}")

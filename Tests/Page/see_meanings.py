"""Checks how an upload shows the meaning of rows, and that every question and refusal has the page's own words."""

import json
import re

import server
from see_risks import Answer, expect_text
from see_uploads import COMPARISON, RESULT, Uploads, downloaded, look, question, refusal
from visit import Place, Visit, expect

MEANINGS = ("sale", "refund", "refunded", "nothing")
TABLE = "book.xlsx, sheet 'May'"
TIME = "2025-03-01T09:00:00Z"
FACTS = {"table": TABLE, "column": "Type", "count": "12", "order_id": "7", "customer_id": "ann", "time": TIME}
FACTS |= {"earlier_customer_id": "bo", "earlier_time": TIME}
MISSING = {"orders": 21, "is_cancelled": False, "answers_to_cancel": ["earlier=missing=cancel"]}
MISSING["examples"] = [{"order_id": "S-9", "customer_id": "ann", "time": TIME, "currency": "CNY", "amount": "7000.00"}]
# No upload reaches the refusals of the first four. The others are about the server or the shop's live orders.
WITHOUT_KIND = {
    "Question", "RecipientList", "OptOutList", "ImportInterview", "TemporaryFile", "LiveRecords", "ImportCommand"}


def column(name: str, values: list[str], *, is_status: bool) -> Answer:
    listed = [
        {"value": value, "rows": 1200, "total": "CNY 233.50", "meaning": "sale",
         "answers": {meaning: [f"meaning={name}={value}={meaning}"] for meaning in MEANINGS}}
        for value in values]
    return {"name": name, "is_status": is_status, "values": listed}


def main_column(option: str, value: str, *names: str) -> Answer:
    choices = [{"name": name, "answers": [f"{option}={name}"]} for name in names]
    return {"option": option, "value": value, "choices": choices}


BOOK = RESULT | {
    "total_after_refunds": "CNY 9034.25", "top_customer": {"customer_id": "<u>Walk-in", "orders": 412},
    "comparison": COMPARISON | {"is_unfamiliar": True},
    "missing": MISSING,
    "questions": [question("meaning", {"nothing": ["meaning=Net=0=nothing"]}, column="Net", example="0")],
    "meaning": [{
        "table": TABLE, "order": "row", "amount": "Net − Fee",
        "main_columns": [
            main_column("buyer", "Party", "Party", "<u>"), main_column("time", "Date", "Date"),
            main_column("order", "none", "Ref", "customer-day", "none"), main_column("amount", "Net − Fee", "Net")],
        "columns": [column("Type", ["Sales", "<u>"], is_status=True), column("Till", ["A", ""], is_status=False)],
        "unread": [{"name": "Tax", "sum": "1046.65"}, {"name": "Rebate", "sum": "5.00"}],
    }],
}


def own_upload_meaning_is_corrected(place: Place) -> None:
    for language, width, stranger in ("en-US", 1280, "none of your customers"), ("zh-CN", 390, "没有任何已有客户"):
        with Visit(place, language, width=width) as visit:
            page, uploads = visit.page, Uploads(visit, state="ready", result=BOOK, known_layout=False)
            visit.open("upload", ".row-meaning")
            expect_text(visit, "main", stranger, "1,200", "233.50", "9,034.25", "<u>Walk-in", "412", "S-9")
            for summary in page.locator(".row-meaning summary").all():
                summary.click()
            expect("1,046.65" not in visit.text(), "the sum of an unread column is shown")
            look(visit, "meaning")
            expect(downloaded(visit, ".download") == BOOK["mapping"], "the mapping is not as it came")
            page.click(".buttons .primary")
            page.check("[name=question-0]")
            for select, option in {0: 1, 2: 1, 5: 1, 6: 1, 7: 2, 9: 3}.items():
                page.locator(".row-meaning select").nth(select).select_option(index=option)
            page.click(".buttons .primary")
            uploads.finish(".row-meaning", state="ready")
            wanted = ["meaning=Net=0=nothing", "buyer=<u>", "order=customer-day", "meaning=Type=<u>=refund"]
            wanted += ["meaning=Till==nothing", "amount=Net - Fee + Tax - Rebate"]
            for added in MISSING["answers_to_cancel"], []:
                page.click(".missing-orders button")
                missing = MISSING | {"is_cancelled": bool(added)}
                uploads.finish(".row-meaning", state="ready", result=BOOK | {"missing": missing})
                expect(uploads.current["answers"] == wanted + added, f"the answers are {uploads.current['answers']}")
            expect(uploads.requests == 3 * ["read?conflicts=ask"], "an unconfirmed meaning was saved")
            page.check("form [type=checkbox]")
            page.click(".buttons .primary")
            uploads.finish(".drop", state="sent")
            expect(uploads.requests[-1] == "confirm?reading=3", f"the last request is {uploads.requests[-1]}")
            visit.quiet()


def own_upload_offers_no_sum_that_loses_a_discount(place: Place) -> None:
    tables = [{"name": TABLE, "columns": [{"name": "Discount", "roles": ["amount"]}]}]
    with Visit(place) as visit:
        Uploads(visit, state="ready", result=BOOK | {"reading": BOOK["reading"] | {"tables": tables}})
        expect_text(visit.open("upload", ".row-meaning"), ".row-meaning", "Sales\n1,200 rows")
        expect(not visit.page.locator("select[aria-label=Tax]").count(), "the tax can be added")


def own_upload_asks_for_a_column_without_blame(place: Place) -> None:
    result = refusal([question("buyer", {"Firm": ["buyer=Firm"]}, table=TABLE)], {"kind": "columns", "table": TABLE})
    result["suggested_mapping"] = "tally-day-book"
    with Visit(place) as visit:
        Uploads(visit, state="asking", result=result, answers=["no-sales=Payment,Receipt"])
        expect_text(visit.open("upload", "fieldset"), "main", "not sure which", "Tally Day Book", "Payment, Receipt")
        expect(not visit.page.locator(".refusal").count(), "an open question is shown as an error")


def import_sources() -> dict[str, str]:
    names = ("Ingest/Tables", "Ingest/Guesser", "Ingest/Import", "CLI/Commands/Import")
    folders = [server.PAGE.parent / name for name in names]
    return {path.stem: path.read_text() for folder in folders for path in folder.rglob("*.swift")}


def cases(source: str, name: str) -> list[str]:
    """Returns the raw values of a Swift enum."""
    lines = re.findall(r"^ +case (\w.*)", source.partition(f"enum {name}:")[2].partition("}")[0], re.MULTILINE)
    return [case.split(" = ")[-1].strip('"') for line in lines for case in line.split(", ")]


def own_upload_refusals_have_a_kind_or_a_question(_: Place) -> None:
    """Without either, the page could only refer to the administrator."""
    for name, source in import_sources().items():
        for call in re.finditer(r'\bRefusal\((?!\s*(FileProblem|ofOption:|"the meaning of the rows))', source):
            arguments = "("
            while arguments.count("(") > arguments.count(")"):
                arguments += source[call.end() + len(arguments) - 1]
            expect(name in WITHOUT_KIND or "asking:" in arguments, f"{name} has no FileProblem in {arguments}")


def own_upload_asks_and_refuses_in_chinese(place: Place) -> None:
    """Shows every question and every kind of problem that the import's sources have."""
    sources = import_sources()
    del sources["ImportInterview"]
    code, catalog = "".join(sources.values()), json.loads((server.PAGE / "zh-CN.json").read_text())
    options = {*re.findall(r'(?:option:|\bvalues\()\s*"([a-z-]+)', code), *cases(sources["ImportChoices"], "Role")}
    kinds = re.findall(r'\bkind"?: "(\w+)"', code) + cases(sources["ConflictAnswers"], "Kind")
    questions = [question(option, {"7": [f"{option}=7"]}, **FACTS) for option in sorted(options - {"earlier"})]
    for kind in sorted(set(kinds)):
        asked = [key.split(".")[1] for key in catalog if re.fullmatch(rf"question\.[a-z-]+\.{kind}", key)]
        expect(len(asked) == kinds.count(kind), f"a question of the kind {kind} has no words")
        questions += [question(option, {"same": ["earlier=zone=same"]}, kind=kind, **FACTS) for option in asked]
    where = {"table": TABLE, "row": 1234, "column": "Total", "cell": "<u>"}
    problems = [where | {"kind": kind} for kind in cases(sources["Refusal"], "Kind")]
    expect(len(questions) > 25 and len(problems) > 15, "the sources were not understood")
    with Visit(place, "zh-CN", width=390) as visit:
        result = refusal(questions, *problems) | {"suggested_mapping": "tally-day-book"}
        uploads = Uploads(visit, state="asking", result=result)
        look(visit.open("upload", "fieldset"), "all-questions")
        expect(catalog["question.other"] not in visit.text(), "a question has no words of its own")
        expect_text(visit, ".refusal", "book.xlsx › May · 第 1234 行 · “Total”列 · “<u>”")
        visit.page.click(".upload .strip button")
        uploads.finish(".refusal", state="asking", result=refusal([]))
        expect(uploads.current["answers"] == ["mapping=tally-day-book"], "the built-in mapping is not used")
        uploads.refusals["read"] = (400, {"title": "bad request", "detail": "too many answers"})
        visit.page.click(".answers button")
        visit.page.wait_for_selector(".refusal + .refusal")
        look(visit, "no-kind")
        visit.quiet(isRefused=True)

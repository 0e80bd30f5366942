"""What a manager does in the cockpit's page. Controls are found by their words, in either language."""

import json
import re

from playwright.sync_api import Locator
from processes import ROOT, TIMEOUT
from visit import Place, Visit


class Manager(Visit):
    def __init__(self, place: Place, language: str, width: int = 1280) -> None:
        super().__init__(place, language, width=width)
        self.language = language
        self.catalog = json.loads((ROOT / f"Sources/Page/{language}.json").read_text())
        self.page.set_default_timeout(TIMEOUT * 1000)
        self.dialog, self.main = self.page.locator("dialog"), self.page.locator("main")
        self.page.goto(place.url)
        self.page.wait_for_selector("main h1")

    def words(self, key: str, **values: object) -> str:
        text = self.catalog[key]
        filled = (text if isinstance(text, str) else text["other"]).format(**values)
        # The page has no space between two Chinese words.
        return re.sub(r"(?<=[\u3400-\u9fff]) (?=[\u3400-\u9fff])", "", filled)

    def go(self, view: str) -> None:
        """Passes through another view, so that this one is loaded afresh."""
        for each in "operations", view:
            self.page.goto(f"{self.place.base}#/{each}")
            self.answered(each)

    def button(self, key: str, within: Locator | None = None, **values: object) -> Locator:
        return (within or self.main).get_by_role("button", name=self.words(key, **values)).first

    def inspect(self, name: str) -> None:
        self.picture(f"{name}-{self.language}")
        self.fits()
        self.usable()

    def preview(self, button: Locator) -> None:
        """Presses a button that leads to the review of a draft."""
        button.click()
        self.await_review()

    def await_review(self) -> None:
        self.page.wait_for_selector(".review, dialog .problem:not(:empty)")
        assert self.dialog.locator(".review").count(), self.dialog.inner_text()

    def confirm(self) -> None:
        self.dialog.locator(".primary").click()
        self.page.wait_for_selector("body:not(:has(dialog)), dialog .problem:not(:empty)")
        assert not self.dialog.count(), self.dialog.inner_text()

    def pick(self, key: str, within: Locator, role: str = "button", **values: object) -> None:
        """Clicks a control that may be in a closed menu or card, after opening that."""
        control = within.get_by_role(role, name=self.words(key, **values), include_hidden=True).first
        self.reveal(control)
        # If a refresh replaces the control under the pointer, `Locator.click` blocks its own click and tries again. But
        # the menu has closed by then. The pointer itself reaches the new control, as a user's does.
        control.hover()
        self.page.mouse.down()
        self.page.mouse.up()

    def reveal(self, control: Locator) -> None:
        control.wait_for(state="attached")
        for summary in control.locator("xpath=ancestor::details[not(@open)]/summary").all():
            summary.click()

    def draft_threshold(self, amount: int) -> None:
        self.go("rules")
        self.main.get_by_role("link", name=self.words("rules.edit")).click()
        self.main.locator(".rules input").first.fill(str(amount))
        self.button("edit.apply").wait_for()

    def card(self, name: str) -> Locator:
        return self.main.locator(".campaign", has=self.page.get_by_role("heading", name=name, exact=True))

    def open_form(self, **values: str) -> None:
        """Begins a playbook or a one-off campaign."""
        self.go("campaigns")
        self.main.get_by_role("link", name=self.words("form.title")).click()
        self.fill_form(**values)

    def change_form(self, campaign: str, **values: str) -> None:
        self.pick("playbook.change", self.card(campaign), "link")
        self.fill_form(**values)

    def fill_form(self, **values: str) -> None:
        for name, value in values.items():
            control = self.main.locator(f".compose [name='{name}']")
            self.reveal(control)
            if control.evaluate("control => control.tagName") == "SELECT":
                control.select_option(value=value)
            else:
                control.fill(value)

    def preview_form(self) -> Locator:
        self.button("edit.next").click()
        self.page.wait_for_selector(".outcome form, .compose .problem:not(:empty)")
        assert self.main.locator(".outcome form").count(), self.text(".compose .problem")
        return self.main.locator(".outcome")

    def accept_reaching_nobody(self, preview: Locator) -> None:
        """The page must ask exactly if its tally leaves nobody, as when an earlier win-back has capped them all."""
        figures = preview.locator(".tally dd").all_inner_texts()
        is_nobody_left = figures[-1:] == ["0"] and figures[0] != "0"
        question = preview.locator("[name=nobody]")
        assert question.count() == is_nobody_left, f"the tally is {figures}"
        if is_nobody_left:
            question.check()

    def submit_form(self) -> None:
        self.main.locator(".outcome .primary").click()
        self.page.wait_for_selector("#launch, .outcome .problem:not(:empty)")
        assert self.main.locator("#launch").count(), self.text(".outcome .problem")

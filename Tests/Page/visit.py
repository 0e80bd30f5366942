"""Somebody who looks at the cockpit's page with a browser of his own, and what he expects."""

import pathlib
import sys
import typing
import urllib.parse

import axe_playwright_python
from playwright.sync_api import Browser, BrowserContext, ConsoleMessage, Dialog, Page

AXE = (pathlib.Path(str(axe_playwright_python.__file__)).parent / "axe.min.js").read_text()
LEGIBLE = pathlib.Path(__file__).with_name("legible.js").read_text()
# Makes every test that ends with `quiet` fail if a dialog ever opens on another.
ONE_DIALOG = """new MutationObserver(() => document.querySelectorAll('dialog').length > 1 && console.error('two dialogs'))
  .observe(document, { childList: true, subtree: true })"""

# A slow refresh dims the view, which axe would count as a lack of contrast. The page can begin one by itself while axe runs,
# for example when an edit has reached every shard, so the dimming is off for that time.
FIND_VIOLATIONS = """async () => {
  const undimmed = new CSSStyleSheet();
  undimmed.replaceSync('main.busy { opacity: 1; }');
  document.adoptedStyleSheets.push(undimmed);
  const { violations } = await axe.run(
    { exclude: ['tbody tr:nth-child(n + 8)'] }, { resultTypes: ['violations'], preload: false });
  document.adoptedStyleSheets.pop();
  return violations.map(v => `${v.id}: ${v.nodes.slice(0, 3).map(n => n.html).join(' ')}`);
}"""

# Counts the page's requests whose responses have not arrived in full.
COUNT_REQUESTS = """() => {
  if ('openRequests' in window) return;
  const send = window.fetch;
  window.openRequests = 0;
  window.fetch = async (...request) => {
    window.openRequests += 1;
    try {
      const response = await send(...request);
      await response.clone().arrayBuffer();
      return response;
    } finally {
      window.openRequests -= 1;
    }
  };
}"""


class Place(typing.NamedTuple):
    """Where the page is: the browser, the link that opens it, somebody who is a customer there, and where pictures go."""

    browser: Browser
    url: str
    somebody: str = ""
    pictures: pathlib.Path | None = None

    @property
    def base(self) -> str:
        """Its address without anything."""
        return urllib.parse.urljoin(self.url, "/")


class Failed(Exception):
    """Something is not as it should be."""


def expect(isTrue: object, what: str) -> None:  # pylint: disable=invalid-name
    """Or it fails."""
    if not isTrue:
        raise Failed(what)


class Visit:
    """Somebody with a browser of his own. What the console says against the page is a failure, but for answers that are meant to be refused."""

    def __init__(
        self, place: Place, language: str = "en-US", theme: str = "light", width: int = 1280, state: str = ""
    ) -> None:
        self.place, self.said = place, list[str]()
        self.context: BrowserContext = place.browser.new_context(
            locale=language,
            color_scheme="dark" if theme == "dark" else "light",
            viewport={"width": width, "height": 800},
            reduced_motion="reduce",
            accept_downloads=True,
        )
        self.page: Page = self.context.new_page()
        self.page.set_default_timeout(15000)
        self.page.add_init_script(ONE_DIALOG)
        self.page.on("console", self.hear)
        self.page.on("pageerror", lambda error: self.said.append(str(error)))
        self.page.on("dialog", self.refuse)
        self.enter = place.url + (f"&state={state}" if state else "")

    def __enter__(self) -> "Visit":
        return self

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        if error and self.said:
            print(f"the console said {self.said}", file=sys.stderr)
        # A route that is still in flight would otherwise fail the next check.
        self.page.unroute_all(behavior="ignoreErrors")
        self.context.close()

    def hear(self, message: ConsoleMessage) -> None:
        """Whatever is wrong."""
        if message.type in ("error", "warning"):
            self.said.append(str(message.text))

    def refuse(self, dialog: Dialog) -> None:
        """The page opens none."""
        self.said.append("a dialog opened")
        dialog.dismiss()

    def open(self, address: str, isReady: str = "main h1") -> "Visit":  # pylint: disable=invalid-name
        """Goes to a view, and waits for what it shows."""
        self.page.goto(f"{self.enter}#/{address}")
        self.page.wait_for_selector(isReady)
        return self

    def menu(self, button: str) -> Page:
        """Opens the menu of a button, unless it is open."""
        if not self.page.locator(button).evaluate("button => button.parentNode.open"):
            self.page.click(button)
        return self.page

    def filter(self) -> Page:
        """Opens the top bar's filter."""
        return self.menu("#filter")

    def more(self) -> Page:
        """Opens the menu beside the view's main action."""
        return self.menu(".who .menu > summary")

    def period(self, name: str) -> None:
        """Chooses a period in the top bar."""
        self.menu("#period").get_by_role("link", name=name, exact=True).click()

    def unfold(self) -> "Visit":
        """Opens the folded sections of a view."""
        self.page.wait_for_selector(".sections")
        for section in self.page.locator(".sections > details > summary").all():
            if not section.evaluate("summary => summary.parentNode.open"):
                section.click()
        return self

    def state(self, name: str) -> None:
        """From here on the server answers like this."""
        self.context.add_cookies([{"name": "state", "value": name, "url": self.place.base}])

    def answered(self, wanted: str, isGone: bool = False) -> None:  # pylint: disable=invalid-name
        """Waits until a filter is in the address, or is not any more, and what the view shows is the answer to it."""
        self.page.wait_for_function(
            "([wanted, isGone]) => location.hash.includes(wanted) !== isGone"
            " && document.querySelector('main').dataset.address === location.hash",
            arg=[wanted, isGone],
        )

    def later(self, seconds: int) -> None:
        """Lets so much time pass by the page's clock, and the answers to what it asks meanwhile come."""
        self.page.evaluate(COUNT_REQUESTS)
        for _ in range(seconds // 10):
            self.page.clock.run_for(10_500)
            self.page.wait_for_function("() => window.openRequests === 0")

    def text(self, selector: str = "main") -> str:
        """What stands there."""
        return str(self.page.locator(selector).first.inner_text()).replace("\u00a0", " ")

    def customer_id(self, selector: str) -> str:
        """Returns the id of the customer whom a link leads to. The link's text may be a name."""
        target = str(self.page.locator(selector).first.get_attribute("href"))
        return urllib.parse.unquote(target.partition("?")[0].removeprefix("#/customers/"))

    def picture(self, name: str) -> None:
        """For those who want to see it."""
        if self.place.pictures:
            self.page.screenshot(path=self.place.pictures / f"{name}.png", full_page=True)

    def quiet(self, *, isRefused: bool = False) -> None:  # pylint: disable=invalid-name
        """Nothing was said against the page."""
        said = [text for text in self.said if not (isRefused and text.startswith("Failed to load resource"))]
        expect(not said, f"the console says {said}")

    def fits(self) -> None:
        """Nobody scrolls sideways, nothing hangs out of its card, and no text overlaps another or is squeezed."""
        wide = self.page.evaluate(
            "[document.documentElement, ...document.querySelectorAll('.card')]"
            ".map(e => e.scrollWidth - e.clientWidth).find(over => over > 1)"
        )
        expect(not wide, f"it is {wide} px too wide")
        faults = self.page.evaluate(LEGIBLE)
        expect(not faults, f"some text is illegible: {faults[:5]}")

    def usable(self) -> None:
        """For everybody: what axe finds. The rows of a list are alike, so it looks at the first."""
        self.page.evaluate(AXE)
        self.page.wait_for_selector("main.busy", state="detached")
        found = self.page.evaluate(FIND_VIOLATIONS)
        expect(not found, f"axe finds {found}")

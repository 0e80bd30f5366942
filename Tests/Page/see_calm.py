"""Holds every view to one filter bar and one main action, and checks the menus that hide the rest."""

import re

from customers import NOW
from playwright.sync_api import Request
from see_risks import Answer, alter, expect_text
from visit import Place, Visit, expect

# What a view may show above its data: the search, Filter, the period, the main action, a menu, and one more.
MAX_CONTROLS = 6
# A phone's first screen is 800 px high, and the bottom bar covers some of it.
MAX_DATA_TOP = 480

# Links in a sentence, chips and the tabs that divide a view's data are not counted as controls.
SURVEY = """() => {
    const shown = selector => [...document.querySelectorAll(selector)].filter(e => e.checkVisibility());
    const top = e => e.getBoundingClientRect().top + scrollY, name = e => e.innerText || e.id;
    const data = Math.min(...shown('main :is(.card, .notice)').map(top));
    const controls = shown('.page :is(button, input, select, summary, .button, .primary)').filter(e => top(e) < data);
    return {
        data,
        controls: controls.map(name),
        fields: controls.filter(e => e.matches('input, select')).map(name),
        filters: shown('#filter').length,
        primary: shown('.page .primary').map(name),
        clipped: shown('.top *, .who *, .tab').filter(e => e.getBoundingClientRect().right > innerWidth).map(name),
    };
}"""


def check(visit: Visit) -> Answer:
    """Fails if the view is crowded. views.py calls it for every view, language and width."""
    found: Answer = visit.page.evaluate(SURVEY)
    expect(found["fields"] == ["search"], f"there are fields outside the filter: {found['fields']}")
    expect(len(found["controls"]) <= MAX_CONTROLS, f"too many controls precede the data: {found['controls']}")
    expect(len(found["primary"]) <= 1, f"there are several main actions: {found['primary']}")
    expect(found["data"] < MAX_DATA_TOP, f"the data begins at {found['data']} px")
    expect(not found["clipped"], f"{found['clipped']} are clipped")
    return found


def own_calm_main_actions(place: Place) -> None:
    """Each view of figures has the one Filter button, and leads with what a manager does next."""
    actions = {
        "overview": "Start follow-ups",
        "follow-up": "Start with",
        "tiers": "Edit thresholds",
        "customers?in.tier=lost&silent=40": "Send a campaign",
        # The daemons cannot select by a search.
        "customers?q=1": "Export as a campaign",
        "revenue": "Monthly report",
        "portraits": "View these customers",
    }
    with Visit(place, width=390) as visit:
        alter(visit, "session", lambda session: session.update(editing=True, can_manage=True))
        visit.open("follow-up")
        for address, action in actions.items():
            visit.page.evaluate("to => { location.hash = to; }", f"#/{address}")
            visit.answered(address)
            expect(check(visit)["filters"] == 1, f"{address} has no Filter button")
            expect_text(visit, ".primary", action)


def own_calm_filter_by_keyboard(place: Place) -> None:
    """The filter stays open while it is used, and Escape returns to its button. Each filter becomes a chip."""
    with Visit(place, width=390) as visit:
        page = visit.open("customers?silent=40&sort=recency", "main tbody").page
        for key in ("/", "Tab", "Enter", "Tab", "ArrowDown"):
            page.keyboard.press(key)
        visit.answered("in.tier=high_value")
        expect(page.evaluate("document.activeElement.id") == "in.tier", "the field has lost the focus")
        visit.fits()
        visit.usable()
        page.keyboard.press("Escape")
        expect(page.evaluate("document.activeElement.id") == "filter", "Escape does not return to the button")
        expect(not page.is_visible("[id='in.tier']"), "the filter stays open")
        expect_text(visit, ".chips", "Tier: High value", "40 days")
        page.get_by_role("link", name="Clear").click()
        visit.answered("silent", isGone=True)
        expect(page.evaluate("location.hash") == "#/customers?sort=recency", "Clear removes more or less than filters")
        visit.quiet()


def own_calm_lists_show_the_strongest_warning(place: Place) -> None:
    """A row names one warning, even if a milder one put the customer on the list."""

    def warn(answer: Answer) -> None:
        for row in answer["rows"]:
            row.update(warnings=["slipping", "overdue"], reason="slipping")

    with Visit(place) as visit:
        for view in ("customers", "follow-up"):
            alter(visit, view, warn)
            shown = visit.open(view, "main tbody").page.locator("tbody tr").first.locator(".warned").all_inner_texts()
            expect(shown == ["Overdue"], f"{view} shows {shown}")


def own_calm_customer_leads_with_the_call(place: Place) -> None:
    """The page shows the figures and the orders, and folds the explanations."""
    with Visit(place) as visit:
        visit.open("follow-up").page.click(".primary")
        visit.page.wait_for_selector(".facts")
        titles = visit.page.locator("main h2:visible").all_inner_texts()
        expect(titles == ["Orders"], f"the page begins with {titles}")
        expect_text(visit, ".primary", "Add a call or note")
        visit.unfold().fits()
        visit.usable()


def own_calm_calls_before_the_first_fit(place: Place) -> None:
    """Until then, the server sends rows without scores."""
    with Visit(place) as visit:
        alter(visit, "follow-up", lambda answer: [row.pop("scores") for row in answer["rows"]])
        visit.open("overview", ".lines .person").quiet()


def own_calm_views_share_the_status(place: Place) -> None:
    """Going from view to view does not load the status each time."""
    requests: list[Request] = []
    with Visit(place) as visit:
        # The heartbeat stands still.
        visit.page.clock.install(time=NOW / 1000)
        visit.page.clock.pause_at(NOW / 1000 + 60)
        visit.page.on("request", lambda request: requests.append(request))
        visit.open("follow-up")
        for view in ("customers", "revenue"):
            visit.page.click(f".side [data-view={view}]")
            visit.page.wait_for_selector(f"main[data-address='#/{view}']")
        count = sum(request.url.endswith("/v1/status") for request in requests)
        expect(count == 1, f"the status was loaded {count} times")


# A page that has its new view ready asks again and again whether a control is still pressed.
NOTE_THE_WAIT_FOR_A_RELEASE = """() => {
  const find = document.querySelector.bind(document);
  let asked = 0;
  document.querySelector = selector => {
    if (selector.includes(':active')) window.awaitsRelease = ++asked > 1;
    return find(selector);
  };
}"""


def own_calm_refresh_waits_for_a_click(place: Place) -> None:
    """The view is refreshed when an edit takes effect. That may be between the press and the release of a button."""
    with Visit(place) as visit:
        page = visit.open("customers", "main tbody").page
        page.locator("main .menu > summary").first.hover()
        page.evaluate("document.querySelector('main h1').dataset.old = ''")
        page.mouse.down()
        page.evaluate(NOTE_THE_WAIT_FOR_A_RELEASE)
        with page.expect_response(lambda response: "/v1/customers" in response.url):
            page.evaluate("dispatchEvent(new Event('renew'))")
        page.wait_for_function("() => window.awaitsRelease || !document.querySelector('main h1[data-old]')")
        page.mouse.up()
        page.wait_for_selector("main h1:not([data-old])")
        expect(page.locator("main .menu[open]").count() == 1, "the click was lost")
        visit.quiet()


def own_calm_abandoned_request_leaves_the_view_alone(place: Place) -> None:
    """A slow answer dims the view or shows a placeholder, but not after a later request has been answered."""
    for slow in "customers?silent=41", "revenue":
        with Visit(place) as visit:
            page = visit.page
            page.clock.install(time=NOW / 1000)
            visit.open("customers", "main tbody")
            page.clock.pause_at(NOW / 1000 + 3600)
            figures = re.compile("/v1/(customers|revenue)")
            page.route(figures, lambda _: None, times=1)
            with page.expect_request(figures):
                page.evaluate("address => { location.hash = `#/${address}`; }", slow)
            page.evaluate("location.hash = '#/customers?silent=40'")
            page.wait_for_selector("main[data-address$='silent=40']")
            page.clock.run_for(1000)
            expect(page.locator("main:not(.busy) tbody").count() == 1, f"the request for {slow} has hidden the list")

"""Saved segments when something goes wrong. explored.py checks the usual way against the real binary."""

import server
from visit import Place, Visit, expect

DRAWN = {"recipients": 44, "held_out": 11, "left_out": 7, "reached": 37, "arms": []}
DRAWN |= {"capped": 5, "capped_held_out": 1, "sharing_inbox": 3}
NO_EDITS = {
    "settled": True, "revision": 0, "destinations": [{"name": "crm", "kind": "webhook"}], "objects": [],
    "overridden": [], "history": [], "declared": {"attributes": {}, "actions": []}}
QUIET = {"id": 7, "name": "Quiet ones", "where": "recency >= 40", "author": "mei", "time": "2025-01-01T00:00:00Z"}


def open_segment(visit: Visit, segment: dict[str, object], **session: object) -> None:
    """Lists the customers of the only segment."""
    visit.page.route("**/v1/session", lambda r: r.fulfill(json=server.who("bo", "") | {"segments": True} | session))
    visit.page.route("**/v1/segments", lambda r: r.fulfill(json={"segments": [segment]}))
    # The stand-in cannot read every rule, so it lists all customers.
    everybody = f"{visit.place.base}v1/customers"
    visit.page.route("**/v1/customers?where=*", lambda r: r.continue_(url=everybody))
    visit.open(f"customers?segment={segment['name']}")


def allow_edits(visit: Visit, edits: dict[str, object], **counts: object) -> None:
    """Stands in for the edits, and for the preview of a campaign."""
    cap = {"times": 2, "days": 7}
    changes = [{"kind": "playbook", "name": "Sale-1f"}]
    preview = {"changes": changes, "reach": [], "new_phase": [], "audience": [DRAWN | counts], "cap": cap}
    visit.page.route("**/v1/edits", lambda route: route.fulfill(json=edits))
    visit.page.route("**/v1/edits/preview", lambda route: route.fulfill(json=preview))


def own_segment_that_is_broken(place: Place) -> None:
    """It selects nobody and says why. A conflict keeps the form open."""
    with Visit(place) as visit:
        with visit.page.expect_request("**/v1/customers?where=false*"):
            open_segment(visit, QUIET | {"where": 'club == "gold"', "problem": "unknown feature 'club'"})
        expect("'club'" in visit.text(".chips .problem"), "nothing says what is wrong")
        visit.page.route("**/v1/segments?id=7*", lambda r: r.fulfill(status=409, json={"parameter": "id"}))
        visit.more().click("text=Edit segment")
        visit.page.click("dialog .primary")
        visit.page.wait_for_selector("dialog >> text=Someone has just changed")
        expect(visit.page.input_value("[name=value-0]") == 'club == "gold"', "the rule is lost")


def own_segment_with_many_conditions(place: Place) -> None:
    """Its sentence has one reading, and a phone shows the builder's buttons without scrolling."""
    with Visit(place, width=390) as visit:
        open_segment(visit, QUIET | {"where": 'tier in ["high_value", "potential"]' + " && spend_total >= 300" * 5})
        expect("High value or Potential, and" in visit.text(".who .in-words"), "nothing ends the list")
        visit.more().click("text=Edit segment")
        form, save = (visit.page.locator(each).bounding_box() for each in ("dialog", "dialog .primary"))
        expect(form and save and save["y"] + save["height"] <= form["y"] + form["height"], "Save is clipped")


def own_segment_of_a_viewer(place: Place) -> None:
    """A viewer can build and compare, but not save."""
    with Visit(place) as visit:
        open_segment(visit, QUIET, may=["look"])
        buttons = visit.more().locator(".who button").all_inner_texts()
        expect(buttons == ["Compare with all"], f"a viewer is offered {buttons}")
        visit.filter().click("text=New segment")
        expect(not visit.page.locator("#dialog-name").count(), "a viewer is asked for a name")


def own_segment_sent_without_a_confirmation(place: Place) -> None:
    """The retry does not advise another name, which would send the campaign twice."""
    with Visit(place) as visit:
        statuses = [503, 409]
        allow_edits(visit, NO_EDITS)
        visit.page.route("**/v1/edits", lambda r: r.fallback() if r.request.method == "GET" else r.fulfill(
            status=statuses.pop(0), json={"parameter": "name"}))
        open_segment(visit, QUIET, editing=True, can_manage=True)
        visit.page.click("#send-campaign")
        visit.page.click(".compose .primary")
        for words in ("may have been sent", "has already started"):
            visit.page.click("text=Send now")
            visit.page.wait_for_selector(f"text={words}")


def own_groups_can_be_told_apart(place: Place) -> None:
    """A proposed group has its averages and then its rule, and each case of a saved group has its own line."""
    draw = """sums => import('/groups.js').then(({ default: view }) => {
      const groups = sums.map(
        ([orders, recency, spend]) => ({ where: 'recency > 4', customers: 1, orders, recency, spend }));
      const titles = view.render({ method: 'kmeans', groups, revenue: 0 }).querySelectorAll('h2');
      return [...titles].map(title => [...title.parentNode.children].map(e => e.textContent.split(':')[0]).join(': '));
    })"""
    rule = "recency > 9 && orders_total > 2 || recency > 50 && spend_total > 5"
    with Visit(place) as visit:
        open_segment(visit, QUIET | {"where": rule})
        first, second = (case.bounding_box() for case in visit.page.locator(".aside .or").all())
        expect(first and second and first["x"] == second["x"] and first["y"] < second["y"], "the cases run together")
        visit.picture("saved-group")
        drawn = visit.page.evaluate(draw, [[20, 5, 900], [1, 300, 50], [1, 400, 60]])
        titles = [title.replace("\u00a0", " ") for title in drawn]
        wanted = [f"Group {number}: On average: No order for over 4 days" for number in (1, 2, 3)]
        expect(titles == wanted, f"the groups are {titles}")

"""A manager saves a segment and turns it into a tag. Both must outlast every later kill, recount and restore."""

import json
import urllib.parse
from collections.abc import Iterator

from installation import Installation
from ledger import Ledger
from processes import request
from state_checks import customers

POUNDS = 1_500
NAME, TAG, RULE = "大客户 & friends", "key_account", f"spend_total >= {POUNDS}"


def edit(site: Installation) -> None:
    site.report.begin("Edit in the cockpit")
    site.configure({"cockpit": site.settings["cockpit"] | {"editing": True}})
    for name in "daemon", "sender", "cockpit":
        site.services[name].stop()
        site.services[name].start()
    site.settle()
    token = site.run("rfmd cockpit token create li --role manager --config shop.yaml").strip()
    draft = {"revision": 0, "confirm": True, "changes": [
        {"kind": "tag", "name": TAG, "definition": {"name": TAG, "when": RULE}}]}
    segment = urllib.parse.urlencode({"name": NAME, "where": RULE}, quote_via=urllib.parse.quote)
    for path, body in (f"/v1/segments?{segment}", "{}"), ("/v1/edits", json.dumps(draft)):
        status, text = request(site.ports["cockpit"], path, body.encode(), {"Authorization": f"Bearer {token}"})
        if status not in (200, 204):
            site.report.add("edits", [f"{path} answered {status}: {text}"])


def edits(site: Installation, ledger: Ledger) -> Iterator[str]:
    segments = [(each["name"], each["where"]) for each in json.loads(site.cockpit("/v1/segments"))["segments"]]
    if segments != [(NAME, RULE)]:
        yield f"the segments are {segments}"
    history = [(each["revision"], each["author"]) for each in json.loads(site.cockpit("/v1/edits"))["history"]]
    if history != [(1, "token:li")]:
        yield f"the revisions are {history}"
    wanted = {each.id for each in ledger.buyers() if sum(order.kept for order in each.sales()) >= POUNDS * 100}
    found = {name for name, row in customers(site).items() if TAG in row["tags"]}
    if not wanted:
        yield "nobody has earned the tag"
    yield from (f"{name} {'has' if name in found else 'lacks'} the tag" for name in found ^ wanted)

"""A manager uploads an export to the cockpit, through the routes that the page uses."""

import json
import urllib.parse

from installation import Installation
from processes import request

PIECE_BYTES = 2**20


def call(site: Installation, path: str, body: bytes | None = None, **parameters: object) -> dict:
    address = f"/v1/uploads{path}?{urllib.parse.urlencode(parameters)}".removesuffix("?")
    status, text = request(site.path("cockpit", "socket"), address, body)
    if status != 200:
        raise LookupError(f"{address} got {status}: {text}")
    return json.loads(text)


def await_state(site: Installation, path: str, wanted: str) -> dict:
    site.wait_for("the upload", lambda: call(site, path)["state"] not in ("reading", "sending"))
    found = call(site, path)
    if found["state"] != wanted:
        raise LookupError(f"the upload is not {wanted}: {found}")
    return found


def upload(site: Installation, name: str, new_orders: int | None = None, answers: tuple[str, ...] = ()) -> None:
    """The `answers` must leave no question. `new_orders` is the number that the preview must show."""
    site.report.begin(f"Upload {name}")
    data = (site.folder / name).read_bytes()
    path = "/" + call(site, "", json.dumps({"files": [{"name": name, "size": len(data)}]}).encode())["id"]
    for offset in range(0, len(data), PIECE_BYTES):
        call(site, f"{path}/bytes", data[offset : offset + PIECE_BYTES], file=0, offset=offset)
    call(site, f"{path}/read", json.dumps({"answers": answers}).encode())
    preview = await_state(site, path, "ready")
    site.report.note(preview["result"]["report"])
    shown = preview["result"]["comparison"]["new"]["orders"]
    if new_orders not in (None, shown):
        site.report.add("upload", [f"the preview shows {shown} new orders, and not {new_orders}"])
    call(site, f"{path}/confirm", b"{}", reading=preview["reading"])
    await_state(site, path, "sent")
    site.settle()


def take_back(site: Installation) -> None:
    site.report.begin("Take back the upload")
    call(site, f"/{call(site, '')['undo']['id']}/undo", b"{}")
    site.wait_for("the undo", lambda: call(site, "")["undo"] is None)
    site.settle()

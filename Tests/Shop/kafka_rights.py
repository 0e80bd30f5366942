"""On Kafka, the cockpit opts out and erases only with `cockpit.rights`, and the printed ACLs are enough for that."""

import json
import os
import pathlib
import shutil
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Harness"))

import rights
from managed_shop import PARTITIONS, ManagedShop
from processes import request
from report import Report


class ShopWithRights(ManagedShop):
    def settings_of(self, daemon: str) -> dict:
        settings = super().settings_of(daemon) | {"erasure": {"within": "30d"}, "partitions": PARTITIONS}
        settings["cockpit"]["rights"] = True
        return settings


def answer_requests(shop: ShopWithRights) -> None:
    def ask(path: str, body: bytes | None = None) -> tuple[int, str]:
        return request(shop.folder / "socket", f"/v1/customer/{path}", body)

    shop.wait_for("the customers", lambda: ask("data?id=c1")[0] == ask("data?id=c2")[0] == 200)
    assert rights.call(shop, "data?id=c1")["profile"]["consents"] == {"marketing": True}
    rights.call(shop, "opt-out", {"id": "c1"})
    shop.wait_for("the opt-out", lambda: rights.call(shop, "data?id=c1")["profile"]["consents"] == {"marketing": False})
    rights.call(shop, "erase", {"id": "c2"})
    shop.wait_for("the erasure", lambda: ask("data?id=c2")[0] == 404)
    shop.check_acls()

    settings = shop.settings
    del settings["cockpit"]["rights"]
    shop.write(settings, "daemon.yaml")
    shop.restart("cockpit")
    shop.await_services()
    for path in "opt-out", "erase":
        status, text = ask(path, b'{"id":"c3"}')
        assert (status, json.loads(text)["code"]) == (409, "turned_off"), text


def main() -> None:
    folder = pathlib.Path(tempfile.mkdtemp(prefix="rfmd-rights-"))
    shop = ShopWithRights(folder, pathlib.Path(os.environ["RFMD_BINARY"]).resolve(), Report(folder))
    shop.report.begin(f"Start in {folder}, which is kept if the test fails")
    try:
        shop.open()
        answer_requests(shop)
    finally:
        shop.close()
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()

"""Uploads files to a shop's cockpit over TCP, as the page or a manager's script does."""

import json

from processes import request
from served_shop import Shop, expect


def start_with_uploads(shop: Shop, **changes: object) -> None:
    shop.start(cockpit=shop.settings["cockpit"] | {"uploads": True}, **changes)


class Uploader:
    """A client with an API token of its own. Each method returns the upload as the cockpit describes it."""

    def __init__(self, shop: Shop, name: str = "mei", role: str = "manager") -> None:
        self.shop = shop
        words = shop.rfmd(f"cockpit token create {name} --role {role}").split()
        self.headers = {"Authorization": "Bearer " + next(word for word in words if word.startswith("rfmd_"))}

    def call(self, method: str, path: str, body: bytes | dict | None = None, status: int = 200) -> dict:
        data = json.dumps(body).encode() if isinstance(body, dict) else body
        found, text = request(self.shop.ports["cockpit"], "/v1/uploads" + path, data, self.headers, method)
        assert found == status, f"{method} {path} gave {found}: {text}"
        return json.loads(text)

    def store(self, files: dict[str, bytes | str]) -> dict:
        contents = [data.encode() if isinstance(data, str) else data for data in files.values()]
        listed = [{"name": name, "size": len(data)} for name, data in zip(files, contents, strict=True)]
        upload, size = self.call("POST", "", {"files": listed}), self.call("GET", "")["limits"]["piece_bytes"]
        for index, data in enumerate(contents):
            for offset in range(0, len(data), size):
                path = f"/{upload['id']}/bytes?file={index}&offset={offset}"
                upload = self.call("POST", path, data[offset : offset + size])
        return upload

    def wait(self, upload: dict) -> dict:
        path = f"/{upload['id']}"
        self.shop.wait_for("the import", lambda: self.call("GET", path)["state"] not in ("reading", "sending"))
        return self.call("GET", path)

    def start_reading(self, upload: dict, answers: list[str] | None = None) -> dict:
        return self.call("POST", f"/{upload['id']}/read", None if answers is None else {"answers": answers})

    def read(self, upload: dict, answers: list[str] | None = None) -> dict:
        return self.wait(self.start_reading(upload, answers))

    def confirm(self, upload: dict, status: int = 200) -> dict:
        return self.call("POST", f"/{upload['id']}/confirm?reading={upload['reading']}", status=status)

    def send(self, upload: dict) -> dict:
        assert upload["state"] == "ready", upload
        upload = self.wait(self.confirm(upload))
        assert upload["state"] == "sent", upload
        return upload

    def cancel(self, upload: dict) -> None:
        expect(self.call("DELETE", f"/{upload['id']}")["state"], "cancelled")

    def upload(self, files: dict[str, bytes | str]) -> dict:
        return self.send(self.read(self.store(files)))

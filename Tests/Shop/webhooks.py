"""Posts signed webhooks to rfmd's receiver, and retries them as Shopify and Segment do."""

import base64
import datetime
import hmac
import json
import pathlib
import time
import uuid

from processes import request, wait_for

SECRETS = {"rfmd-shopify.secret": "hush-shopify-client-secret", "segment.secret": "hush-segment-shared-secret"}


class Webhooks:
    def __init__(self, port: int, subscribed: set[str], folder: pathlib.Path) -> None:
        self.port, self.subscribed = port, subscribed
        self.log = open(folder / "webhooks.ndjson", "w", buffering=1)
        # The path and the headers of each body that was posted.
        self.sent: dict[bytes, tuple[str, dict[str, str]]] = {}
        # Without a spool, a webhook is in its topic as soon as it has been answered.
        self.await_forwarding = lambda: None

    def shopify(self, topic: str, payload: dict) -> None:
        if topic in self.subscribed:
            body = json.dumps(payload, ensure_ascii=False).encode()
            secret = SECRETS["rfmd-shopify.secret"].encode()
            signature = base64.b64encode(hmac.digest(secret, body, "sha256")).decode()
            self.post("/shopify", body, {"X-Shopify-Topic": topic, "X-Shopify-Hmac-Sha256": signature})

    def segment(self, kind: str, at: float | None = None, **members: object) -> None:
        timestamp = datetime.datetime.fromtimestamp(at or time.time(), datetime.UTC).isoformat(timespec="milliseconds")
        body = json.dumps({"type": kind, "messageId": str(uuid.uuid4()), "timestamp": timestamp} | members).encode()
        signature = hmac.digest(SECRETS["segment.secret"].encode(), body, "sha1").hex()
        self.post("/segment", body, {"X-Signature": signature})

    def repeat(self, body: bytes) -> None:
        path, headers = self.sent[body]
        self.post(path, body, headers)

    def post(self, path: str, body: bytes, headers: dict[str, str]) -> None:
        wait_for("the receiver to take a webhook", lambda: request(self.port, path, body, headers)[0] == 200)
        self.sent[body] = path, headers
        print(json.dumps({"at": time.time(), "headers": headers, "body": json.loads(body)}), file=self.log)

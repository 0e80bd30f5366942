"""Sends calls to `rfmd receive` with Segment's and RudderStack's own libraries, and compressed webhooks by hand.

Usage: RFMD_BINARY=PATH .build/receivers/bin/python trackers.py [Trackers.test_NAME]
"""

import base64
import gzip
import hmac
import json
import subprocess
import unittest

from fixture import BINARY, BODY, SECRET, Fixture, kafka
from rudderstack.analytics.client import Client as RudderStack
from segment.analytics.client import Client as Segment

PUBLIC_KEY = "public-key-0123456789"
MAX_UNPACKED_BYTES = 4 << 20


class Trackers(Fixture):
    def setUp(self):
        super().setUp()
        self.start_broker()
        kafka.rd_kafka_mock_topic_create(self.cluster, b"calls", 1, 1)
        self.config.write_text(f"""
kafka: {{ bootstrap: "{self.bootstrap}" }}
inputs: [{{ topic: hooks, format: shopify }}, {{ topic: calls, format: segment, intake: true }}]
preset: adaptive
money: {{ currency: EUR }}
receive:
  listen: "127.0.0.1:0"
  monitor: "127.0.0.1:0"
  routes:
    - {{ path: /shopify, topic: hooks, kind: shopify, secrets: {SECRET} }}
    - {{ path: /segment, topic: calls, kind: segment, secrets: {SECRET} }}
    - {{ path: /rudderstack, topic: calls, kind: rudderstack, secrets: {SECRET} }}
    - {{ path: /app, topic: calls, kind: segment, only: clicks, secrets: {PUBLIC_KEY} }}
""")
        self.start()

    def track(self, library, path, key, calls, **options):
        """Returns the HTTP statuses of the errors that the library reports."""
        errors = []
        client = library(
            key, host=f"http://127.0.0.1:{self.port}{path}", on_error=lambda error, _: errors.append(error), **options
        )
        for message_id, event in calls:
            client.track("ann", event, {"order_id": message_id, "total": 5}, message_id=message_id)
        client.shutdown()
        return [error.status for error in errors]

    def test_libraries(self):
        sent = []
        for library, path in (Segment, "/segment"), (RudderStack, "/rudderstack/"):
            for compresses in False, True:
                calls = [(f"m{len(sent) + number}", "Order Completed") for number in range(120)]
                self.assertEqual(self.track(library, path, SECRET, calls, gzip=compresses), [])
                sent += [message_id for message_id, _ in calls]
            self.assertEqual(self.track(library, path, PUBLIC_KEY, [("forged", "Order Completed")]), [401])
        records = self.records("calls")
        self.assertEqual([json.loads(record.value())["messageId"] for record in records], sent)
        self.assertFalse([record for record in records if record.headers() or SECRET.encode() in record.value()])
        self.assertLess(self.count("stored"), len(sent), "the libraries sent no batches")
        self.assertEqual(self.metric("refused_total", topic="calls", outcome="forged"), 2)

    def test_public_key(self):
        calls = [("a", "Order Completed"), ("b", "Product Viewed")]
        self.assertEqual(self.track(Segment, "/app", PUBLIC_KEY, calls), [])
        self.assertEqual([record.headers() for record in self.records("calls")], [[("rfm-only", b"clicks")]] * 2)
        command = [BINARY, "validate", self.config, "--topic", "calls"]
        report = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertRegex(report.stdout, r"(?s)its route is limited to clicks.*\bclick\b", report.stderr)

    def compressed(self, body, signed, encoding="gzip"):
        signature = base64.b64encode(hmac.digest(SECRET.encode(), signed, "sha256"))
        headers = {"Shopify-Hmac-Sha256": signature, "Content-Encoding": encoding}
        return self.send(self.port, "POST", "/shopify", body, headers).getresponse().status

    def test_gzip(self):
        packed = gzip.compress(BODY)
        accepted = [(packed, packed), (packed, BODY), (gzip.compress(BODY[:9]) + gzip.compress(BODY[9:]), BODY)]
        # A proxy has unpacked the last but one, and the last has a character set where it does not belong.
        for request in [*accepted, (BODY, BODY), (BODY, BODY, "UTF-8")]:
            self.assertEqual(self.compressed(*request), 200)
        self.assertEqual(self.compressed(packed, BODY + b" "), 401)
        for damaged in packed[:-1], packed[:-5] + b"\0" + packed[-4:], packed + b"x":
            self.assertEqual(self.compressed(damaged, damaged), 400)
        self.assertEqual(self.compressed(packed, packed, "br"), 415)
        largest = BODY.ljust(MAX_UNPACKED_BYTES)
        self.assertEqual(self.compressed(gzip.compress(largest), largest), 200)
        for bomb in gzip.compress(largest + b" "), gzip.compress(largest) * 400:
            self.assertEqual(self.compressed(bomb, bomb), 413)
        self.assertEqual([record.value() for record in self.records("hooks")], [BODY] * 5 + [largest])


if __name__ == "__main__":
    unittest.main()

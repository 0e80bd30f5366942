"""Sends webhooks to a receiver with a spool, while the broker is away or rejects records.

Usage: RFMD_BINARY=PATH .build/receivers/bin/python spool.py [Spool.test_NAME]
"""

import contextlib
import re
import sqlite3
import subprocess
import time
import unittest

from fixture import BINARY, SECRET, Fixture, kafka

MESSAGE_TOO_LARGE, TOPIC_AUTHORIZATION_FAILED = 10, 29
PUBLIC_KEY = "public-key-0123456789"


def order(number, size=0):
    return b'{"id": %d, "email": "private@example.com"}' % number + b" " * size


class Spool(Fixture):
    def setUp(self):
        super().setUp()
        self.start_broker()
        kafka.rd_kafka_mock_broker_set_down(self.cluster, 1)
        self.spool = self.folder / "spool"
        # The topic `calls` does not exist, and must not hold up the other.
        self.config.write_text(f"""
kafka: {{ bootstrap: "{self.bootstrap}" }}
inputs: [{{ topic: hooks, format: shopify }}, {{ topic: calls, format: segment, intake: true }}]
preset: adaptive
receive:
  listen: "127.0.0.1:0"
  monitor: "127.0.0.1:0"
  spool: {{ folder: {self.spool}, bytes: 1MiB }}
  routes:
    - {{ path: /shopify, topic: hooks, kind: shopify, secrets: {SECRET} }}
    - {{ path: /app, topic: calls, kind: bearer, only: clicks, secrets: {PUBLIC_KEY} }}
""")
        self.start()

    def click(self):
        headers = {"Authorization": f"Bearer {PUBLIC_KEY}"}
        return self.send(self.port, "POST", "/app", b"{}", headers).getresponse().status

    def post_seconds_apart(self, *posts):
        for post in posts:
            self.assertEqual(post(), 200)
            self.clock.skip(2)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def drain(self):
        kafka.rd_kafka_mock_broker_set_up(self.cluster, 1)
        self.until(lambda: self.metric("spool_records", topic="hooks") == 0)

    def is_on_disk(self, text):
        return any(text in file.read_bytes() for file in self.spool.iterdir())

    def test_outage_and_kill(self):
        began, orders = time.time(), [order(number) for number in range(40)]
        self.assertEqual([self.post(body=body) for body in orders[:20]] + [self.click()], [200] * 21)
        self.kill()
        # The first webhook is now late enough to carry the time of its arrival.
        self.clock.skip(3)
        restarted = time.time()
        self.start()
        self.assertEqual([self.post(body=body) for body in orders[20:30]], [200] * 10)
        self.assertRegex(self.get("/readyz"), r"(?s)^ok\n.*hooks: 30 records waiting for Kafka")
        self.assertEqual([self.metric("ready"), self.metric("spool_records", topic="hooks")], [1, 30])
        self.assertTrue(began <= self.metric("spool_oldest_timestamp_seconds", topic="hooks") < restarted)
        self.assertTrue(self.is_on_disk(b"private"))
        kafka.rd_kafka_mock_broker_set_up(self.cluster, 1)
        self.assertEqual([self.post(body=body) for body in orders[30:]], [200] * 10)
        self.drain()
        records = self.records("hooks")
        self.assertEqual([record.value() for record in records], orders)
        self.assertGreaterEqual(min(record.timestamp()[1] for record in records) / 1000, restarted)
        (_, topic), (name, arrival) = records[0].headers()
        self.assertEqual((topic, name), (b"orders/create", "rfmd-original-timestamp"))
        self.assertTrue(began <= int(arrival) / 1000 < restarted)
        self.assertIsNone(self.metric("spool_oldest_timestamp_seconds", topic="hooks"))
        self.until(lambda: not self.is_on_disk(b"private"))
        # What was forwarded is not sent again.
        self.kill()
        self.start()
        self.assertEqual(self.post(body=order(40)), 200)
        self.drain()
        self.assertEqual([record.value() for record in self.records("hooks")], [*orders, order(40)])

    def test_order_among_topics(self):
        """The intake reads its inputs by timestamp, so a backlog must get its timestamps in the order of arrival."""
        kafka.rd_kafka_mock_topic_create(self.cluster, b"calls", 1, 1)
        self.post_seconds_apart(lambda: self.post(body=order(1)), self.click, lambda: self.post(body=order(2)))
        self.kill()
        self.start()
        self.drain()
        self.until(lambda: self.metric("spool_records", topic="calls") == 0)
        first, last, click = (record.timestamp()[1] for record in self.records("hooks") + self.records("calls"))
        self.assertTrue(first < click < last, f"the click is not between the orders: {first}, {click}, {last}")

    def test_topic_without_a_leader(self):
        kafka.rd_kafka_mock_topic_create(self.cluster, b"calls", 1, 1)
        kafka.rd_kafka_mock_partition_set_leader(self.cluster, b"calls", 0, -1)
        self.post_seconds_apart(self.click, lambda: self.post(body=order(1)))
        self.drain()
        self.assertEqual(self.post(body=order(2)), 200)
        self.drain()
        self.assertEqual(self.metric("spool_records", topic="calls"), 1)

    def test_rejected_record(self):
        orders = [order(number) for number in range(3)]
        self.assertEqual([self.post(body=body) for body in orders], [200] * 3)
        self.kill()
        # A missing permission sets nothing aside. The first record is then sent alone, and is rejected once.
        self.fail_next_writes(TOPIC_AUTHORIZATION_FAILED, MESSAGE_TOO_LARGE)
        self.start()
        self.drain()
        self.assertIn("code=webhook_set_aside", self.log.read_text())
        self.until(lambda: self.metric("spool_rejected_records", topic="hooks") == 0)
        self.assertEqual(sorted(record.value() for record in self.records("hooks")), orders)
        # This record is rejected when it is first sent, and again once it has been set aside.
        self.fail_next_writes(MESSAGE_TOO_LARGE, MESSAGE_TOO_LARGE)
        self.assertEqual(self.post(body=order(3)), 200)
        self.until(lambda: re.search(r"code=spool_waiting.*too large", self.log.read_text()))
        self.assertEqual(self.post(body=order(4)), 200)
        self.drain()
        self.assertEqual([record.value() for record in self.records("hooks")[3:]], [order(4)])
        self.assertIn("hooks: 1 record set aside", self.get("/readyz"))
        self.kill()
        self.start()
        self.until(lambda: self.metric("spool_rejected_records", topic="hooks") == 0)
        self.assertEqual([record.value() for record in self.records("hooks")[3:]], [order(4), order(3)])

    def test_full_spool(self):
        orders = [order(number, size=300_000) for number in range(5)]
        self.assertEqual([self.post(body=body) for body in orders[:2]], [200, 200])
        self.assertEqual(self.click(), 503, "a public key may fill only half of the spool")
        self.assertEqual([self.post(body=body) for body in orders[2:]], [200, 200, 503])
        self.assertIn("the spool is full", self.get("/readyz"))
        self.assertEqual([self.metric("ready"), self.metric("spool_limit_bytes")], [0, 1 << 20])
        self.drain()
        self.until(lambda: self.post(body=orders[4]) == 200)
        self.drain()
        self.assertEqual([record.value() for record in self.records("hooks")], orders)

    def refusal(self):
        command = [BINARY, "receive", "--config", self.config]
        second = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(second.returncode, 1)
        return second.stderr

    def test_foreign_folder(self):
        self.assertIn("another rfmd is already running", self.refusal())
        self.process.terminate()
        self.process.wait()
        with contextlib.closing(sqlite3.connect(self.spool / "log.db")) as log, log:
            log.execute("INSERT INTO partitions (topic, number) VALUES ('rfm.journal', 0)")
        self.assertIn("holds a shop's embedded log", self.refusal())


if __name__ == "__main__":
    unittest.main()

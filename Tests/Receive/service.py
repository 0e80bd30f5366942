"""Sends webhooks to a receiver without a spool, while clients misbehave and the broker fails.

Usage: RFMD_BINARY=PATH python3 service.py [Receiver.test_NAME]
"""

import contextlib
import select
import time
import unittest

from fixture import SECRET, Fixture, kafka

HEAD = b"POST /shopify HTTP/1.1\r\nHost: shop\r\n"
TOPIC_AUTHORIZATION_FAILED, OUT_OF_ORDER_SEQUENCE_NUMBER = 29, 45


class Receiver(Fixture):
    def setUp(self):
        super().setUp()
        self.start_broker()
        # The receiver must not need the secrets of the other services.
        self.config.write_text(f"""
kafka: {{ bootstrap: "{self.bootstrap}" }}
schema_registry: {{ url: "https://registry.example", username: rfmd, password: {{ credential: absent }} }}
destinations: [{{ name: chat, kind: slack, url: {{ credential: absent }} }}]
inputs: [{{ topic: hooks, format: shopify }}]
preset: adaptive
receive:
  listen: "127.0.0.1:0"
  monitor: "127.0.0.1:0"
  routes: [{{ path: /shopify, topic: hooks, kind: shopify, secrets: [{{ file: {self.secret} }}] }}]
""")
        self.start()

    def test_refusals(self):
        self.assertIsNone(self.metric("last_refused_timestamp_seconds", topic="hooks"))
        began = time.time()
        self.assertEqual(self.post(secret="forged", path="/shopify?private"), 401)
        self.assertIn("code=webhook_refused", self.log.read_text())
        statuses = [self.post(path=path, method="GET") for path in ("/private", "/metrics", "/shopify")]
        self.assertEqual(statuses, [404, 404, 405])
        self.assertIn(b" 413 ", self.connect(HEAD + b"Content-Length: 99000000\r\n\r\n").recv(99))
        endless = self.connect(HEAD + b"Transfer-Encoding: chunked\r\n\r\n")
        with self.assertRaises(ConnectionError):
            for _ in range(10_000):
                endless.sendall(b"7000\r\n" + b"private" * 0x1000 + b"\r\n")
        self.assertEqual([self.count(name) for name in ("too_large", "not_found", "stored", r"\w+")], [2, 2, 0, 6])
        outcomes = ("forged", "wrong_method", "too_large", "unsigned", "unavailable")
        refused = [self.metric("refused_total", topic="hooks", outcome=name) for name in outcomes]
        self.assertEqual(refused, [1, 1, 2, 0, 0])
        self.assertTrue(began <= self.metric("last_refused_timestamp_seconds", topic="hooks") <= time.time())
        self.assertIsNone(self.metric("last_stored_timestamp_seconds", topic="hooks"))
        self.until(lambda: self.post() == 200)
        self.assertTrue(began <= self.metric("last_stored_timestamp_seconds", topic="hooks") <= time.time())

    def test_slow_clients(self):
        dripping = [self.connect(HEAD + rest) for rest in (b"Cookie: ", b"Content-Length: 99999\r\n\r\n")]
        deadline = self.clock.now() + 60

        def drip():
            self.assertLess(self.clock.now(), deadline)
            for client in dripping:
                with contextlib.suppress(ConnectionError):
                    client.send(b"x")
            self.clock.skip(1)
            return self.count("too_slow") == 2

        self.until(drip)
        self.assertEqual([client.recv(12) for client in dripping], [b"HTTP/1.1 408"] * 2)
        crowd = [self.connect(b"") for _ in range(300)]
        self.assertEqual(self.post(path="/other"), 404)
        self.assertTrue(select.select(crowd, [], [], 0)[0], "the request was served without a free connection")

    def test_kafka_faults(self):
        self.until(lambda: self.post() == 200)
        # The second error is fatal to an idempotent producer.
        for error in TOPIC_AUTHORIZATION_FAILED, OUT_OF_ORDER_SEQUENCE_NUMBER:
            self.fail_next_writes(error)
            self.assertEqual(self.post(), 503)
            self.until(lambda: self.post() == 200)
        kafka.rd_kafka_mock_broker_set_down(self.cluster, 1)
        before = self.count("unavailable")
        # This client does not wait for its response.
        self.webhook().close()
        self.assertEqual(self.post(), 503)
        kafka.rd_kafka_mock_broker_set_up(self.cluster, 1)
        self.until(lambda: self.post() == 200)
        self.assertEqual(self.count("stored"), 4)
        self.assertGreater(self.count("unavailable"), before)
        self.assertEqual(self.metric("refused_total", topic="hooks", outcome="unavailable"), self.count("unavailable"))

    def test_stop(self):
        self.until(lambda: self.post() == 200)
        kafka.rd_kafka_mock_broker_set_down(self.cluster, 1)
        waiting = self.webhook()
        # Once a later request has been served, the first has been read.
        self.assertEqual(self.post(path="/other"), 404)
        self.process.terminate()
        response = waiting.getresponse()
        self.assertEqual((response.status, response.read()), (503, b"unavailable\n"))

    def test_reload(self):
        self.secret.write_text(SECRET + "new")
        self.assertIn("The receiver", self.reload().stderr)
        self.assertEqual(self.post(), 401)
        self.secret.write_text("private\nlines")
        self.assertIn("rejected by the receiver", self.reload().stderr)
        self.until(lambda: self.post(secret=SECRET + "new") == 200)
        self.secret.write_text(SECRET)
        self.assertEqual(self.get("/readyz"), "ok\n")
        self.config.write_text(self.config.read_text().replace("topic: hooks", "topic: missing"))
        self.assertEqual(self.reload().returncode, 0)
        self.assertIn("create the topic 'missing'", self.get("/readyz"))
        self.config.write_text(self.config.read_text().replace('listen: "127.0.0.1', 'listen: "localhost'))
        self.assertIn("receive.listen requires restarting", self.reload().stderr)


if __name__ == "__main__":
    unittest.main()

"""Runs `rfmd receive` against librdkafka's mock broker, which can be stopped and made to reject records.

Usage: RFMD_BINARY=PATH python3 service.py [Receiver.test_NAME]
"""

import base64
import contextlib
import ctypes
import hmac
import http.client
import os
import pathlib
import re
import select
import socket
import subprocess
import tempfile
import time
import unittest

BINARY = os.environ["RFMD_BINARY"]
SECRET = "private-secret-0123456789"
BODY = b'{"id": 1, "email": "private@example.com"}'
HEAD = b"POST /shopify HTTP/1.1\r\nHost: shop\r\n"
PRODUCE, TOPIC_AUTHORIZATION_FAILED, OUT_OF_ORDER_SEQUENCE_NUMBER = 0, 29, 45

kafka = ctypes.CDLL("librdkafka.so.1")
kafka.rd_kafka_new.restype = kafka.rd_kafka_mock_cluster_new.restype = ctypes.c_void_p
kafka.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p


class Receiver(unittest.TestCase):
    def setUp(self):
        host = ctypes.c_void_p(kafka.rd_kafka_new(0, None, None, 0))
        self.cluster = ctypes.c_void_p(kafka.rd_kafka_mock_cluster_new(host, 1))
        kafka.rd_kafka_mock_topic_create(self.cluster, b"hooks", 1, 1)
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.config, self.secret, self.log = folder / "rfmd.yaml", folder / "secret", folder / "log"
        self.secret.touch(0o600)
        self.secret.write_text(SECRET)
        # The receiver must not need the secrets of the other services.
        self.config.write_text(f"""
kafka: {{ bootstrap: "{kafka.rd_kafka_mock_cluster_bootstraps(self.cluster).decode()}" }}
schema_registry: {{ url: "https://registry.example", username: rfmd, password: {{ credential: absent }} }}
destinations: [{{ name: chat, kind: slack, url: {{ credential: absent }} }}]
inputs: [{{ topic: hooks, format: shopify }}]
preset: adaptive
receive:
  listen: "127.0.0.1:0"
  monitor: "127.0.0.1:0"
  routes: [{{ path: /shopify, topic: hooks, kind: shopify, secrets: [{{ file: {self.secret} }}] }}]
""")
        command = ["setpriv", "--pdeathsig", "KILL", BINARY, "receive", "--config", self.config]
        with self.log.open("w") as log:
            self.process = self.enterContext(subprocess.Popen(command, stdout=log, stderr=log))
        self.addCleanup(self.process.kill)
        self.until(lambda: "code=ready" in self.log.read_text())
        self.port, self.monitor = map(int, re.findall(r"http://127.0.0.1:(\d+)", self.log.read_text())[:2])

    def tearDown(self):
        self.process.terminate()
        self.assertEqual(self.process.wait(60), 0, self.log.read_text())
        self.assertNotIn("private", self.log.read_text())

    def until(self, condition):
        deadline = time.monotonic() + 60
        while not condition():
            self.assertTrue(time.monotonic() < deadline and self.process.poll() is None, self.log.read_text())
            time.sleep(0.05)

    def send(self, port, *request):
        client = self.enterContext(contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)))
        client.request(*request)
        return client

    def webhook(self, secret=SECRET, path="/shopify", method="POST"):
        signature = base64.b64encode(hmac.digest(secret.encode(), BODY, "sha256"))
        headers = {"X-Shopify-Hmac-Sha256": signature, "X-Shopify-Topic": "orders/create", "Cookie": "private"}
        return self.send(self.port, method, path, BODY, headers)

    def post(self, **changes):
        with contextlib.closing(self.webhook(**changes)) as client:
            return client.getresponse().status

    def get(self, path):
        with contextlib.closing(self.send(self.monitor, "GET", path)) as client:
            return client.getresponse().read().decode()

    def count(self, outcome):
        return sum(map(int, re.findall(rf'outcome="{outcome}"}} (\d+)', self.get("/metrics"))))

    def connect(self, data):
        client = self.enterContext(socket.create_connection(("127.0.0.1", self.port), timeout=60))
        client.sendall(data)
        return client

    def reload(self):
        return subprocess.run([BINARY, "reload", "--config", self.config], capture_output=True, text=True, check=False)

    def test_refusals(self):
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

    def test_slow_clients(self):
        dripping = [self.connect(HEAD + rest) for rest in (b"Cookie: ", b"Content-Length: 99999\r\n\r\n")]

        def drip():
            for client in dripping:
                with contextlib.suppress(ConnectionError):
                    client.send(b"x")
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
            kafka.rd_kafka_mock_push_request_errors(self.cluster, PRODUCE, ctypes.c_size_t(1), error)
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

"""Runs `rfmd receive` against librdkafka's mock broker, which can be stopped and made to reject records."""

import base64
import contextlib
import ctypes
import hmac
import http.client
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Harness"))

from preload import Clock

BINARY = os.environ["RFMD_BINARY"]
SECRET = "private-secret-0123456789"
BODY = b'{"id": 1, "email": "private@example.com"}'
# The number of Kafka's produce request.
PRODUCE = 0

kafka = ctypes.CDLL("librdkafka.so.1")
kafka.rd_kafka_new.restype = kafka.rd_kafka_mock_cluster_new.restype = ctypes.c_void_p
kafka.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p


class Fixture(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.config, self.secret, self.log = (self.folder / name for name in ("rfmd.yaml", "secret", "log"))
        self.secret.touch(0o600)
        self.secret.write_text(SECRET)
        self.clock = Clock(self.folder)

    def start_broker(self):
        host = ctypes.c_void_p(kafka.rd_kafka_new(0, None, None, 0))
        self.cluster = ctypes.c_void_p(kafka.rd_kafka_mock_cluster_new(host, 1))
        kafka.rd_kafka_mock_topic_create(self.cluster, b"hooks", 1, 1)
        self.bootstrap = kafka.rd_kafka_mock_cluster_bootstraps(self.cluster).decode()

    def fail_next_writes(self, *errors):
        kafka.rd_kafka_mock_push_request_errors(self.cluster, PRODUCE, ctypes.c_size_t(len(errors)), *errors)

    def start(self):
        command = ["setpriv", "--pdeathsig", "KILL", BINARY, "receive", "--config", self.config]
        environment = os.environ | self.clock.environment
        with self.log.open("w") as log:
            self.process = self.enterContext(subprocess.Popen(command, env=environment, stdout=log, stderr=log))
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

    def webhook(self, secret=SECRET, path="/shopify", method="POST", body=BODY):
        signature = base64.b64encode(hmac.digest(secret.encode(), body, "sha256"))
        headers = {"X-Shopify-Hmac-Sha256": signature, "X-Shopify-Topic": "orders/create", "Cookie": "private"}
        return self.send(self.port, method, path, body, headers)

    def post(self, **changes):
        with contextlib.closing(self.webhook(**changes)) as client:
            return client.getresponse().status

    def get(self, path):
        with contextlib.closing(self.send(self.monitor, "GET", path)) as client:
            return client.getresponse().read().decode()

    def count(self, outcome):
        return sum(map(int, re.findall(rf'requests_total.*outcome="{outcome}"}} (\d+)', self.get("/metrics"))))

    def metric(self, name, **labels):
        """Returns the value of rfmd_receive_NAME, or None if it is absent."""
        series = ",".join(f'{label}="{value}"' for label, value in labels.items())
        start = f"rfmd_receive_{name}{{{series}}} " if labels else f"rfmd_receive_{name} "
        lines = self.get("/metrics").splitlines()
        return next((float(line.removeprefix(start)) for line in lines if line.startswith(start)), None)

    def records(self, topic):
        """Returns what the mock broker has in a topic."""
        import confluent_kafka

        settings = {"bootstrap.servers": self.bootstrap, "group.id": "test", "enable.auto.commit": False}
        with contextlib.closing(confluent_kafka.Consumer(settings | {"fetch.wait.max.ms": 10})) as consumer:
            partition = confluent_kafka.TopicPartition(topic, 0, 0)
            count = consumer.get_watermark_offsets(partition, timeout=60)[1]
            consumer.assign([partition])
            return consumer.consume(count, timeout=60) if count else []

    def connect(self, data):
        client = self.enterContext(socket.create_connection(("127.0.0.1", self.port), timeout=60))
        client.sendall(data)
        return client

    def reload(self):
        return subprocess.run([BINARY, "reload", "--config", self.config], capture_output=True, text=True, check=False)

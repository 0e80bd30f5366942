"""Records what a release leaves behind when it is killed some batches after its last snapshots.

    python3 make.py RFMD BOOTSTRAP     # needs confluent-kafka and an empty broker

The files in this folder come from commit 236d533d. records.json holds every partition, with keys and values in base64.
"""
import base64
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

HERE = pathlib.Path(__file__).parent


def purchase(customer, day):
    return {"type": "purchase", "customer_id": customer, "order_id": f"o{day}", "amount": "10.00",
            "occurred_at": f"2025-08-{day:02}T10:00:00Z"}


BEFORE_SNAPSHOT = [
    purchase("ann", 1), purchase("annie", 2), purchase("ben", 3),
    purchase("forgotten", 4), purchase("forgotten-too", 5),
    {"type": "merge", "customer_id": "forgotten-too", "into": "forgotten"},
]
AFTER_SNAPSHOT = [
    purchase("ann", 6), purchase("cleo", 7), {"type": "merge", "customer_id": "annie", "into": "ann"},
    {"type": "erase", "customer_id": "forgotten"},
]


def read(consumer, topic, index):
    consumer.assign([TopicPartition(topic, index, 0)])
    records = []
    while not (message := consumer.poll(30)).error():
        parts = {"key": message.key(), "value": message.value()}
        records.append({"offset": message.offset(), "timestamp": message.timestamp()[1]}
                       | {name: base64.b64encode(part).decode() for name, part in parts.items() if part is not None})
    return {"topic": topic, "index": index, "end": message.offset(), "records": records}


def main(rfmd, bootstrap, folder):
    client = {"bootstrap.servers": bootstrap}
    admin, producer = AdminClient(client), Producer(client)
    admin.create_topics([NewTopic("released.shop", 1, 1)])["released.shop"].result()
    config = pathlib.Path(folder, "rfmd.yaml")
    config.write_text((HERE / "rfmd.yaml").read_text().replace("BOOTSTRAP", bootstrap).replace("FOLDER", folder))
    for events, stop in ((BEFORE_SNAPSHOT, subprocess.Popen.terminate), (AFTER_SNAPSHOT, subprocess.Popen.kill)):
        for event in events:
            producer.produce("released.shop", json.dumps(event), event["customer_id"])
        producer.flush()
        with subprocess.Popen([rfmd, "run", "--config", config]) as daemon:
            time.sleep(15)
            stop(daemon)
    shutil.rmtree(HERE / "snapshots", ignore_errors=True)
    shutil.copytree(f"{folder}/snapshots", HERE / "snapshots")
    consumer = Consumer(client | {"group.id": "dump", "enable.partition.eof": True})
    topics = {name: topic for name, topic in admin.list_topics().topics.items() if name.startswith("released.")}
    partitions = [read(consumer, name, index) for name in sorted(topics) for index in sorted(topics[name].partitions)]
    (HERE / "records.json").write_text("[\n" + ",\n".join(map(json.dumps, partitions)) + "\n]\n")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(sys.argv[1], sys.argv[2], scratch)

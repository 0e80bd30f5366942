"""The subscriber from the manual of 0.7.0. It applies each tier change once, and must keep working."""

import json
import sqlite3
import sys

from confluent_kafka import Consumer

database = sqlite3.connect("tiers.db")
database.execute("CREATE TABLE IF NOT EXISTS handled (id TEXT PRIMARY KEY)")
database.execute("CREATE TABLE IF NOT EXISTS tiers (customer TEXT PRIMARY KEY, tier TEXT)")

consumer = Consumer({
    "bootstrap.servers": sys.argv[1],
    "group.id": "crm",
    "isolation.level": "read_committed",
    "auto.offset.reset": "earliest",
    "enable.auto.offset.store": False,
})
consumer.subscribe(["rfm.tier-changes"])

while True:
    record = consumer.poll(1)
    if record is None:
        continue
    if record.error():
        print(record.error(), file=sys.stderr)
        continue
    event = json.loads(record.value())
    customer, tier = event["data"]["customer_id"], event["data"]["to"]
    # One transaction saves the event's id and its result, so a repeated event changes nothing.
    with database:
        if database.execute("INSERT OR IGNORE INTO handled VALUES (?)", [event["id"]]).rowcount:
            database.execute("INSERT OR REPLACE INTO tiers VALUES (?, ?)", [customer, tier])
            print(customer, "is now", tier, flush=True)
    consumer.store_offsets(record)

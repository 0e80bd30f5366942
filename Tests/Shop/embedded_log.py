"""Reads the embedded log from outside, as broker.py reads Kafka: records through `rfmd topic read`, offsets by SQL."""

import json
import sqlite3
import subprocess

from host import query_log
from installation import Installation
from processes import TIMEOUT


class Record:
    """Has the methods of confluent_kafka's Message that the checks use."""

    def __init__(self, topic: str, envelope: dict) -> None:
        self.name, self.envelope = topic, envelope

    def topic(self) -> str:
        return self.name

    def partition(self) -> int:
        return self.envelope["partition"]

    def offset(self) -> int:
        return self.envelope["offset"]

    def timestamp(self) -> str:
        return self.envelope["timestamp"]

    def key(self) -> bytes | None:
        return member(self.envelope, "key")

    def value(self) -> bytes | None:
        return member(self.envelope, "value")

    def headers(self) -> list[tuple[str, bytes | None]]:
        return [(each["name"], member(each, "value")) for each in self.envelope["headers"]]


def member(envelope: dict, name: str) -> bytes | None:
    if f"{name}_hex" in envelope:
        return bytes.fromhex(envelope[f"{name}_hex"])
    return None if envelope[name] is None else envelope[name].encode()


class Reader:
    def __init__(self, site: Installation) -> None:
        self.site = site
        # For each topic, the ranges of its partitions when it was last read, and its records then.
        self.known: dict[str, tuple[list, list[Record]]] = {}

    def names(self) -> list[str]:
        return sorted(name for (name,) in query_log(self.site.data, "SELECT DISTINCT topic FROM partitions"))

    def is_up(self) -> bool:
        return True

    def intake_has_read(self, topics: list[str]) -> bool:
        try:
            lags = dict(query_log(self.site.data, """
                SELECT topic, sum(partitions.next - coalesce(offsets.next, 0)) FROM partitions
                LEFT JOIN offsets ON partition = id AND group_id = 'rfmd-intake' GROUP BY topic"""))
        except sqlite3.OperationalError:
            # The first start has not created the log yet.
            return False
        return all(lags.get(topic) == 0 for topic in topics)

    def read(self, topics: list[str]) -> list[Record]:
        """Returns all committed records, in order within each partition."""
        return [record for topic in topics for record in self.read_one(topic)]

    def read_one(self, topic: str) -> list[Record]:
        ranges = query_log(self.site.data, "SELECT id, first, next FROM partitions WHERE topic = ?", topic)
        if not ranges:
            return []
        if self.known.get(topic, [None])[0] != ranges:
            # Loading the shop's own configuration would take several times as long as the reading.
            self.site.write({"data": str(self.site.data), "inputs": [{"topic": "unused"}]}, "reader.yaml")
            lines = subprocess.run(
                ["./rfmd", "topic", "read", topic, "--envelope", "--config", "reader.yaml"],
                cwd=self.site.folder, capture_output=True, timeout=TIMEOUT)
            if lines.returncode:
                raise LookupError(lines.stderr.decode())
            self.known[topic] = ranges, [Record(topic, json.loads(line)) for line in lines.stdout.splitlines()]
        return self.known[topic][1]

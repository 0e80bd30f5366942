"""Reads from a Kafka broker and writes to it, with a client of the test's own."""

import contextlib

import confluent_kafka as kafka
from confluent_kafka import admin
from processes import TIMEOUT


def create(topics: list[str], address: str) -> None:
    client = admin.AdminClient({"bootstrap.servers": address, "log_level": 0})
    for creation in client.create_topics([admin.NewTopic(topic, 1, 1) for topic in topics]).values():
        creation.result()


def copy(records: list[kafka.Message], address: str) -> None:
    """Writes records to the topics of the same names, with their timestamps."""
    producer = kafka.Producer({"bootstrap.servers": address, "log_level": 0, "max.in.flight": 1})
    for each in records:
        producer.produce(each.topic(), each.value(), each.key(), timestamp=each.timestamp()[1], headers=each.headers())
    producer.flush()


class Reader:
    """It names the intake's group to see its offsets, but never joins it or commits."""

    def __init__(self, port: int) -> None:
        self.settings = {
            "bootstrap.servers": f"127.0.0.1:{port}", "group.id": "rfmd-intake", "enable.auto.commit": False,
            "isolation.level": "read_committed", "enable.partition.eof": True, "fetch.wait.max.ms": 20,
            "reconnect.backoff.max.ms": 500, "log_level": 0,
        }
        self.consumer = kafka.Consumer(self.settings)

    def names(self) -> list[str]:
        return sorted(self.consumer.list_topics(timeout=TIMEOUT).topics)

    def partitions(self, topics: list[str]) -> list[kafka.TopicPartition]:
        known = self.consumer.list_topics(timeout=TIMEOUT).topics
        return [
            kafka.TopicPartition(topic, number, kafka.OFFSET_BEGINNING)
            for topic in topics if topic in known for number in known[topic].partitions]

    def is_up(self) -> bool:
        try:
            return bool(self.consumer.list_topics(timeout=1).brokers)
        except kafka.KafkaException:
            return False

    def intake_has_read(self, topics: list[str]) -> bool:
        try:
            return all(
                max(each.offset, 0) >= self.consumer.get_watermark_offsets(each, 30)[1]
                for each in self.consumer.committed(self.partitions(topics), 30))
        except kafka.KafkaException:
            return False

    def read(self, topics: list[str]) -> list[kafka.Message]:
        """Returns all committed records, in order within each partition."""
        partitions, records, ended = self.partitions(topics), [], set()
        # A consumer remembers leader epochs, and cannot read a topic that a restore has recreated with a lower one.
        with contextlib.closing(kafka.Consumer(self.settings)) as consumer:
            consumer.assign(partitions)
            while len(ended) < len(partitions):
                record = consumer.poll(TIMEOUT)
                if record is None:
                    raise TimeoutError(f"cannot read {topics} to the end")
                if not record.error():
                    records.append(record)
                elif record.error().code() == kafka.KafkaError._PARTITION_EOF:
                    ended.add((record.topic(), record.partition()))
        return records

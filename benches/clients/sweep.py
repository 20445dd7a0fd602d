"""The sweep's program for librdkafka. `driver/attempt.go` describes its arguments and output."""

import functools
import io
import struct
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import confluent_kafka as kafka

RECORD_HEADER = struct.Struct(">iqI")
DEFAULT_VALUE_LIMIT = 990_000
CONCURRENT_JOBS = 8

Config = dict[str, Any]
# The partition, the timestamp and the value.
InputRecord = tuple[int, int, bytes]


def read_input(path: str) -> Iterator[InputRecord]:
    with open(path, "rb") as file:
        while header := file.read(RECORD_HEADER.size):
            partition, timestamp, length = RECORD_HEADER.unpack(header)
            yield partition, timestamp, file.read(length)


def print_outcome(number: int, error: kafka.KafkaError | None, record: kafka.Message) -> None:
    if error:
        print(error, file=sys.stderr)
    position = (-1 if part is None else part for part in (record.partition(), record.offset()))
    print("refused" if error else "stored", number, *position)


def produce(config: Config, topic: str, records: list[InputRecord], pause: float) -> None:
    longest = max(len(value) for _, _, value in records)
    if longest > DEFAULT_VALUE_LIMIT:
        config["message.max.bytes"] = 2 * longest
    producer = kafka.Producer(config | {"enable.idempotence": True, "partitioner": "murmur2_random"})
    for number, (partition, timestamp, value) in enumerate(records):
        on_delivery = functools.partial(print_outcome, number)
        producer.produce(topic, value, number.to_bytes(8, "big"), partition, on_delivery, timestamp=timestamp)
        if pause:
            time.sleep(pause)
            producer.poll(0)
            sys.stdout.flush()
    while producer.flush(0.1):
        sys.stdout.flush()


class Jobs:
    def __init__(self, records: list[InputRecord], pause: float, failing: int | None, concurrency: int) -> None:
        self.records = records
        self.pause = pause
        self.failing = failing
        self.output_lock = threading.Lock()
        # Threads would only slow down jobs that take no time.
        self.map: Any = ThreadPoolExecutor(concurrency).map if pause and concurrency > 1 else map

    def run(self, record: kafka.Message) -> bool:
        """Returns whether the job has succeeded."""
        number = int.from_bytes(record.key(), "big")
        _, _, value = self.records[number]
        if record.value() != value:
            self.report(f"error record {number} has the wrong value")
        if self.pause:
            time.sleep(self.pause)
        if number == self.failing:
            self.failing = None
            return False
        self.report(f"received {number} {record.partition()} {record.offset()}")
        return True

    def run_in_order(self, records: list[kafka.Message]) -> None:
        for record in records:
            if not self.run(record):
                self.run(record)

    def report(self, line: str) -> None:
        with self.output_lock:
            print(line, flush=self.pause > 0)


def receive(poll: Callable[[], Iterable[kafka.Message]]) -> Iterator[list[kafka.Message]]:
    while True:
        sys.stdout.flush()
        try:
            records = poll()
        except kafka.KafkaException as error:
            print(error, file=sys.stderr)
            continue
        for record in records:
            if record.error():
                print(record.error(), file=sys.stderr)
        yield [record for record in records if not record.error()]


def consume(config: Config, topic: str, jobs: Jobs, joins: bool) -> None:
    config |= {"group.protocol": "consumer", "auto.offset.reset": "earliest", "enable.auto.commit": joins}
    consumer = kafka.Consumer(config)
    if joins:
        consumer.subscribe([topic])
    else:
        partitions = consumer.list_topics(topic).topics[topic].partitions
        consumer.assign([kafka.TopicPartition(topic, partition, kafka.OFFSET_BEGINNING) for partition in partitions])
    for records in receive(lambda: consumer.consume(1000, 0.1)):
        by_partition: dict[int, list[kafka.Message]] = {}
        for record in records:
            by_partition.setdefault(record.partition(), []).append(record)
        list(jobs.map(jobs.run_in_order, by_partition.values()))


def share(config: Config, topic: str, jobs: Jobs) -> None:
    consumer = kafka.ShareConsumer(config | {"share.acknowledgement.mode": "explicit"})
    consumer.subscribe([topic])
    for records in receive(lambda: consumer.poll(1)):
        for record, has_succeeded in zip(records, jobs.map(jobs.run, records)):
            consumer.acknowledge(record, kafka.AcknowledgeType.ACCEPT if has_succeeded else kafka.AcknowledgeType.RELEASE)


def main(role: str, brokers: str, topic: str, group: str, path: str, codec: str, pause_ms: str, failing_job: str) -> None:
    # With PYTHONUNBUFFERED, each word would cost a system call.
    assert isinstance(sys.stdout, io.TextIOWrapper)
    sys.stdout.reconfigure(write_through=False)
    config = {"bootstrap.servers": brokers, "client.id": group}
    records = list(read_input(path))
    pause = int(pause_ms) / 1000
    jobs = Jobs(records, pause, int(failing_job), CONCURRENT_JOBS if role.endswith("-serve") else 1)
    if role == "producer":
        produce(config | {"compression.type": codec}, topic, records, pause)
    elif role in ("consumer", "group", "group-serve"):
        consume(config | {"group.id": group}, topic, jobs, joins=role != "consumer")
    elif role in ("share", "share-serve"):
        share(config | {"group.id": group}, topic, jobs)
    else:
        sys.exit(f"unknown role {role}")


main(*sys.argv[1:])

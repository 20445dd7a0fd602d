"""The librdkafka side of the relay's test: `clients.py COMMAND BOOTSTRAP ARGUMENT...` runs one of the COMMANDS."""

import os
import socket
import struct
import sys
import time
from typing import Any, Callable

import confluent_kafka as kafka

TOPIC = "jobs"
JOBS_PER_BATCH = 2000
TIMEOUT_SECONDS = 300


def config(bootstrap: str) -> dict[str, Any]:
    return {"bootstrap.servers": bootstrap, "socket.timeout.ms": TIMEOUT_SECONDS * 1000}


def value_of(job: int) -> bytes:
    return b"%010d" % job * 50


def produce(bootstrap: str, count: str) -> None:
    """Writes jobs of 500 bytes, in batches of 1 MB."""
    batching = {"linger.ms": 100_000, "batch.num.messages": JOBS_PER_BATCH, "batch.size": 2 << 20, "message.max.bytes": 2 << 20}
    producer = kafka.Producer(config(bootstrap) | batching | {"enable.idempotence": True})
    for job in range(int(count)):
        producer.produce(TOPIC, value_of(job), partition=0)
    assert producer.flush(TIMEOUT_SECONDS) == 0


def produce_in_all_codecs(bootstrap: str, topic: str) -> None:
    """Writes a batch of 100 jobs without a codec, and one in each codec."""
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"]:
        producer = kafka.Producer(config(bootstrap) | {"linger.ms": 100_000, "batch.num.messages": 100, "compression.type": codec})
        producer.list_topics(topic, TIMEOUT_SECONDS)
        for job in range(100):
            producer.produce(topic, value_of(job), partition=0)
        assert producer.flush(TIMEOUT_SECONDS) == 0


def join(bootstrap: str, group: str, topic: str = TOPIC) -> Any:
    consumer = kafka.ShareConsumer(config(bootstrap) | {"group.id": group, "share.acknowledgement.mode": "explicit"})
    consumer.subscribe([topic])
    return consumer


def outcome_of(job: int, delivery: int) -> Any:
    if job % 7 == 0:
        return kafka.AcknowledgeType.REJECT
    if job % 100 == 1 and delivery == 1:
        return kafka.AcknowledgeType.RELEASE
    return kafka.AcknowledgeType.ACCEPT


def work(bootstrap: str, group: str, stop_file: str) -> None:
    """Works until the file exists. Prints `JOB DELIVERY OUTCOME` for each acknowledgement that the broker has confirmed."""
    with join(bootstrap, group) as consumer:
        while not os.path.exists(stop_file):
            lines = []
            for message in consumer.poll(0.5):
                assert not message.error(), message.error()
                job = int(message.value()[:10])
                assert message.value() == value_of(job), f"job {job} is damaged"
                outcome = outcome_of(job, message.delivery_count())
                consumer.acknowledge(message, outcome)
                lines.append(f"{job} {message.delivery_count()} {outcome.name}")
            if lines:
                results = consumer.commit_sync(TIMEOUT_SECONDS)
                assert not any(results.values()), results
                print("\n".join(lines), flush=True)


def hold(bootstrap: str, group: str, stop_file: str, delivery: str = "1") -> None:
    """Accepts jobs until it gets some in this delivery. Prints their numbers, and accepts them only once the file exists."""
    with join(bootstrap, group) as consumer:
        while not os.path.exists(stop_file):
            messages = consumer.poll(0.5)
            if any(message.delivery_count() >= int(delivery) for message in messages):
                print("\n".join(str(int(message.value()[:10])) for message in messages), flush=True)
                while not os.path.exists(stop_file):
                    time.sleep(0.2)
            for message in messages:
                consumer.acknowledge(message, kafka.AcknowledgeType.ACCEPT)
        consumer.commit_sync(TIMEOUT_SECONDS)


def accept(bootstrap: str, group: str, topic: str, count: str) -> None:
    """Accepts that many records. By default, librdkafka verifies no checksum."""
    with join(bootstrap, group, topic) as consumer:
        left = int(count)
        while left > 0:
            for message in consumer.poll(0.5):
                assert not message.error(), message.error()
                consumer.acknowledge(message, kafka.AcknowledgeType.ACCEPT)
                left -= 1
        consumer.commit_sync(TIMEOUT_SECONDS)


def classic_consumer(bootstrap: str) -> Any:
    group = {"group.id": "classic", "group.protocol": "classic", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    return kafka.Consumer(config(bootstrap) | group)


def consume(bootstrap: str, count: str) -> None:
    """Reads that many jobs in a classic group, commits, and fetches the offset. Prints the rate after the first batch."""
    consumer = classic_consumer(bootstrap)
    consumer.subscribe([TOPIC])
    for job in range(int(count)):
        message = consumer.poll(TIMEOUT_SECONDS)
        assert message.value() == value_of(job), f"job {job} is damaged"
        if job == 0:
            start = time.monotonic()
    size = (int(count) - JOBS_PER_BATCH) * len(value_of(0))
    print(f"throughput: {size / (time.monotonic() - start) / 1e6:.1f} MB/s")
    consumer.commit(message, asynchronous=False)
    consumer.committed([kafka.TopicPartition(TOPIC, 0)], TIMEOUT_SECONDS)
    consumer.close()


def long_metadata(bootstrap: str) -> None:
    """Commits an offset with 4,000 bytes of metadata, and fetches it."""
    consumer = classic_consumer(bootstrap)
    metadata = "m" * 4000
    consumer.commit(offsets=[kafka.TopicPartition(TOPIC, 0, 1, metadata)], asynchronous=False)
    assert consumer.committed([kafka.TopicPartition(TOPIC, 0)], TIMEOUT_SECONDS)[0].metadata == metadata
    consumer.close()


def brokers(bootstrap: str) -> None:
    """Prints the brokers' addresses."""
    producer = kafka.Producer(config(bootstrap))
    print(*producer.list_topics(timeout=TIMEOUT_SECONDS).brokers.values())


def pipeline(bootstrap: str, count: str, trailer: str) -> None:
    """Sends that many ApiVersions requests and then these hex bytes, and half-closes. Expects every response, and then the end."""
    host, port = bootstrap.split(":")
    requests = b"".join(struct.pack(">ihhih", 10, 18, 0, number, -1) for number in range(int(count)))
    with socket.create_connection((host, int(port)), TIMEOUT_SECONDS) as connection, connection.makefile("rb") as responses:
        connection.sendall(requests + bytes.fromhex(trailer))
        connection.shutdown(socket.SHUT_WR)
        for number in range(int(count)):
            size, correlation_id = struct.unpack(">ii", responses.read(8))
            assert correlation_id == number
            assert len(responses.read(size - 4)) == size - 4
        assert responses.read() == b""


def silent_broker(address: str) -> None:
    """Lets connections wait in the backlog, so it neither answers nor closes them."""
    host, port = address.split(":")
    with socket.create_server((host, int(port))):
        print("listening", flush=True)
        time.sleep(3600)


COMMANDS: list[Callable[..., None]] = [
    produce, produce_in_all_codecs, work, hold, accept, consume, long_metadata, brokers, pipeline, silent_broker,
]

{command.__name__: command for command in COMMANDS}[sys.argv[1]](*sys.argv[2:])

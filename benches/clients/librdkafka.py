"""The program for librdkafka on poor and metered links. `driver/contenders.go` describes its arguments and output."""

import sys
import time
from collections.abc import Callable
from typing import Any

import confluent_kafka as kafka

VALUE_LEN = 100


def log(message: object) -> None:
    print(message, file=sys.stderr, flush=True)


def produce(config: dict[str, Any], topic: str, count: int, pause: int, values: bytes) -> None:
    def delivered(error: object, _: kafka.Message) -> None:
        if error:
            log(error)

    producer = kafka.Producer(config | {"enable.idempotence": True, "on_delivery": delivered})
    for number in range(count):
        start = number * VALUE_LEN % len(values)
        while True:
            try:
                producer.produce(topic, values[start : start + VALUE_LEN], number.to_bytes(8, "big"))
                break
            except BufferError:
                producer.poll(0.1)
        deadline = time.monotonic() + pause
        while (left := deadline - time.monotonic()) > 0:
            producer.poll(left)
    producer.flush()


def receive(poll: Callable[[], list[kafka.Message]]) -> None:
    while True:
        try:
            records = poll()
        except kafka.KafkaException as error:
            log(error)
            continue
        for record in records:
            if record.error():
                log(record.error())
            else:
                print(int.from_bytes(record.key(), "big"))
        sys.stdout.flush()


def main(role: str, broker: str, topic: str, count: str, pause: str, values: str, ca: str) -> None:
    config = {"bootstrap.servers": broker}
    if ca:
        config |= {"security.protocol": "ssl", "ssl.ca.location": ca}
    if role == "producer":
        with open(values, "rb") as file:
            produce(config, topic, int(count), int(pause), file.read())
    elif role == "group":
        consumer = kafka.Consumer(config | {"group.id": topic, "group.protocol": "consumer", "auto.offset.reset": "earliest"})
        consumer.subscribe([topic])
        receive(lambda: consumer.consume(1000, 0.2))
    elif role == "share":
        consumer = kafka.ShareConsumer(config | {"group.id": topic})
        consumer.subscribe([topic])
        receive(lambda: consumer.poll(1))
    else:
        sys.exit(f"unknown role {role}")


main(*sys.argv[1:])

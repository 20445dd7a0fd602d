// The benchmark's program for librdkafka. `run` describes its arguments and output.

#include <err.h>
#include <inttypes.h>
#include <librdkafka/rdkafka.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { VALUE_LEN = 100, RECORDS_PER_POLL = 1000 };

static char reason[512];
static uint64_t correct;
static double start;

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static void set(rd_kafka_conf_t *config, const char *key, const char *value) {
    if (rd_kafka_conf_set(config, key, value, reason, sizeof reason) != RD_KAFKA_CONF_OK) errx(1, "%s", reason);
}

static rd_kafka_t *create(rd_kafka_type_t type, rd_kafka_conf_t *config) {
    rd_kafka_t *client = rd_kafka_new(type, config, reason, sizeof reason);
    if (!client) errx(1, "%s", reason);
    return client;
}

static void delivered(rd_kafka_t *client, const rd_kafka_message_t *record, void *opaque) {
    (void)client, (void)opaque;
    correct += !record->err;
}

static void produce(rd_kafka_conf_t *config, uint64_t count, const char *queue) {
    set(config, "enable.idempotence", "true");
    set(config, "linger.ms", "5");
    set(config, "batch.size", "262144");
    if (queue) set(config, "queue.buffering.max.messages", queue);
    rd_kafka_conf_set_dr_msg_cb(config, delivered);
    rd_kafka_t *client = create(RD_KAFKA_PRODUCER, config);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(client, "bench", NULL);
    char value[VALUE_LEN] = {0};
    for (uint64_t number = 0; number < count; number++) {
        memcpy(value, &number, sizeof number);
        while (rd_kafka_produce(topic, 0, RD_KAFKA_MSG_F_COPY, value, VALUE_LEN, NULL, 0, NULL)) {
            rd_kafka_resp_err_t error = rd_kafka_last_error();
            if (error != RD_KAFKA_RESP_ERR__QUEUE_FULL) errx(1, "%s", rd_kafka_err2str(error));
            rd_kafka_poll(client, 100);
        }
        if (number == 0) {
            rd_kafka_flush(client, -1);
            start = now();
        } else if (number % RECORDS_PER_POLL == 0) {
            rd_kafka_poll(client, 0);
        }
    }
    rd_kafka_flush(client, -1);
}

static void received(rd_kafka_message_t *record, void *opaque) {
    uint64_t *number = opaque;
    if (record->err) errx(1, "%s", rd_kafka_message_errstr(record));
    correct += record->len == VALUE_LEN && !memcmp(record->payload, number, sizeof *number);
    if ((*number)++ == 0) start = now();
}

static void consume(rd_kafka_conf_t *config, uint64_t count, int64_t offset, const char *queue) {
    set(config, "check.crcs", "true");
    set(config, "isolation.level", "read_uncommitted");
    set(config, "max.partition.fetch.bytes", "1048576");
    set(config, "fetch.queue.backoff.ms", "1"); // by default, a full queue stops fetching for a second
    if (queue) set(config, "queued.min.messages", queue);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(create(RD_KAFKA_CONSUMER, config), "bench", NULL);
    if (rd_kafka_consume_start(topic, 0, offset)) errx(1, "%s", rd_kafka_err2str(rd_kafka_last_error()));
    // rdkafka.h recommends the callback for throughput.
    for (uint64_t number = 0; number < count;) rd_kafka_consume_callback(topic, 0, 100, received, &number);
}

int main(int argc, char **argv) {
    if (argc != 6) errx(2, "usage: produce|consume BROKER COUNT OFFSET QUEUE");
    const char *queue = strcmp(argv[5], "0") ? argv[5] : NULL;
    rd_kafka_conf_t *config = rd_kafka_conf_new();
    set(config, "bootstrap.servers", argv[2]);
    set(config, "socket.nagle.disable", "true");
    if (!strcmp(argv[1], "produce")) {
        produce(config, atoll(argv[3]), queue);
    } else {
        consume(config, atoll(argv[3]), atoll(argv[4]), queue);
    }
    printf("%" PRIu64 " %f\n", correct, now() - start);
}

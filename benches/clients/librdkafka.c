// The benchmark's program for librdkafka. `driver/measure.go` describes its arguments and output.

#include <endian.h>
#include <err.h>
#include <inttypes.h>
#include <librdkafka/rdkafka.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { READING_LEN = 100, RECORDS_PER_POLL = 1024 };

static char reason[512];
static char values[1 << 20];
static size_t values_len, value_len;
static uint64_t count, done;
static uint8_t *seen; // one bit per record
static double start;
static bool is_tuned;

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static char *value(uint64_t number) { return values + number * READING_LEN % (values_len - value_len + READING_LEN); }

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
    if (record->err) errx(1, "%s", rd_kafka_message_errstr(record));
}

static void produce(rd_kafka_conf_t *config, const char *name, const char *codec, double seconds, bool one_at_a_time) {
    set(config, "enable.idempotence", "true");
    set(config, "compression.codec", codec);
    if (is_tuned) set(config, "queue.buffering.max.messages", "500000");
    rd_kafka_conf_set_dr_msg_cb(config, delivered);
    rd_kafka_t *client = create(RD_KAFKA_PRODUCER, config);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(client, name, NULL);
    for (; done < count; done++) {
        if (done > 0 && done % RECORDS_PER_POLL == 0) {
            rd_kafka_poll(client, 0);
            if (now() - start >= seconds) break;
        }
        uint64_t key = htobe64(done);
        while (rd_kafka_produce(topic, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, value(done), value_len, &key, sizeof key, NULL)) {
            rd_kafka_resp_err_t error = rd_kafka_last_error();
            if (error != RD_KAFKA_RESP_ERR__QUEUE_FULL) errx(1, "%s", rd_kafka_err2str(error));
            rd_kafka_poll(client, 100);
        }
        if (one_at_a_time || done == 0) rd_kafka_flush(client, -1);
        if (done == 0) start = now();
    }
    rd_kafka_flush(client, -1);
}

static void received(rd_kafka_message_t *record, void *opaque) {
    (void)opaque;
    if (record->err) errx(1, "%s", rd_kafka_message_errstr(record));
    if (done++ == 0) start = now();
    uint64_t number;
    if (record->key_len != sizeof number || record->len != value_len) errx(1, "a record has the wrong length");
    memcpy(&number, record->key, sizeof number);
    number = be64toh(number);
    uint8_t bit = 1 << number % 8;
    if (number >= count || seen[number / 8] & bit || memcmp(record->payload, value(number), value_len)) {
        errx(1, "record %" PRIu64 " is wrong or repeated", number);
    }
    seen[number / 8] |= bit;
}

static rd_kafka_t *create_consumer(rd_kafka_conf_t *config) {
    set(config, "check.crcs", "true");
    set(config, "fetch.queue.backoff.ms", "1"); // by default, a full queue stops fetching for a second
    if (is_tuned) {
        set(config, "max.partition.fetch.bytes", "52428800");
        set(config, "queued.min.messages", "1000000");
        set(config, "queued.max.messages.kbytes", "262144");
    }
    if (!(seen = calloc(count / 8 + 1, 1))) err(1, "calloc");
    return create(RD_KAFKA_CONSUMER, config);
}

static void consume_in_group(rd_kafka_conf_t *config, const char *name, const char *group) {
    set(config, "group.id", group);
    set(config, "group.protocol", "consumer");
    set(config, "auto.offset.reset", "earliest");
    rd_kafka_t *client = create_consumer(config);
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(topics, name, RD_KAFKA_PARTITION_UA);
    rd_kafka_resp_err_t error = rd_kafka_subscribe(client, topics);
    if (error) errx(1, "%s", rd_kafka_err2str(error));
    while (done < count) {
        rd_kafka_message_t *record = rd_kafka_consumer_poll(client, 100);
        if (!record) continue;
        received(record, NULL);
        rd_kafka_message_destroy(record);
    }
}

static void consume(rd_kafka_conf_t *config, const char *name, int partitions) {
    rd_kafka_t *client = create_consumer(config);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(client, name, NULL);
    rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
    for (int partition = 0; partition < partitions; partition++) {
        if (rd_kafka_consume_start_queue(topic, partition, 0, queue)) errx(1, "%s", rd_kafka_err2str(rd_kafka_last_error()));
    }
    // rdkafka.h recommends the callback for throughput.
    while (done < count) rd_kafka_consume_callback_queue(queue, 100, received, NULL);
}

int main(int argc, char **argv) {
    if (argc != 12) errx(2, "usage: WORK BROKER TOPIC PARTITIONS COUNT SECONDS CODEC SETTINGS GROUP VALUE_LEN VALUES");
    const char *work = argv[1], *topic = argv[3];
    count = atoll(argv[5]);
    is_tuned = !strcmp(argv[8], "tuned");
    value_len = atoll(argv[10]);
    FILE *file = fopen(argv[11], "rb");
    if (!file || !(values_len = fread(values, 1, sizeof values, file))) err(1, "%s", argv[11]);
    rd_kafka_conf_t *config = rd_kafka_conf_new();
    set(config, "bootstrap.servers", argv[2]);
    if (!strcmp(work, "produce") || !strcmp(work, "latency")) {
        produce(config, topic, argv[7], atof(argv[6]), !strcmp(work, "latency"));
    } else if (!strcmp(work, "consume")) {
        consume(config, topic, atoi(argv[4]));
    } else if (!strcmp(work, "group")) {
        consume_in_group(config, topic, argv[9]);
    } else {
        errx(2, "unknown work %s", work);
    }
    printf("%" PRIu64 " %f\n", done, now() - start);
}

// Writes and checks numbered readings with Kafka's Java client, for the spool's benchmarks. A reading has a value of 100 bytes,
// which starts with its number and its timestamp. Its key is the last two digits of the number. The producer has its defaults.
//
//   create CLUSTER PARTITIONS TOPIC...       creates topics
//   day ADDRESS TOPIC COUNT                  writes readings with timestamps from 25 hours ago until now
//   steady ADDRESS TOPIC FIRST STOP          writes 100 readings a second until the file STOP exists. Prints their count, and
//                                            the median and the longest wait for a confirmation in milliseconds
//   check CLUSTER TOPIC COUNT PROBES         fails unless the topic has each reading once, in the order of its key, and this
//                                            many records without a key

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Readings {
    static final int KEYS = 100, NUMBER_LEN = 10, TIME_LEN = 13;
    static final byte[] TEMPLATE = "0".repeat(NUMBER_LEN + TIME_LEN).concat(" reading".repeat(10)).substring(0, 100).getBytes(US_ASCII);

    public static void main(String[] args) throws Exception {
        switch (args[0]) {
            case "create" -> create(args[1], Integer.parseInt(args[2]), rest(args, 3));
            case "day" -> day(args[1], args[2], Long.parseLong(args[3]));
            case "steady" -> steady(args[1], args[2], Long.parseLong(args[3]), Path.of(args[4]));
            case "check" -> check(args[1], args[2], Long.parseLong(args[3]), Long.parseLong(args[4]));
            default -> fail("unknown command " + args[0]);
        }
    }

    static void create(String cluster, int partitions, List<String> topics) throws Exception {
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", cluster))) {
            admin.createTopics(topics.stream().map(topic -> new NewTopic(topic, partitions, (short) 1)).toList()).all().get();
        }
    }

    static void day(String address, String topic, long count) {
        long span = Duration.ofHours(25).toMillis(), start = System.currentTimeMillis() - span;
        try (var producer = producer(address)) {
            for (long number = 0; number < count; number++) {
                producer.send(reading(topic, number, start + span * number / count), Readings::confirmed);
            }
        }
    }

    static void steady(String address, String topic, long first, Path stop) throws Exception {
        var waits = new ArrayList<Long>();
        try (var producer = producer(address)) {
            producer.send(reading(topic, first, System.currentTimeMillis())).get();
            System.err.println("the first reading is confirmed");
            for (long count = 1, start = System.currentTimeMillis(); !Files.exists(stop); count++) {
                Thread.sleep(Math.max(0, start + 10 * count - System.currentTimeMillis()));
                long sent = System.nanoTime();
                producer.send(reading(topic, first + count, System.currentTimeMillis()), (metadata, error) -> {
                    confirmed(metadata, error);
                    waits.add(System.nanoTime() - sent);
                });
            }
        }
        System.out.printf(Locale.ROOT, "%d %.0f %.0f%n", waits.size() + 1, percentile(waits, 50), percentile(waits, 100));
    }

    static void check(String cluster, String topic, long count, long probes) {
        long[] next = new long[KEYS];
        Arrays.setAll(next, key -> key);
        long keyless = 0;
        try (var consumer = consumer(cluster)) {
            var partitions = partitions(consumer, topic);
            long stored = stored(consumer, partitions), deadline = System.currentTimeMillis() + 600_000;
            if (stored != count + probes) fail(topic + " has " + stored + " records instead of " + (count + probes));
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            while (stored > 0) {
                if (System.currentTimeMillis() > deadline) fail(stored + " records cannot be read");
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    stored--;
                    if (record.key() == null) {
                        keyless++;
                        continue;
                    }
                    int key = Integer.parseInt(new String(record.key(), US_ASCII));
                    long time = record.timestamp();
                    if (next[key] >= count || !Arrays.equals(record.value(), value(next[key], time))) {
                        fail("expected reading " + next[key] + " at " + time + ", and got " + new String(record.value(), US_ASCII));
                    }
                    next[key] += KEYS;
                }
            }
        }
        if (keyless != probes) fail(keyless + " records have no key instead of " + probes);
    }

    static ProducerRecord<byte[], byte[]> reading(String topic, long number, long time) {
        byte[] value = value(number, time);
        return new ProducerRecord<>(topic, null, time, Arrays.copyOfRange(value, NUMBER_LEN - 2, NUMBER_LEN), value);
    }

    static byte[] value(long number, long time) {
        byte[] value = TEMPLATE.clone();
        for (int at = NUMBER_LEN; number > 0; number /= 10) value[--at] += number % 10;
        for (int at = NUMBER_LEN + TIME_LEN; time > 0; time /= 10) value[--at] += time % 10;
        return value;
    }

    static KafkaProducer<byte[], byte[]> producer(String address) {
        return new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", address), new ByteArraySerializer(), new ByteArraySerializer());
    }

    static KafkaConsumer<byte[], byte[]> consumer(String cluster) {
        return new KafkaConsumer<>(Map.<String, Object>of("bootstrap.servers", cluster), new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    static List<TopicPartition> partitions(Consumer<?, ?> consumer, String topic) {
        return consumer.partitionsFor(topic).stream().map(info -> new TopicPartition(topic, info.partition())).toList();
    }

    static long stored(Consumer<?, ?> consumer, List<TopicPartition> partitions) {
        return consumer.endOffsets(partitions).values().stream().mapToLong(end -> end).sum();
    }

    static double percentile(List<Long> nanoseconds, int percent) {
        Collections.sort(nanoseconds);
        return nanoseconds.get((nanoseconds.size() - 1) * percent / 100) / 1e6;
    }

    static List<String> rest(String[] args, int from) {
        return List.of(args).subList(from, args.length);
    }

    static void confirmed(RecordMetadata metadata, Exception error) {
        if (error != null) fail("a reading is refused: " + error);
    }

    static void fail(String message) {
        System.err.println("Readings: " + message);
        Runtime.getRuntime().halt(1);
    }
}

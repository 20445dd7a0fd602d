import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** Kafka's own client as the peer of ours, at KAFKA_BROKER. Each line of input is a method's name and arguments. */
public class Peer {
    static final PrintStream OUT = new PrintStream(System.out, false, StandardCharsets.UTF_8);
    static final Duration POLL = Duration.ofMillis(200);
    static final long DEADLINE = System.currentTimeMillis() + 300_000;

    public static void main(String[] args) throws Exception {
        // The producer warns about each retry.
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "error");
        for (Scanner words = new Scanner(System.in); words.hasNext(); ) {
            String command = words.next();
            switch (command) {
                case "produce" -> produce(words.next(), words.next(), words.nextInt());
                case "transact" -> transact(words.next(), words.nextInt());
                case "consume" -> consume(words.next());
                case "share" -> share(words.next(), words.nextInt());
                default -> throw new IllegalArgumentException("unknown command " + command);
            }
        }
        OUT.flush();
    }

    /** Writes keys of many lengths with the default partitioner. */
    static void produce(String topic, String codec, int count) throws Exception {
        try (var producer = new KafkaProducer<String, String>(config("compression.type", codec))) {
            List<Future<RecordMetadata>> results = new ArrayList<>();
            for (int n = 0; n < count; n++) {
                var record = new ProducerRecord<>(topic, null, (long) n, (n + "\u00e9").repeat(n % 7), codec.repeat(n));
                record.headers().add(codec, null);
                results.add(producer.send(record));
            }
            for (var result : results) {
                result.get();
            }
        }
    }

    /** Commits the numbers below count in tens, interleaved with another producer's aborted transactions. */
    static void transact(String topic, int count) {
        try (var committing = new KafkaProducer<String, String>(config("transactional.id", topic + "-commits"));
             var aborting = new KafkaProducer<String, String>(config("transactional.id", topic + "-aborts"))) {
            committing.initTransactions();
            aborting.initTransactions();
            for (int first = 0; first < count; first += 10) {
                committing.beginTransaction();
                aborting.beginTransaction();
                for (int n = first; n < first + 10; n++) {
                    committing.send(new ProducerRecord<>(topic, "" + n, "" + n));
                    aborting.send(new ProducerRecord<>(topic, "" + n, "aborted"));
                }
                aborting.flush();
                committing.commitTransaction();
                aborting.abortTransaction();
            }
        }
    }

    /** Prints all records of a topic. */
    static void consume(String topic) {
        try (var consumer = new KafkaConsumer<String, String>(config("auto.offset.reset", "earliest"))) {
            var partitions = consumer.partitionsFor(topic).stream().map(it -> new TopicPartition(topic, it.partition())).toList();
            consumer.assign(partitions);
            var ends = consumer.endOffsets(partitions);
            while (partitions.stream().anyMatch(it -> consumer.position(it) < ends.get(it))) {
                checkDeadline();
                for (var record : consumer.poll(POLL)) {
                    OUT.printf("%d %d %d %s %s %s%n", record.partition(), record.offset(), record.timestamp(), record.key(),
                        record.headers().toArray()[0].key(), record.value());
                }
            }
        }
    }

    /** Accepts and prints at least count values, in the share group with the topic's name. */
    static void share(String topic, int count) {
        try (var consumer = new KafkaShareConsumer<String, String>(config("group.id", topic))) {
            consumer.subscribe(List.of(topic));
            while (count > 0) {
                checkDeadline();
                for (var record : consumer.poll(POLL)) {
                    OUT.println(record.value());
                    count--;
                }
                consumer.commitSync().values().forEach(result -> result.ifPresent(error -> { throw error; }));
            }
        }
    }

    static void checkDeadline() {
        if (System.currentTimeMillis() > DEADLINE) {
            throw new IllegalStateException("the records did not arrive");
        }
    }

    static Map<String, Object> config(String key, String value) {
        return Map.of("bootstrap.servers", System.getenv("KAFKA_BROKER"), key, value,
            "key.serializer", StringSerializer.class, "value.serializer", StringSerializer.class,
            "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class);
    }
}

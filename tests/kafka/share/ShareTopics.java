import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** Fills the topics that consume.rs reads. The argument is the address of a broker. */
public class ShareTopics {
    static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
    static String broker;

    public static void main(String[] args) throws Exception {
        broker = args[0];
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", broker))) {
            Map<String, String> compact =
                Map.of("cleanup.policy", "compact", "segment.ms", "60000", "min.cleanable.dirty.ratio", "0");
            admin.createTopics(List.of(topic("share-codecs"), topic("share-transactions"),
                topic("share-compacted").configs(compact))).all().get();
        }
        compacted();
        for (String codec : CODECS) {
            try (var producer = producer("compression.type", codec)) {
                batch(producer, "share-codecs", 0, "a", null, "c", "tombstone", "e");
            }
        }
        transactions();
        awaitCompaction();
    }

    /** Compaction leaves holes at the start, middle and end of a batch, and removes another batch entirely. */
    static void compacted() throws Exception {
        try (var producer = producer("compression.type", "lz4")) {
            batch(producer, "share-compacted", 0, "old", "a", "old", "old", "b", "old");
            batch(producer, "share-compacted", 0, "old", "old");
            batch(producer, "share-compacted", 0, "c", "old", "d");
            // A later timestamp starts a new segment, so that the first can be compacted.
            batch(producer, "share-compacted", 120_000, "e");
        }
    }

    /** Five transactions of three records. The second and the last are aborted. */
    static void transactions() throws Exception {
        try (var producer = producer("transactional.id", "share-transactions")) {
            producer.initTransactions();
            for (boolean commit : List.of(true, false, true, true, false)) {
                producer.beginTransaction();
                batch(producer, "share-transactions", 0, "a", "b", "c");
                if (commit) {
                    producer.commitTransaction();
                } else {
                    producer.abortTransaction();
                }
            }
        }
    }

    static void awaitCompaction() throws Exception {
        List<TopicPartition> partitions = List.of(new TopicPartition("share-compacted", 0));
        Map<String, Object> config = Map.of("bootstrap.servers", broker);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(partitions);
            for (int attempt = 0; attempt < 120; attempt++) {
                consumer.seekToBeginning(partitions);
                var records = consumer.poll(Duration.ofSeconds(5)).iterator();
                if (records.hasNext() && records.next().offset() > 0) {
                    return;
                }
                Thread.sleep(500);
            }
        }
        throw new IllegalStateException("the broker did not compact the topic");
    }

    static NewTopic topic(String name) {
        return new NewTopic(name, 1, (short) 1);
    }

    static Producer<String, String> producer(String key, String value) {
        Map<String, Object> config = Map.of("bootstrap.servers", broker, "linger.ms", 30_000, key, value);
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    /** Sends one batch, with timestamps from an hour ago plus `later` milliseconds. */
    static void batch(Producer<String, String> producer, String topic, long later, String... keys) {
        long timestamp = System.currentTimeMillis() - 3_600_000 + later;
        for (String key : keys) {
            var record = new ProducerRecord<>(topic, 0, timestamp++, key, "tombstone".equals(key) ? null : "value " + key);
            if ("c".equals(key)) {
                record.headers().add("header", new byte[] {1});
            }
            producer.send(record);
        }
        producer.flush();
    }
}

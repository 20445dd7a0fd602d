// What Java clients of any age do: produce with every codec, with idempotence and in transactions, consume in a group, administrate.
//
// Classic BOOTSTRAP NAME

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Classic {
    static final int RECORDS = 300;
    static String bootstrap, name;

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        name = args[1];
        try (AdminClient admin = AdminClient.create(config())) {
            for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) {
                String topic = name + "-" + codec;
                admin.createTopics(List.of(new NewTopic(topic, 3, (short) 1))).all().get();
                produce(topic, "acks", "all", "compression.type", codec);
                checkGroup(codec, topic, RECORDS);
            }
            String topic = name + "-idempotent";
            admin.createTopics(List.of(new NewTopic(topic, 3, (short) 1))).all().get();
            produce(topic, "acks", "all", "enable.idempotence", "true");
            checkGroup("idempotent", topic, RECORDS);

            topic = name + "-transactional";
            admin.createTopics(List.of(new NewTopic(topic, 3, (short) 1))).all().get();
            transactions(topic);
            checkGroup("transactional", topic, RECORDS, "isolation.level", "read_committed");

            // A second member of the same group finds nothing new.
            checkGroup("committed offsets", topic, 0, "isolation.level", "read_committed");
            Set<String> topics = admin.listTopics().names().get();
            expect("topics", topics.containsAll(List.of(name + "-none", topic)), topics);
            expect("no names of others", topics.stream().noneMatch(other -> other.contains(".")), topics);
            try (Producer<String, String> producer = producer()) {
                expect("partitions", producer.partitionsFor(topic).size() == 3, topic);
            }
            Map<TopicPartition, OffsetAndMetadata> offsets =
                admin.listConsumerGroupOffsets("group-" + topic).partitionsToOffsetAndMetadata().get();
            expect("offsets of the group", offsets.size() == 3, offsets);
            admin.deleteConsumerGroups(List.of("group-" + topic)).all().get();
            admin.deleteTopics(List.of(topic)).all().get();
            // A deleted topic disappears a little later.
            for (int i = 0; i < 50 && admin.listTopics().names().get().contains(topic); i++) {
                Thread.sleep(100);
            }
            expect("deleted", !admin.listTopics().names().get().contains(topic), topic);
        }
    }

    static Map<String, Object> config(String... more) {
        Map<String, Object> config = new HashMap<>();
        config.put("bootstrap.servers", bootstrap);
        config.put("client.id", name);
        for (int i = 0; i < more.length; i += 2) {
            config.put(more[i], more[i + 1]);
        }
        return config;
    }

    static Producer<String, String> producer(String... more) {
        return new KafkaProducer<>(config(more), new StringSerializer(), new StringSerializer());
    }

    static void produce(String topic, String... more) throws Exception {
        try (Producer<String, String> producer = producer(more)) {
            send(producer, topic, "value");
        }
    }

    static void send(Producer<String, String> producer, String topic, String value) throws Exception {
        List<java.util.concurrent.Future<RecordMetadata>> sent = new ArrayList<>();
        for (int i = 0; i < RECORDS; i++) {
            sent.add(producer.send(new ProducerRecord<>(topic, "key " + i, value + " " + i)));
        }
        producer.flush();
        for (java.util.concurrent.Future<RecordMetadata> one : sent) {
            if (!one.get().topic().equals(topic)) {
                throw new AssertionError(one.get());
            }
        }
    }

    static void transactions(String topic) throws Exception {
        try (Producer<String, String> producer = producer("transactional.id", "transaction-" + topic)) {
            producer.initTransactions();
            producer.beginTransaction();
            send(producer, topic, "aborted");
            producer.abortTransaction();
            producer.beginTransaction();
            send(producer, topic, "value");
            producer.commitTransaction();
        }
    }

    // Checks that a new member of the topic's group receives `count` records, and then no more.
    static void checkGroup(String what, String topic, int count, String... more) {
        Map<String, Object> config = config(more);
        config.put("group.id", "group-" + topic);
        config.put("auto.offset.reset", "earliest");
        List<String> values = new ArrayList<>();
        try (Consumer<String, String> consumer =
                new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            long end = System.currentTimeMillis() + 30_000;
            while (values.size() < count || !isAtEnd(consumer)) {
                if (System.currentTimeMillis() > end) {
                    throw new AssertionError(what + ": timed out with " + values.size() + " of " + count + " records");
                }
                consumer.poll(Duration.ofMillis(500)).forEach(record -> values.add(record.value()));
            }
            consumer.commitSync();
        }
        check(what, values, count);
    }

    static boolean isAtEnd(Consumer<?, ?> consumer) {
        Set<TopicPartition> partitions = consumer.assignment();
        return !partitions.isEmpty() && consumer.endOffsets(partitions).entrySet().stream()
                .allMatch(end -> consumer.position(end.getKey()) >= end.getValue());
    }

    static void check(String what, List<String> values, int count) {
        Set<String> expected = new HashSet<>();
        for (int i = 0; i < count; i++) {
            expected.add("value " + i);
        }
        boolean isGood = values.size() == count && expected.equals(new HashSet<>(values));
        expect(what, isGood, values.size() + " records, " + new HashSet<>(values).size() + " different ones");
    }

    static void expect(String what, boolean isGood, Object found) {
        if (!isGood) {
            throw new AssertionError(what + ": " + found);
        }
        System.out.println("good: " + what);
    }
}

// What only new Java clients do: KIP-848 and share groups, patterns that the broker evaluates, streams applications, newer admin calls.
//
// Modern BOOTSTRAP NAME

import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

public class Modern {
    static String name;

    public static void main(String[] args) throws Exception {
        Classic.bootstrap = args[0];
        Classic.name = name = args[1];
        try (Admin admin = Admin.create(Classic.config())) {
            String topic = name + "-modern";
            admin.createTopics(List.of(new NewTopic(topic, 3, (short) 1))).all().get();
            Classic.produce(topic);
            Classic.checkGroup("a KIP-848 group", topic, Classic.RECORDS, "group.protocol", "consumer");
            pattern(topic);
            share(admin, topic);
            exactlyOnce(admin, topic);
            for (String protocol : List.of("classic", "streams")) {
                streams(admin, topic, protocol);
            }
            administrate(admin, topic);
        }
    }

    static void pattern(String topic) {
        Map<String, Object> config = Classic.config("group.protocol", "consumer", "group.id", "pattern-" + topic, "auto.offset.reset", "earliest");
        try (Consumer<String, String> consumer =
                new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(new SubscriptionPattern(name + "-mod.*|x"));
            Set<String> values = new HashSet<>();
            long end = System.currentTimeMillis() + 30_000;
            while (values.size() < Classic.RECORDS && System.currentTimeMillis() < end) {
                consumer.poll(Duration.ofMillis(500)).forEach(record -> values.add(record.topic() + record.value()));
            }
            boolean isOwn = values.stream().allMatch(value -> value.startsWith(topic + "value"));
            Classic.expect("a pattern", isOwn && values.size() == Classic.RECORDS, values.size());
        }
    }

    static void share(Admin admin, String topic) throws Exception {
        String group = "share-" + topic;
        ConfigResource resource = new ConfigResource(ConfigResource.Type.GROUP, group);
        ConfigEntry earliest = new ConfigEntry("share.auto.offset.reset", "earliest");
        admin.incrementalAlterConfigs(Map.of(resource, List.of(new AlterConfigOp(earliest, AlterConfigOp.OpType.SET)))).all().get();
        List<String> values = new ArrayList<>();
        try (ShareConsumer<String, String> consumer =
                new KafkaShareConsumer<>(Classic.config("group.id", group), new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            long end = System.currentTimeMillis() + 30_000;
            while (values.size() < Classic.RECORDS && System.currentTimeMillis() < end) {
                consumer.poll(Duration.ofMillis(500)).forEach(record -> values.add(record.value()));
                consumer.commitSync();
            }
            Classic.check("a share group", values, Classic.RECORDS);
            Map<String, ShareGroupDescription> groups = admin.describeShareGroups(List.of(group)).all().get();
            Classic.expect("the share group's members", groups.get(group).members().size() == 1, groups);
        }
    }

    // Copies a topic in transactions that include the offsets.
    static void exactlyOnce(Admin admin, String topic) throws Exception {
        String copy = name + "-copy";
        admin.createTopics(List.of(new NewTopic(copy, 3, (short) 1))).all().get();
        Map<String, Object> config = Classic.config(
            "group.id", "copy-" + topic, "auto.offset.reset", "earliest", "enable.auto.commit", "false", "isolation.level", "read_committed");
        try (Consumer<String, String> consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
                Producer<String, String> producer = Classic.producer("transactional.id", "copy-" + topic)) {
            producer.initTransactions();
            consumer.subscribe(List.of(topic));
            long end = System.currentTimeMillis() + 30_000;
            for (int copied = 0; copied < Classic.RECORDS && System.currentTimeMillis() < end;) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(500));
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
                for (ConsumerRecord<String, String> record : records) {
                    producer.send(new ProducerRecord<>(copy, record.key(), record.value()));
                    offsets.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
                }
                producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
                producer.commitTransaction();
                copied += records.count();
            }
        }
        Classic.checkGroup("a copy in transactions", copy, Classic.RECORDS, "isolation.level", "read_committed");
        Collection<TransactionListing> transactions = admin.listTransactions().all().get();
        boolean isListed = transactions.stream().anyMatch(one -> one.transactionalId().equals("copy-" + topic));
        Classic.expect("transactions", isListed, transactions);
    }

    // Counts the values by their last digit, with a store whose changelog is a topic of its own.
    static void streams(Admin admin, String topic, String protocol) throws Exception {
        String application = "streams-" + protocol + "-" + name, output = application + "-counts";
        admin.createTopics(List.of(new NewTopic(output, 1, (short) 1))).all().get();
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(topic, Consumed.with(Serdes.String(), Serdes.String()))
            .groupBy((key, value) -> value.substring(value.length() - 1), Grouped.with(Serdes.String(), Serdes.String()))
            .count(Materialized.as("counts"))
            .toStream()
            .to(output, Produced.with(Serdes.String(), Serdes.Long()));
        Properties config = new Properties();
        config.putAll(Classic.config("application.id", application, "auto.offset.reset", "earliest", "commit.interval.ms", "200",
            "group.protocol", protocol, "state.dir", System.getProperty("java.io.tmpdir") + "/" + UUID.randomUUID()));
        Queue<Throwable> errors = new ConcurrentLinkedQueue<>();
        try (KafkaStreams streams = new KafkaStreams(builder.build(), config);
                Consumer<String, Long> consumer = new KafkaConsumer<>(
                    Classic.config("group.id", output, "auto.offset.reset", "earliest"), new StringDeserializer(), new LongDeserializer())) {
            streams.setUncaughtExceptionHandler(error -> {
                errors.add(error);
                return org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
            });
            streams.start();
            consumer.subscribe(List.of(output));
            Map<String, Long> counts = new TreeMap<>();
            long end = System.currentTimeMillis() + 60_000;
            while (counts.values().stream().mapToLong(count -> count).sum() < Classic.RECORDS && errors.isEmpty()
                && System.currentTimeMillis() < end) {
                consumer.poll(Duration.ofMillis(200)).forEach(record -> counts.put(record.key(), record.value()));
            }
            boolean isGood = counts.size() == 10 && counts.values().stream().allMatch(count -> count == Classic.RECORDS / 10);
            Classic.expect("a streams application, protocol " + protocol, isGood, counts + " " + errors);
            if (protocol.equals("streams")) {
                Map<String, StreamsGroupDescription> groups = admin.describeStreamsGroups(List.of(application)).all().get();
                boolean hasNames = groups.get(application).subtopologies().stream()
                    .flatMap(part -> part.sourceTopics().stream()).anyMatch(topic::equals);
                Classic.expect("the streams group's topology", hasNames, groups);
            }
        }
    }

    static void administrate(Admin admin, String topic) throws Exception {
        Classic.expect("the cluster", !admin.describeCluster().nodes().get().isEmpty(), "no nodes");
        ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        ConfigEntry retention = new ConfigEntry("retention.ms", "3600000");
        admin.incrementalAlterConfigs(Map.of(resource, List.of(new AlterConfigOp(retention, AlterConfigOp.OpType.SET)))).all().get();
        Config config = null;
        for (int i = 0; i < 50 && (config == null || !config.get("retention.ms").value().equals("3600000")); i++) {
            config = admin.describeConfigs(List.of(resource)).all().get().get(resource);
        }
        Classic.expect("the configuration of a topic", config.get("retention.ms").value().equals("3600000"), config);

        admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(4))).all().get();
        TopicPartition first = new TopicPartition(topic, 0);
        admin.deleteRecords(Map.of(first, RecordsToDelete.beforeOffset(2))).all().get();
        long earliest = admin.listOffsets(Map.of(first, OffsetSpec.earliest())).all().get().get(first).offset();
        Classic.expect("deleted records", earliest == 2, earliest);
        admin.describeProducers(List.of(first)).all().get();
        Set<String> groups = admin.listGroups().all().get().stream().map(GroupListing::groupId).collect(Collectors.toSet());
        Classic.expect("groups", groups.contains("share-" + topic) && groups.stream().noneMatch(group -> group.contains(".")), groups);
        admin.describeConsumerGroups(List.of("group-" + topic)).all().get();
        Map<TopicPartition, OffsetAndMetadata> offsets = Map.of(first, new OffsetAndMetadata(5));
        admin.alterConsumerGroupOffsets("group-" + topic, offsets).all().get();
        try {
            admin.describeTopics(TopicCollection.ofTopicIds(List.of(Uuid.randomUuid()))).allTopicIds().get();
            throw new AssertionError("a topic that does not exist");
        } catch (java.util.concurrent.ExecutionException error) {
            Classic.expect("an unknown topic ID", error.getCause() instanceof org.apache.kafka.common.errors.UnknownTopicIdException, error);
        }
    }
}

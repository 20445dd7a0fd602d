// The Java side of `try` and `sensor/try`.
//
// Telemetry BOOTSTRAP produce: creates the topic, configures the group, and writes records. For each record it prints
// what the firmware must also print: partition, offset, key, and the length and hash of the value.
//
// Telemetry BOOTSTRAP append CODEC COUNT LENGTH: writes one batch to partition 0, and prints its records likewise. Each value is
// LENGTH random bytes in base64.
//
// Telemetry BOOTSTRAP large: appends likewise one gzip batch that is 3 MB when decompressed.
//
// Telemetry BOOTSTRAP share COUNT: accepts that many records in the firmware's group. It prints them likewise, each with its
// delivery count.
//
// Telemetry BOOTSTRAP group: prints how the broker sees the group.
//
// Telemetry BOOTSTRAP create: creates the topic for the firmware's readings, led by two brokers.
//
// Telemetry BOOTSTRAP read [TOPIC]: prints the partition, offset, timestamp, key and value of each reading.
//
// Telemetry BOOTSTRAP sent FILE..: counts the repeated batches and the oversized ones in recorded requests.

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.serialization.*;

public class Telemetry {
    static final String TOPIC = "telemetry", GROUP = "devices", READINGS = "readings";
    static final int PARTITIONS = 3, MAX_BATCH = 600;

    public static void main(String[] args) throws Exception {
        Map<String, Object> common = Map.of("bootstrap.servers", args[0]);
        if (args[1].equals("create")) {
            create(common);
        } else if (args[1].equals("read")) {
            read(common, args.length > 2 ? args[2] : READINGS);
        } else if (args[1].equals("sent")) {
            sent(Arrays.copyOfRange(args, 2, args.length));
        } else if (args[1].equals("append")) {
            produce(common, 0, args[2], 120_000, noise(Integer.parseInt(args[3]), Integer.parseInt(args[4])));
        } else if (args[1].equals("large")) {
            produce(common, 0, "gzip", 4_000_000, values(100, 30_000));
        } else if (args[1].equals("share")) {
            share(common, Integer.parseInt(args[2]));
        } else if (args[1].equals("produce")) {
            prepare(common);
            // Each partition has records that are read in pieces. firmware/README.md explains the marked ones.
            List<String> plain = new ArrayList<>(values(300, 150));
            plain.set(20, "long ".repeat(4000));
            plain.set(100, "larger than RAM ".repeat(4200));
            plain.set(40, "[reject] damaged");
            plain.set(41, "[release] for another member");
            plain.set(290, "[slow] takes longer than its lock");
            produce(common, 0, "none", 16_384, plain);
            // When decompressed, these batches are larger than the firmware's memory.
            List<String> large = new ArrayList<>(values(700, 400));
            large.set(120, "long ".repeat(4000));
            produce(common, 1, "gzip", 120_000, large);
            List<String> small = new ArrayList<>(values(300, 200));
            small.set(7, "[reject] damaged, too");
            // This one does not compress, and makes a block of almost 6 KiB.
            small.set(150, noise(1, 4400).get(0));
            produce(common, 2, "lz4", 4_000, small);
        } else {
            show(common);
        }
    }

    static Map<String, Object> with(Map<String, Object> common, Object... more) {
        Map<String, Object> all = new HashMap<>(common);
        for (int i = 0; i < more.length; i += 2) {
            all.put((String) more[i], more[i + 1]);
        }
        return all;
    }

    /** Texts that compress to about a fifth of their size. */
    static List<String> values(int count, int length) {
        Random random = new Random(length);
        List<String> values = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            StringBuilder value = new StringBuilder();
            while (value.length() < length) {
                value.append("sensor ").append(random.nextInt(20)).append(" = ").append(random.nextInt(100)).append("; ");
            }
            values.add(value.toString());
        }
        return values;
    }

    /** Texts that lz4 cannot compress: `length` random bytes each, in base64. */
    static List<String> noise(int count, int length) {
        Random random = new Random(1);
        List<String> values = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            byte[] bytes = new byte[length];
            random.nextBytes(bytes);
            values.add(Base64.getEncoder().encodeToString(bytes));
        }
        return values;
    }

    static void prepare(Map<String, Object> common) throws Exception {
        try (Admin admin = Admin.create(common)) {
            admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, (short) 1))).all().get();
            ConfigResource group = new ConfigResource(ConfigResource.Type.GROUP, GROUP);
            ConfigEntry earliest = new ConfigEntry("share.auto.offset.reset", "earliest");
            admin.incrementalAlterConfigs(Map.of(group, List.of(new AlterConfigOp(earliest, AlterConfigOp.OpType.SET))))
                .all().get();
        }
    }

    static void produce(Map<String, Object> common, int partition, String codec, int batch, List<String> values)
            throws Exception {
        // Only a full batch or the flush ends a batch, even on a slow machine.
        Map<String, Object> config = with(common, "compression.type", codec, "batch.size", batch, "linger.ms", 60_000,
            "max.request.size", 1 << 20);
        try (Producer<String, byte[]> producer =
                new KafkaProducer<>(config, new StringSerializer(), new ByteArraySerializer())) {
            List<Future<RecordMetadata>> sent = new ArrayList<>();
            for (int i = 0; i < values.size(); i++) {
                byte[] value = values.get(i).getBytes(StandardCharsets.UTF_8);
                sent.add(producer.send(new ProducerRecord<>(TOPIC, partition, "key-" + i, value)));
            }
            producer.flush();
            for (int i = 0; i < sent.size(); i++) {
                byte[] value = values.get(i).getBytes(StandardCharsets.UTF_8);
                long offset = sent.get(i).get().offset();
                System.out.printf("%d %d key-%d %d %08x%n", partition, offset, i, value.length, fnv1a(value));
            }
        }
    }

    static void share(Map<String, Object> common, int count) {
        Map<String, Object> config = with(common, "group.id", GROUP);
        try (ShareConsumer<String, byte[]> consumer =
                new KafkaShareConsumer<>(config, new StringDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(TOPIC));
            long deadline = System.nanoTime() + Duration.ofMinutes(2).toNanos();
            int received = 0;
            while (received < count && System.nanoTime() < deadline) {
                for (ConsumerRecord<String, byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.printf("%d %d %s %d %08x %d%n", record.partition(), record.offset(), record.key(),
                        record.value().length, fnv1a(record.value()), record.deliveryCount().orElseThrow());
                    received++;
                }
                consumer.commitSync();
            }
        }
    }

    static int fnv1a(byte[] bytes) {
        int hash = 0x811c9dc5;
        for (byte b : bytes) {
            hash = (hash ^ (b & 0xff)) * 0x01000193;
        }
        return hash;
    }

    /**
     * Prints the group's state and number of members, then the end offset and lag of each partition. The lag is the
     * number of records that the group has not finished (KIP-1226). The group's start offset is not used because it
     * lags behind: only the next acknowledgement updates it.
     */
    static void show(Map<String, Object> common) throws Exception {
        try (Admin admin = Admin.create(common)) {
            ShareGroupDescription group = admin.describeShareGroups(List.of(GROUP)).all().get().get(GROUP);
            System.out.printf("group %s, %d members%n", group.groupState(), group.members().size());
            var groups = Map.of(GROUP, new ListShareGroupOffsetsSpec());
            var offsets = admin.listShareGroupOffsets(groups).partitionsToOffsetInfo(GROUP).get();
            Map<TopicPartition, OffsetSpec> latest = new TreeMap<>(Comparator.comparing(TopicPartition::partition));
            for (int i = 0; i < PARTITIONS; i++) {
                latest.put(new TopicPartition(TOPIC, i), OffsetSpec.latest());
            }
            var ends = admin.listOffsets(latest).all().get();
            for (TopicPartition partition : latest.keySet()) {
                System.out.printf("partition %d: end %d, lag %d%n", partition.partition(),
                    ends.get(partition).offset(), offsets.get(partition).lag().orElse(-1L));
            }
        }
    }

    /**
     * When broker 2 stops, partition 1 moves, and partition 2 has to wait for it. The limit is lower than the firmware's
     * largest batches, so that it has to split one.
     */
    static void create(Map<String, Object> common) throws Exception {
        try (Admin admin = Admin.create(common)) {
            Map<Integer, List<Integer>> brokers = Map.of(0, List.of(1, 2), 1, List.of(2, 1), 2, List.of(2, 1));
            NewTopic topic = new NewTopic(READINGS, brokers).configs(Map.of("max.message.bytes", String.valueOf(MAX_BATCH)));
            admin.createTopics(List.of(topic)).all().get();
            var alone = Optional.of(new NewPartitionReassignment(List.of(2)));
            admin.alterPartitionReassignments(Map.of(new TopicPartition(READINGS, 2), alone)).all().get();
        }
    }

    /** A request that was cut off does not count, so a broker has received each repeated batch before. */
    static void sent(String[] files) throws Exception {
        Set<Object> seen = new HashSet<>();
        int repeated = 0, oversized = 0;
        for (String file : files) {
            ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(Path.of(file)));
            while (bytes.remaining() >= 4 && bytes.getInt(bytes.position()) <= bytes.remaining() - 4) {
                int end = bytes.getInt() + bytes.position();
                RequestHeader header = RequestHeader.parse(bytes);
                if (header.apiKey() == ApiKeys.PRODUCE) {
                    var request = new ProduceRequestData(new ByteBufferAccessor(bytes), header.apiVersion());
                    for (var partition : request.topicData().iterator().next().partitionData()) {
                        repeated += seen.add(partition.records()) ? 0 : 1;
                        oversized += partition.records().sizeInBytes() > MAX_BATCH ? 1 : 0;
                    }
                }
                bytes.position(end);
            }
        }
        System.out.println(repeated + " " + oversized);
    }

    static void read(Map<String, Object> common, String topic) {
        try (Consumer<String, String> consumer =
                new KafkaConsumer<>(common, new StringDeserializer(), new StringDeserializer())) {
            List<TopicPartition> partitions =
                consumer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList();
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
            while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.printf("%d %d %d %s %s%n", record.partition(), record.offset(), record.timestamp(),
                        record.key(), record.value());
                }
            }
        }
    }
}

import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.stream.LongStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Checks with Kafka's consumer that a topic has each confirmed record once and in order. The arguments are BROKER TOPIC FILE...
 *
 * <p>The files have a line with the value of each confirmed record. A value is "SOURCE NUMBER", which a space and anything may
 * follow. The numbers of a source must rise within each partition. A record that was not confirmed may be stored, but only once
 * and in order too.
 *
 * <p>It prints the counts and the first faults of each kind, and exits with 1 if there is one, or if nothing was confirmed.
 */
public class Confirmed {
    static final Duration PATIENCE = Duration.ofMinutes(2);
    static final int SHOWN = 5;
    static final Map<String, Integer> faults = new HashMap<>();

    public static void main(String[] args) throws Exception {
        long[] stored = read(args[0], args[1]);
        Arrays.sort(stored);
        BitSet found = new BitSet();
        long confirmed = 0, repeated = 0;
        for (String file : List.of(args).subList(2, args.length)) {
            try (var lines = Files.newBufferedReader(Path.of(file), StandardCharsets.ISO_8859_1)) {
                for (String line; (line = lines.readLine()) != null; confirmed++) {
                    long hash = hash(line);
                    int at = Arrays.binarySearch(stored, hash);
                    if (at < 0) {
                        report("lost", line);
                        continue;
                    }
                    found.set(at);
                    if (at > 0 && stored[at - 1] == hash || at + 1 < stored.length && stored[at + 1] == hash) report("repeated", line);
                }
            }
        }
        for (int at = 1; at < stored.length; at++) {
            if (stored[at] == stored[at - 1]) repeated++;
        }
        System.out.printf("%d confirmed, %d lost, %d repeated, %d out of order, %d stored without a confirmation%n", confirmed,
            faults.getOrDefault("lost", 0), repeated, faults.getOrDefault("out of order", 0),
            stored.length - repeated - found.cardinality());
        System.exit(confirmed > 0 && repeated == 0 && faults.isEmpty() ? 0 : 1);
    }

    /** Checks the order, and returns a hash of each value. Millions of whole values would not fit into the heap. */
    static long[] read(String broker, String topic) {
        Map<String, Object> config = Map.of("bootstrap.servers", broker, "allow.auto.create.topics", false, "auto.offset.reset", "none",
            "max.poll.records", 10_000, "value.deserializer.encoding", "ISO-8859-1");
        var values = new StringDeserializer();
        values.configure(config, false);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), values)) {
            var partitions = consumer.partitionsFor(topic, PATIENCE).stream().map(it -> new TopicPartition(topic, it.partition())).toList();
            consumer.assign(partitions);
            // Records that retention has deleted are then an error, and do not pass for lost ones.
            partitions.forEach(partition -> consumer.seek(partition, 0));
            var ends = consumer.endOffsets(partitions, PATIENCE);
            var hashes = LongStream.builder();
            Map<String, Long> latest = new HashMap<>();
            while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
                var records = consumer.poll(PATIENCE);
                if (records.isEmpty()) throw new IllegalStateException("no more records arrive, but the partitions end at " + ends);
                for (var record : records) {
                    String[] words = record.value().split(" ", 3);
                    long number = Long.parseLong(words[1]);
                    Long before = latest.put(record.partition() + " " + words[0], number);
                    if (before != null && before > number) {
                        report("out of order", "%s %d follows %d in partition %d at offset %d".formatted(words[0], number, before,
                            record.partition(), record.offset()));
                    }
                    hashes.add(hash(record.value()));
                }
            }
            return hashes.build().toArray();
        }
    }

    /** FNV-1a with 64 bits. */
    static long hash(String value) {
        long hash = 0xcbf29ce484222325L;
        for (int at = 0; at < value.length(); at++) hash = (hash ^ value.charAt(at)) * 0x100000001b3L;
        return hash;
    }

    static void report(String kind, String detail) {
        if (faults.merge(kind, 1, Integer::sum) <= SHOWN) System.err.println(kind + ": " + detail);
    }
}

// Sends each line of its input as a record, and prints it once it is confirmed. spool.sh describes the lines and the records.
//
// Lines BOOTSTRAP TOPIC [KEY=VALUE...]                 the settings replace the producer's defaults
// Lines BOOTSTRAP TOPIC consumer|group|transaction     tries that instead

import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Lines {
    public static void main(String[] args) throws Exception {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", args[0]));
        for (String setting : List.of(args).subList(2, args.length)) {
            switch (setting) {
                case "consumer" -> consume(config, consumer -> consumer.assign(List.of(new TopicPartition(args[1], 0))));
                case "group" -> {
                    config.put("group.id", "group");
                    consume(config, consumer -> consumer.subscribe(List.of(args[1])));
                }
                case "transaction" -> config.put("transactional.id", "transaction");
                default -> config.put(setting.split("=")[0], setting.split("=")[1]);
            }
        }
        AtomicBoolean failed = new AtomicBoolean();
        LongSummaryStatistics offsets = new LongSummaryStatistics();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        try (Producer<String, String> producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            if (config.containsKey("transactional.id")) producer.initTransactions();
            input.lines().forEach(line -> {
                String[] words = line.split(" ", 4);
                var record = new ProducerRecord<>(args[1], null, Long.parseLong(words[2]), words[1], line);
                record.headers().add("source", words[0].getBytes()).add("empty", new byte[0]).add("null", null);
                producer.send(record, (metadata, error) -> {
                    if (error == null) {
                        System.out.println(line);
                        offsets.accept(metadata.offset());
                    } else {
                        System.err.println("record " + words[1] + " failed: " + error);
                        failed.set(true);
                    }
                });
            });
        }
        System.err.println("offsets " + offsets.getMin() + " to " + offsets.getMax());
        System.exit(failed.get() ? 1 : 0);
    }

    static void consume(Map<String, Object> config, java.util.function.Consumer<Consumer<String, String>> start) {
        try (Consumer<String, String> consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            start.accept(consumer);
            consumer.poll(Duration.ofMinutes(1));
        }
        System.exit(0);
    }
}

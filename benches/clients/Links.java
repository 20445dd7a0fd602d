import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The program for Kafka's own client on poor and metered links. `driver/contenders.go` describes its arguments and output. */
public class Links {
    static final int VALUE_LEN = 100;

    public static void main(String[] args) throws Exception {
        String role = args[0];
        String topic = args[2];
        String ca = args[6];
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", args[1]));
        if (!ca.isEmpty()) {
            config.putAll(Map.of("security.protocol", "SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", ca));
        }
        switch (role) {
            case "producer" -> produce(config, topic, Integer.parseInt(args[3]), Long.parseLong(args[4]), Path.of(args[5]));
            case "group" -> {
                config.putAll(Map.of("group.id", topic, "group.protocol", "consumer", "auto.offset.reset", "earliest"));
                var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                consumer.subscribe(List.of(topic));
                receive(consumer::poll);
            }
            case "share" -> {
                config.put("group.id", topic);
                var consumer = new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                consumer.subscribe(List.of(topic));
                receive(consumer::poll);
            }
            default -> throw new IllegalArgumentException("unknown role " + role);
        }
    }

    static void produce(Map<String, Object> config, String topic, int count, long pauseSeconds, Path file) throws Exception {
        byte[] values = Files.readAllBytes(file);
        try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int number = 0; number < count; number++) {
                int start = number * VALUE_LEN % values.length;
                byte[] key = ByteBuffer.allocate(Long.BYTES).putLong(number).array();
                byte[] value = Arrays.copyOfRange(values, start, start + VALUE_LEN);
                producer.send(new ProducerRecord<>(topic, key, value), (stored, error) -> {
                    if (error != null) System.err.println(error);
                });
                if (pauseSeconds > 0) Thread.sleep(pauseSeconds * 1000);
            }
        }
    }

    static void receive(Function<Duration, ConsumerRecords<byte[], byte[]>> poll) {
        while (true) {
            try {
                StringBuilder numbers = new StringBuilder();
                for (var record : poll.apply(Duration.ofSeconds(1))) {
                    numbers.append(ByteBuffer.wrap(record.key()).getLong()).append('\n');
                }
                System.out.print(numbers);
            } catch (KafkaException error) {
                System.err.println(error);
            }
        }
    }
}

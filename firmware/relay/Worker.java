import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** `Worker BOOTSTRAP GROUP STOP_FILE` does the same as `work` in clients.py, with Kafka's Java client. */
public class Worker {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", args[0],
            "group.id", args[1],
            "share.acknowledgement.mode", "explicit",
            "request.timeout.ms", 300_000,
            "default.api.timeout.ms", 300_000);
        var stopFile = new java.io.File(args[2]);
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("jobs"));
            while (!stopFile.exists()) work(consumer);
        }
    }

    static void work(ShareConsumer<String, String> consumer) {
        var lines = new StringBuilder();
        for (var record : consumer.poll(Duration.ofMillis(500))) {
            int job = Integer.parseInt(record.value().substring(0, 10));
            if (!record.value().equals("%010d".formatted(job).repeat(50))) throw new IllegalStateException("job " + job + " is damaged");
            int delivery = record.deliveryCount().orElseThrow();
            AcknowledgeType outcome = outcome(job, delivery);
            consumer.acknowledge(record, outcome);
            lines.append(job + " " + delivery + " " + outcome.name() + "\n");
        }
        if (lines.isEmpty()) return;
        for (Optional<KafkaException> error : consumer.commitSync().values()) {
            if (error.isPresent()) throw error.get();
        }
        System.out.print(lines);
    }

    static AcknowledgeType outcome(int job, int delivery) {
        if (job % 7 == 0) return AcknowledgeType.REJECT;
        if (job % 100 == 1 && delivery == 1) return AcknowledgeType.RELEASE;
        return AcknowledgeType.ACCEPT;
    }
}

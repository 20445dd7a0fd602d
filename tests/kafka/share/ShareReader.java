import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.*;
import java.lang.reflect.*;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.internals.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.message.ShareFetchResponseData;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Reads ShareFetch responses with ShareCompletedFetch, the class that KafkaShareConsumer gets its records from.
 *
 * Each line is a JSON object with the `version` and `hex` of a body with one partition. The answer adds `records` and `gaps`.
 */
public class ShareReader {
    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        for (Scanner lines = new Scanner(System.in); lines.hasNextLine(); ) {
            ObjectNode row = (ObjectNode) json.readTree(lines.nextLine());
            ShareInFlightBatch<?, ?> batch = read(HexFormat.of().parseHex(row.get("hex").asText()), row.get("version").shortValue());
            if (batch.getException() != null || batch.hasCachedException()) {
                throw new IllegalStateException("Kafka cannot read " + row);
            }
            ArrayNode records = row.putArray("records");
            for (Object each : (List<?>) call(batch, "getInFlightRecords")) {
                ConsumerRecord<?, ?> record = (ConsumerRecord<?, ?>) each;
                ArrayNode headers = records.addObject().put("offset", record.offset()).put("timestamp", record.timestamp())
                    .put("key", hex(record.key())).put("value", hex(record.value()))
                    .put("delivery_count", record.deliveryCount().orElseThrow()).putArray("headers");
                record.headers().forEach(header -> headers.addArray().add(hex(header.key().getBytes())).add(hex(header.value())));
            }
            // No record is acknowledged yet, so these are the gaps.
            ArrayNode gaps = row.putArray("gaps");
            ((Acknowledgements) call(batch, "getAcknowledgements")).getAcknowledgementsTypeMap().keySet().forEach(gaps::add);
            System.out.println(row);
        }
    }

    static ShareInFlightBatch<?, ?> read(byte[] body, short version) throws Exception {
        var topic = new ShareFetchResponseData(new ByteBufferAccessor(ByteBuffer.wrap(body)), version).responses().iterator().next();
        var noMetrics = new ShareFetchMetricsAggregator(null, Set.of()) {
            @Override
            public void record(TopicPartition partition, int bytes, int records) {}
        };
        Constructor<?> constructor = ShareCompletedFetch.class.getDeclaredConstructors()[0];
        constructor.setAccessible(true);
        Object logContext = constructor.getParameterTypes()[0].getConstructor().newInstance();
        Object buffers = constructor.getParameterTypes()[1].getMethod("create").invoke(null);
        Object fetch = constructor.newInstance(logContext, buffers, 1, new TopicIdPartition(topic.topicId(), 0, "topic"),
            topic.partitions().get(0), Optional.empty(), noMetrics, version);
        var deserializers = new Deserializers<>(new ByteArrayDeserializer(), new ByteArrayDeserializer(), null);
        return (ShareInFlightBatch<?, ?>) call(fetch, "fetchRecords", deserializers, Integer.MAX_VALUE, true);
    }

    /** Calls a method that is private to Kafka's package. */
    static Object call(Object object, String name, Object... arguments) throws Exception {
        Method method = Arrays.stream(object.getClass().getDeclaredMethods())
            .filter(each -> each.getName().equals(name)).findFirst().orElseThrow();
        method.setAccessible(true);
        return method.invoke(object, arguments);
    }

    static String hex(Object bytes) {
        return bytes == null ? null : HexFormat.of().formatHex((byte[]) bytes);
    }
}

// Decodes and encodes messages with Kafka's generated classes. Each line of input is a question, and gets one line of output.
//
//   {"message":"MetadataRequest","version":1,"hex":".."}    ->  {"ok":true,"json":{..},"rest":0,"supported":true,"hex":".."}
//   {"message":"MetadataRequest","version":1,"json":{..}}   ->  {"ok":true,"hex":".."}
//
// `json` is the format of Kafka's JsonConverter, `rest` counts the unread bytes, and `hex` is the value as Kafka writes it. If
// Kafka reads a value but cannot write it, `encode_error` replaces `hex`. If Kafka refuses the input, the answer is
// {"ok":false,"error":".."}. So is the answer for a message that the release lacks. An `id` is echoed.
// `supported` tells whether the release has this version of the message.
//
// A malformed question ends the program with status 2, so that a test cannot mistake it for input that Kafka refuses.

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.*;
import java.lang.reflect.*;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.protocol.Readable;

public class Oracle {
    static final ObjectMapper MAPPER = new ObjectMapper();
    static final List<String> PACKAGES = List.of("common.message", "common.metadata", "coordinator.group.generated",
        "coordinator.share.generated", "coordinator.transaction.generated", "raft.generated");
    static final Map<String, Optional<Codec>> CODECS = new HashMap<>();

    record Codec(Constructor<?> read, Method toJson, Method fromJson) {}

    public static void main(String[] args) throws IOException, ReflectiveOperationException {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new BufferedWriter(new OutputStreamWriter(new FileOutputStream(FileDescriptor.out), StandardCharsets.UTF_8));
        long number = 1;
        for (String line; (line = in.readLine()) != null; number++) {
            try {
                JsonNode question = MAPPER.readTree(line);
                ObjectNode answer = MAPPER.createObjectNode();
                if (question.has("id")) answer.set("id", question.get("id"));
                answer.setAll(answer(question));
                out.write(MAPPER.writeValueAsString(answer) + "\n");
            } catch (JsonProcessingException | IllegalArgumentException e) {
                out.flush();
                System.err.println("oracle: line " + number + ": " + e.getMessage());
                System.exit(2);
            }
            if (!in.ready()) out.flush();
        }
        out.flush();
    }

    static ObjectNode answer(JsonNode question) throws ReflectiveOperationException {
        JsonNode name = question.path("message"), number = question.path("version"), hex = question.path("hex");
        short version = number.shortValue();
        if (!name.isTextual() || !number.isInt() || number.intValue() != version || !(hex.isTextual() || question.has("json"))) {
            throw new IllegalArgumentException("a question needs `message`, a 16-bit `version`, and `hex` or `json`");
        }
        Optional<Codec> codec = CODECS.computeIfAbsent(name.asText(), Oracle::find);
        if (codec.isEmpty()) return refusal(new IllegalArgumentException("no such message: " + name.asText()));
        try {
            if (question.has("json")) return encode(codec.get(), version, question.get("json"));
            return decode(codec.get(), version, ByteBuffer.wrap(HexFormat.of().parseHex(hex.asText())));
        } catch (InvocationTargetException e) {
            return refusal(e.getCause());
        }
    }

    static ObjectNode decode(Codec codec, short version, ByteBuffer bytes) throws ReflectiveOperationException {
        Message message = (Message) codec.read.newInstance(new ByteBufferAccessor(bytes), version);
        ObjectNode answer = MAPPER.createObjectNode().put("ok", true);
        answer.set("json", (JsonNode) codec.toJson.invoke(null, message, version, false));
        answer.put("rest", bytes.remaining());
        // The generated readers do not check the version. A broker does, before it calls them.
        answer.put("supported", message.lowestSupportedVersion() <= version && version <= message.highestSupportedVersion());
        try {
            return answer.put("hex", write(message, version));
        } catch (RuntimeException e) {
            return answer.put("encode_error", String.valueOf(e.getMessage()));
        }
    }

    static ObjectNode encode(Codec codec, short version, JsonNode json) throws ReflectiveOperationException {
        Message message = (Message) codec.fromJson.invoke(null, json, version);
        try {
            return MAPPER.createObjectNode().put("ok", true).put("hex", write(message, version));
        } catch (RuntimeException e) {
            return refusal(e);
        }
    }

    static String write(Message message, short version) {
        ObjectSerializationCache cache = new ObjectSerializationCache();
        ByteBuffer buffer = ByteBuffer.allocate(message.size(cache, version));
        message.write(new ByteBufferAccessor(buffer), cache, version);
        return HexFormat.of().formatHex(buffer.array());
    }

    static ObjectNode refusal(Throwable cause) {
        return MAPPER.createObjectNode().put("ok", false).put("error", cause.getClass().getSimpleName() + ": " + cause.getMessage());
    }

    /** The classes of requests, responses and headers have the suffix `Data`. The classes of stored records have none. */
    static Optional<Codec> find(String message) {
        for (String module : PACKAGES) {
            for (String suffix : List.of("Data", "")) {
                String name = "org.apache.kafka." + module + "." + message + suffix;
                try {
                    Class<?> data = Class.forName(name), converter = Class.forName(name + "JsonConverter");
                    return Optional.of(new Codec(data.getConstructor(Readable.class, short.class),
                        converter.getMethod("write", data, short.class, boolean.class),
                        converter.getMethod("read", JsonNode.class, short.class)));
                } catch (ReflectiveOperationException e) {
                    // Try the next name.
                }
            }
        }
        return Optional.empty();
    }
}

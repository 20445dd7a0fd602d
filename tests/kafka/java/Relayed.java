import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.utils.Utils;

/** The Java side of tests/kafka/relay. The first argument selects one of the methods that `main` lists. */
public class Relayed {
    static final String HOST = "127.0.0.1";

    public static void main(String[] args) throws Exception {
        switch (args[0]) {
            case "witness" -> witness(Arrays.copyOfRange(args, 1, args.length));
            case "consume" -> consume(args[1], args[2], Integer.parseInt(args[3]));
            case "commit" -> commit(args[1]);
            case "fetch-offsets" -> fetchOffsets(args[1], Integer.parseInt(args[2]), Short.parseShort(args[3]));
            default -> throw new IllegalArgumentException(args[0]);
        }
    }

    /** Forwards each FROM=TO pair of ports, and prints what Kafka's own decoder finds in whole ShareFetch responses. */
    static void witness(String[] pairs) throws IOException {
        for (String pair : pairs) {
            int[] ports = Arrays.stream(pair.split("=")).mapToInt(Integer::parseInt).toArray();
            ServerSocket listener = new ServerSocket(ports[0], 50, InetAddress.getByName(HOST));
            spawn(listener, () -> {
                while (true) {
                    Socket relay = listener.accept();
                    Socket broker = new Socket(HOST, ports[1]);
                    Map<Integer, Short> versions = new ConcurrentHashMap<>();
                    spawn(broker, () -> forward(relay, broker, frame -> {
                        if (frame.getShort(0) == ApiKeys.SHARE_FETCH.id) versions.put(frame.getInt(4), frame.getShort(2));
                    }));
                    spawn(relay, () -> forward(broker, relay, frame -> {
                        Short version = versions.remove(frame.getInt(0));
                        if (version != null) printShareFetch(frame, version);
                    }));
                }
            });
        }
        System.out.println("listening");
    }

    static void printShareFetch(ByteBuffer frame, short version) {
        ResponseHeader.parse(frame, ApiKeys.SHARE_FETCH.responseHeaderVersion(version));
        var response = new ShareFetchResponseData(new ByteBufferAccessor(frame), version);
        System.out.printf("response %d bytes, %d new leaders%n", frame.capacity(), response.nodeEndpoints().size());
        for (var topic : response.responses()) {
            for (var partition : topic.partitions()) {
                for (var range : partition.acquiredRecords()) {
                    System.out.println(String.format("acquired %s-%d: offsets %d to %d, delivery %d", topic.topicId(),
                        partition.partitionIndex(), range.firstOffset(), range.lastOffset(), range.deliveryCount()));
                }
            }
        }
    }

    interface Io {
        void run() throws IOException;
    }

    static void spawn(Closeable socket, Io io) {
        new Thread(() -> {
            try (socket) {
                io.run();
            } catch (IOException closed) {
                // A peer has closed its connection.
            }
        }).start();
    }

    static void forward(Socket from, Socket to, java.util.function.Consumer<ByteBuffer> inspect) throws IOException {
        to.setTcpNoDelay(true);
        while (true) {
            byte[] frame = readFrame(from);
            inspect.accept(ByteBuffer.wrap(frame));
            writeFrame(to, frame);
        }
    }

    static byte[] readFrame(Socket socket) throws IOException {
        var in = new DataInputStream(socket.getInputStream());
        byte[] frame = new byte[in.readInt()];
        in.readFully(frame);
        return frame;
    }

    static void writeFrame(Socket socket, byte[] frame) throws IOException {
        socket.getOutputStream().write(ByteBuffer.allocate(4 + frame.length).putInt(frame.length).put(frame).array());
    }

    static Admin admin(String broker) {
        return Admin.create(Map.of("bootstrap.servers", broker));
    }

    /** Consumes the topic `jobs` until it has all of them. After a third, it moves every partition's leader. */
    static void consume(String broker, String propertiesFile, int count) throws Exception {
        Properties properties = Utils.loadProps(propertiesFile);
        Set<String> jobs = new HashSet<>();
        boolean hasMoved = false;
        try (var consumer = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("jobs"));
            while (true) {
                var records = consumer.poll(Duration.ofSeconds(2));
                records.forEach(record -> jobs.add(record.value().split(" ")[0]));
                if (records.isEmpty() && jobs.size() >= count) break;
                if (!hasMoved && jobs.size() > count / 3) {
                    moveLeaders(broker);
                    hasMoved = true;
                }
            }
        }
        System.out.println(jobs.size());
    }

    static void moveLeaders(String broker) throws Exception {
        try (Admin admin = admin(broker)) {
            Map<TopicPartition, Optional<NewPartitionReassignment>> moves = new HashMap<>();
            for (var partition : admin.describeTopics(List.of("jobs")).allTopicNames().get().get("jobs").partitions()) {
                int leader = partition.leader().id();
                var replicas = List.of(leader % 3 + 1, (leader + 1) % 3 + 1, leader);
                moves.put(new TopicPartition("jobs", partition.partition()), Optional.of(new NewPartitionReassignment(replicas)));
            }
            admin.alterPartitionReassignments(moves).all().get();
            admin.electLeaders(ElectionType.PREFERRED, moves.keySet()).all().get();
        }
    }

    /** Commits offsets in the topic `positions`: 3 for the group `small`, and 260 with 4,096 bytes of metadata for `large`. */
    static void commit(String broker) throws Exception {
        try (Admin admin = admin(broker)) {
            for (int partition = 0; partition < 260; partition++) {
                var key = new TopicPartition("positions", partition);
                var large = new OffsetAndMetadata(1000 + 7 * partition, "m".repeat(4096));
                admin.alterConsumerGroupOffsets("large", Map.of(key, large)).all().get();
                if (partition < 3) admin.alterConsumerGroupOffsets("small", Map.of(key, new OffsetAndMetadata(partition))).all().get();
            }
        }
    }

    /** Asks for all offsets of both groups through the relay, in this version. Prints the size of the larger response. */
    static void fetchOffsets(String broker, int basePort, short version) throws Exception {
        int largest = 0;
        try (Admin admin = admin(broker)) {
            for (var group : admin.describeConsumerGroups(List.of("small", "large")).all().get().values()) {
                var request = new OffsetFetchRequestData();
                if (version <= 7) {
                    request.setGroupId(group.groupId()).setTopics(null);
                } else {
                    request.groups().add(new OffsetFetchRequestData.OffsetFetchRequestGroup().setGroupId(group.groupId()).setTopics(null));
                }
                var header = new RequestHeader(ApiKeys.OFFSET_FETCH, version, "relayed", 1);
                try (Socket relay = new Socket(HOST, basePort + group.coordinator().id())) {
                    writeFrame(relay, Utils.toArray(RequestUtils.serialize(header.data(), header.headerVersion(), request, version)));
                    byte[] response = readFrame(relay);
                    AbstractResponse.parseResponse(ByteBuffer.wrap(response), header);
                    largest = Math.max(largest, response.length);
                }
            }
        }
        System.out.println(largest);
    }
}

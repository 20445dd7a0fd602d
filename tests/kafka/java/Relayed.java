import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Utils;

/** The Java side of tests/kafka/relay. The first argument selects one of the methods that `main` lists. */
public class Relayed {
    static final String HOST = "127.0.0.1";
    /** The witness prints the records of the first client, and the whole Produce requests of the second one. */
    static final String CODECS_CLIENT = "codecs", DAMAGED_CLIENT = "damaged";

    public static void main(String[] args) throws Exception {
        switch (args[0]) {
            case "witness" -> witness(Arrays.copyOfRange(args, 1, args.length));
            case "consume" -> consume(args[1], args[2], Integer.parseInt(args[3]));
            case "work" -> work(args[1], args[2], Integer.parseInt(args[3]));
            case "commit-late" -> commitLate(args[1], args[2]);
            case "produce-codecs" -> produceCodecs(args[1], Integer.parseInt(args[2]));
            case "consume-codecs" -> consumeCodecs(args[1], args[2], Integer.parseInt(args[3]));
            case "resend-damaged" -> resendDamaged(Integer.parseInt(args[1]), args[2]);
            case "list-groups" -> listGroups(args[1], args[2], Integer.parseInt(args[3]));
            case "commit" -> commit(args[1]);
            case "fetch-offsets" -> fetchOffsets(args[1], Integer.parseInt(args[2]), Short.parseShort(args[3]));
            default -> throw new IllegalArgumentException(args[0]);
        }
    }

    /** Forwards each FROM=TO pair of ports, and prints what Kafka's own decoder finds in whole frames. */
    static void witness(String[] pairs) throws IOException {
        for (String pair : pairs) {
            int[] ports = Arrays.stream(pair.split("=")).mapToInt(Integer::parseInt).toArray();
            ServerSocket listener = new ServerSocket(ports[0], 50, InetAddress.getByName(HOST));
            spawn(listener, () -> {
                while (true) {
                    Socket relay = listener.accept();
                    Socket broker = new Socket(HOST, ports[1]);
                    Map<Integer, Asked> inFlight = new ConcurrentHashMap<>();
                    spawn(broker, () -> forward(relay, broker, frame -> {
                        var header = RequestHeader.parse(frame);
                        inFlight.put(header.correlationId(), new Asked(header, printRequest(header, frame)));
                    }));
                    spawn(relay, () -> forward(broker, relay, frame -> printResponse(inFlight.remove(frame.getInt(0)), frame)));
                }
            });
        }
        System.out.println("listening");
    }

    /** A request in flight. Only ShareFetch and ShareAcknowledge have a group. */
    record Asked(RequestHeader header, String group) {}

    /** Prints the acknowledgements of a request, and returns its group. */
    static String printRequest(RequestHeader header, ByteBuffer body) {
        if (header.apiKey() == ApiKeys.PRODUCE && DAMAGED_CLIENT.equals(header.clientId())) {
            System.out.println("frame " + Base64.getEncoder().encodeToString(body.array()));
        }
        if (header.apiKey() == ApiKeys.PRODUCE && CODECS_CLIENT.equals(header.clientId())) {
            for (var topic : new ProduceRequestData(new ByteBufferAccessor(body), header.apiVersion()).topicData()) {
                topic.partitionData().forEach(data -> printRecords("produced", new FetchResponseData.PartitionData().setRecords(data.records())));
            }
        }
        if (header.apiKey() == ApiKeys.SHARE_FETCH) {
            var request = new ShareFetchRequestData(new ByteBufferAccessor(body), header.apiVersion());
            for (var topic : request.topics()) {
                for (var partition : topic.partitions()) {
                    var place = new Place(request.groupId(), topic.topicId(), partition.partitionIndex());
                    for (var batch : partition.acknowledgementBatches()) {
                        printBatch(header, place, batch.firstOffset(), batch.lastOffset(), batch.acknowledgeTypes());
                    }
                }
            }
            return request.groupId();
        }
        if (header.apiKey() == ApiKeys.SHARE_ACKNOWLEDGE) {
            var request = new ShareAcknowledgeRequestData(new ByteBufferAccessor(body), header.apiVersion());
            for (var topic : request.topics()) {
                for (var partition : topic.partitions()) {
                    var place = new Place(request.groupId(), topic.topicId(), partition.partitionIndex());
                    for (var batch : partition.acknowledgementBatches()) {
                        printBatch(header, place, batch.firstOffset(), batch.lastOffset(), batch.acknowledgeTypes());
                    }
                }
            }
            return request.groupId();
        }
        return null;
    }

    /** The records come inside a partition, because the package of their classes differs between releases. */
    static void printRecords(String verb, FetchResponseData.PartitionData data) {
        for (var batch : FetchResponse.recordsOrFail(data).batches()) {
            for (var record : batch) {
                System.out.println(String.format("record %s %s %d %s %s",
                    verb, batch.compressionType(), record.offset(), Utils.utf8(record.key()), Utils.utf8(record.value())));
            }
        }
    }

    /** Prints one line for each run of equal types. */
    static void printBatch(RequestHeader header, Place place, long first, long last, List<Byte> types) {
        System.out.println(String.format("batch of %d types in %s", types.size(), header.apiKey()));
        int start = 0;
        for (int end = 1; end <= types.size(); end++) {
            if (end < types.size() && types.get(end).equals(types.get(start))) continue;
            long lastOfRun = end == types.size() ? last : first + end - 1;
            place.print("acknowledged", String.format("offsets %d to %d, type %d", first + start, lastOfRun, types.get(start)));
            start = end;
        }
    }

    static void printResponse(Asked asked, ByteBuffer frame) {
        ApiKeys api = asked.header().apiKey();
        short version = asked.header().apiVersion();
        ResponseHeader.parse(frame, api.responseHeaderVersion(version));
        var body = new ByteBufferAccessor(frame);
        switch (api) {
            case SHARE_FETCH -> printShareFetch(asked, new ShareFetchResponseData(body, version), frame.capacity());
            case SHARE_ACKNOWLEDGE -> printShareAcknowledge(asked.group(), new ShareAcknowledgeResponseData(body, version));
            case FIND_COORDINATOR -> System.out.println("coordinators " + new FindCoordinatorResponseData(body, version).coordinators().size());
            case API_VERSIONS -> System.out.println("versions " + (4 + frame.capacity()));
            default -> {}
        }
    }

    static void printShareFetch(Asked asked, ShareFetchResponseData response, int size) {
        System.out.println(String.format("response %d bytes, %d new leaders", size, response.nodeEndpoints().size()));
        for (var topic : response.responses()) {
            for (var partition : topic.partitions()) {
                if (CODECS_CLIENT.equals(asked.header().clientId())) {
                    printRecords("fetched", new FetchResponseData.PartitionData().setRecords(partition.records()));
                }
                var place = new Place(asked.group(), topic.topicId(), partition.partitionIndex());
                place.printRefusal(partition.acknowledgeErrorCode());
                for (var range : partition.acquiredRecords()) {
                    place.print("acquired",
                        String.format("offsets %d to %d, delivery %d", range.firstOffset(), range.lastOffset(), range.deliveryCount()));
                }
            }
        }
    }

    static void printShareAcknowledge(String group, ShareAcknowledgeResponseData response) {
        for (var topic : response.responses()) {
            for (var partition : topic.partitions()) {
                new Place(group, topic.topicId(), partition.partitionIndex()).printRefusal(partition.errorCode());
            }
        }
    }

    /** A partition of a share group. It prints the same lines as tests/kafka/tools/share_relay.rs. */
    record Place(String group, Uuid topicId, int partition) {
        void print(String event, String details) {
            System.out.println(String.format("share %s %s %s-%d: %s", group, event, topicId, partition, details));
        }

        void printRefusal(short errorCode) {
            if (errorCode != 0) print("refused", "error " + errorCode);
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
        return Admin.create(Map.of("bootstrap.servers", broker, "default.api.timeout.ms", 300_000));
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

    /** Lets a share group start at the earliest offset, with locks of this duration. */
    static void configure(String broker, String group, Duration lock) throws Exception {
        var entries = List.of(new ConfigEntry("share.auto.offset.reset", "earliest"),
            new ConfigEntry("share.record.lock.duration.ms", Long.toString(lock.toMillis())));
        var changes = entries.stream().map(entry -> new AlterConfigOp(entry, AlterConfigOp.OpType.SET)).toList();
        try (Admin admin = admin(broker)) {
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), changes)).all().get();
        }
    }

    /** A member of a share group on the topic `chores`, which acknowledges each job itself. */
    static ShareConsumer<String, String> worker(String server, String group) {
        Map<String, Object> properties =
            Map.of("bootstrap.servers", server, "group.id", group, "share.acknowledgement.mode", "explicit", "max.poll.records", 2000);
        var worker = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        worker.subscribe(List.of("chores"));
        return worker;
    }

    static ConsumerRecords<String, String> awaitJobs(ShareConsumer<String, String> worker) {
        while (true) {
            var jobs = worker.poll(Duration.ofSeconds(1));
            if (!jobs.isEmpty()) return jobs;
        }
    }

    /**
     * Lets two groups finish all jobs. `sevenths` rejects every seventh job, and commits with ShareAcknowledge. `fifths` rejects every
     * fifth, and leaves its acknowledgements to the next ShareFetch.
     */
    static void work(String broker, String relay, int count) throws Exception {
        configure(broker, "sevenths", Duration.ofMinutes(10));
        configure(broker, "fifths", Duration.ofMinutes(10));
        try (var sevenths = worker(relay, "sevenths"); var fifths = worker(relay, "fifths")) {
            for (int done = 0; done < count; ) {
                done += finish(sevenths, 7);
                sevenths.commitSync();
            }
            var commits = new Semaphore(0);
            fifths.setAcknowledgementCommitCallback((offsets, error) -> offsets.values().forEach(some -> commits.release(some.size())));
            for (int done = 0; done < count; ) done += finish(fifths, 5);
            while (commits.availablePermits() < count) fifths.poll(Duration.ofSeconds(1));
        }
    }

    /** Waits for jobs, rejects one in each period, and accepts the others. Returns their number. */
    static int finish(ShareConsumer<String, String> worker, int period) {
        var jobs = awaitJobs(worker);
        for (var job : jobs) {
            worker.acknowledge(job, job.offset() % period == period - 1 ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT);
        }
        return jobs.count();
    }

    /** Commits jobs after their locks have expired, as their delivery to another member shows. Prints the error code of that commit. */
    static void commitLate(String broker, String relay) throws Exception {
        configure(broker, "late", Duration.ofSeconds(1));
        try (var late = worker(relay, "late")) {
            finish(late, 7);
            try (var other = worker(broker, "late")) {
                // The other member must not finish the jobs, because Kafka ignores acknowledgements before a group's start offset.
                awaitJobs(other);
                for (var error : late.commitSync().values()) System.out.println(error.map(Errors::forException).orElse(Errors.NONE).code());
            }
        }
    }

    /** Produces this many records with each codec to the topic `codecs`. */
    static void produceCodecs(String relay, int count) {
        for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) {
            Map<String, Object> properties = Map.of("bootstrap.servers", relay, "client.id", CODECS_CLIENT, "compression.type", codec);
            try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
                for (int n = 0; n < count; n++) producer.send(new ProducerRecord<>("codecs", "java", (n + ",").repeat(n % 100 + 1)));
            }
        }
    }

    /** Consumes this many records of the topic `codecs` in a share group. */
    static void consumeCodecs(String broker, String relay, int count) throws Exception {
        configure(broker, "codecs", Duration.ofMinutes(10));
        Map<String, Object> properties = Map.of("bootstrap.servers", relay, "client.id", CODECS_CLIENT, "group.id", "codecs");
        try (var worker = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            worker.subscribe(List.of("codecs"));
            for (int done = 0; done < count; ) done += awaitJobs(worker).count();
        }
    }

    /** Flips a bit in the last value of a Produce request, and sends it. Prints the request, and the error code of its response. */
    static void resendDamaged(int port, String base64) throws Exception {
        byte[] frame = Base64.getDecoder().decode(base64);
        frame[frame.length - 10] ^= 1;
        System.out.println("frame " + Base64.getEncoder().encodeToString(frame));
        try (Socket relay = new Socket(HOST, port)) {
            writeFrame(relay, frame);
            var response = AbstractResponse.parseResponse(ByteBuffer.wrap(readFrame(relay)), RequestHeader.parse(ByteBuffer.wrap(frame)));
            System.out.println(response.errorCounts().keySet());
        }
    }

    /** Commits the offset N for each group `many-N`. Then asks the relay for all of them in one call, and prints them. */
    static void listGroups(String broker, String relay, int count) throws Exception {
        var partition = new TopicPartition("chores", 0);
        Map<String, ListConsumerGroupOffsetsSpec> groups = new HashMap<>();
        try (Admin admin = admin(broker)) {
            List<KafkaFuture<Void>> commits = new ArrayList<>();
            for (int n = 1; n <= count; n++) {
                groups.put("many-" + n, new ListConsumerGroupOffsetsSpec());
                commits.add(admin.alterConsumerGroupOffsets("many-" + n, Map.of(partition, new OffsetAndMetadata(n))).all());
            }
            for (var commit : commits) commit.get();
        }
        try (Admin admin = admin(relay)) {
            var offsets = admin.listConsumerGroupOffsets(groups).all().get();
            offsets.forEach((group, committed) -> System.out.println(group + " " + committed.get(partition).offset()));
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

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.ToLongFunction;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.OffsetFetchResponseData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.ShareFetchResponseData;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.utils.internals.BufferSupplier;

/**
 * Times Kafka's own readers on the files in its arguments, which are named after their workloads.
 *
 * <p>It does the work of benches/workloads. Each line of output has the workload, the way, the best time in nanoseconds, and
 * the result.
 */
final class Readers {
    private static final int ROUNDS = 160;
    private static final long MIN_ROUND_NANOS = 1_000_000;
    private static final long WARM_UP_NANOS = 4_000_000_000L;
    private static final BufferSupplier BUFFERS = BufferSupplier.create();

    /** Keeps the JIT compiler from removing the work. */
    private static volatile long sink;

    public static void main(String[] paths) throws IOException {
        for (String path : paths) {
            byte[] message = Files.readAllBytes(Path.of(path));
            String name = Path.of(path).getFileName().toString();
            ToLongFunction<byte[]> read = switch (name.split(",")[0]) {
                case "read Fetch" -> Readers::fetch;
                case "read Produce" -> Readers::produce;
                case "read ShareFetch" -> Readers::shareFetch;
                case "consume ShareFetch" -> new Member()::consume;
                default -> Readers::offsetFetch;
            };
            for (long start = System.nanoTime(); System.nanoTime() - start < WARM_UP_NANOS; ) {
                bestTime(read, message);
            }
            String result = Long.toUnsignedString(read.applyAsLong(message));
            System.out.printf(Locale.ROOT, "%s\tJava\t%.2f\t%s%n", name, bestTime(read, message), result);
        }
    }

    private static double bestTime(ToLongFunction<byte[]> read, byte[] message) {
        double best = Double.POSITIVE_INFINITY;
        for (int round = 0, operations = 1; round < ROUNDS; ) {
            long sum = 0;
            long start = System.nanoTime();
            for (int i = 0; i < operations; i++) {
                sum += read.applyAsLong(message);
            }
            long elapsed = System.nanoTime() - start;
            sink = sum;
            if (elapsed < MIN_ROUND_NANOS) {
                operations *= 2;
            } else {
                best = Math.min(best, (double) elapsed / operations);
                round++;
            }
        }
        return best;
    }

    private static long offsetFetch(byte[] message) {
        var response = new OffsetFetchResponseData(new ByteBufferAccessor(ByteBuffer.wrap(message)), (short) 9);
        long sum = 0;
        for (var group : response.groups()) {
            for (var topic : group.topics()) {
                for (var partition : topic.partitions()) {
                    sum += partition.committedOffset();
                }
            }
        }
        return sum;
    }

    private static long shareFetch(byte[] message) {
        var response = new ShareFetchResponseData(new ByteBufferAccessor(ByteBuffer.wrap(message)), (short) 1);
        long sum = response.throttleTimeMs() + response.errorCode();
        sum += response.acquisitionLockTimeoutMs() + length(response.errorMessage());
        for (var topic : response.responses()) {
            sum += topic.topicId().getMostSignificantBits() >>> 56;
            for (var p : topic.partitions()) {
                sum += p.partitionIndex() + p.errorCode() + p.acknowledgeErrorCode();
                sum += length(p.errorMessage()) + length(p.acknowledgeErrorMessage());
                sum += p.currentLeader().leaderId() + p.currentLeader().leaderEpoch();
                sum += everyRecord((MemoryRecords) p.records());
                for (var range : p.acquiredRecords()) {
                    sum += range.firstOffset() + range.lastOffset() + range.deliveryCount();
                }
            }
        }
        for (var node : response.nodeEndpoints()) {
            sum += node.nodeId() + node.port() + length(node.host()) + length(node.rack());
        }
        return sum;
    }

    private static long fetch(byte[] message) {
        var response = new FetchResponseData(new ByteBufferAccessor(ByteBuffer.wrap(message)), (short) 17);
        long sum = 0;
        for (var topic : response.responses()) {
            for (var p : topic.partitions()) {
                sum += p.partitionIndex() + p.errorCode() + p.highWatermark() + everyRecord((MemoryRecords) p.records());
            }
        }
        return sum;
    }

    private static long produce(byte[] message) {
        var request = new ProduceRequestData(new ByteBufferAccessor(ByteBuffer.wrap(message)), (short) 12);
        long sum = 0;
        for (var topic : request.topicData()) {
            for (var p : topic.partitionData()) {
                sum += p.index() + everyRecord((MemoryRecords) p.records());
            }
        }
        return sum;
    }

    private static long everyRecord(MemoryRecords records) {
        return selectedRecords(records, null);
    }

    /** Sums up the records that the member accepts, or all records if the member is null. */
    private static long selectedRecords(MemoryRecords records, Member member) {
        long sum = 0;
        for (var batch : records.batches()) {
            batch.ensureValid(); // checks the CRC
            if (batch.isControlBatch()) {
                continue;
            }
            // As in Kafka's consumer.
            try (var iterator = batch.streamingIterator(BUFFERS)) {
                while (iterator.hasNext()) {
                    var record = iterator.next();
                    if (member != null && !member.accept(record.offset())) {
                        continue;
                    }
                    sum += record.offset() + record.timestamp();
                    sum += ends(record.key()) + ends(record.value()) + record.headers().length;
                }
            }
        }
        return sum;
    }

    /** The sum of the first and the last byte. */
    private static int ends(ByteBuffer bytes) {
        if (bytes == null || !bytes.hasRemaining()) {
            return 0;
        }
        return Byte.toUnsignedInt(bytes.get(bytes.position())) + Byte.toUnsignedInt(bytes.get(bytes.limit() - 1));
    }

    private static int length(String text) {
        return text == null ? 0 : text.length();
    }

    /** Selects and acknowledges acquired records, like benches/workloads/member.rs. */
    private static final class Member {
        private static final byte GAP = 0;
        private static final byte ACCEPT = 1;

        private final List<Acknowledgement> acks = new ArrayList<>();
        private List<ShareFetchResponseData.AcquiredRecords> ranges;
        private int current;

        long consume(byte[] message) {
            var response = new ShareFetchResponseData(new ByteBufferAccessor(ByteBuffer.wrap(message)), (short) 1);
            long sum = 0;
            for (var topic : response.responses()) {
                for (var p : topic.partitions()) {
                    ranges = p.acquiredRecords();
                    current = 0;
                    acks.clear();
                    sum += selectedRecords((MemoryRecords) p.records(), this);
                    accept(Long.MAX_VALUE);
                    for (var ack : acks) {
                        sum += ack.last - ack.first + 1;
                    }
                }
            }
            return sum;
        }

        /** Accepts a record if it is acquired, and marks the acquired offsets before it as gaps. */
        boolean accept(long offset) {
            for (; current < ranges.size(); current++) {
                var range = ranges.get(current);
                if (offset < range.firstOffset()) {
                    break;
                }
                if (range.firstOffset() < offset && range.firstOffset() <= range.lastOffset()) {
                    acknowledge(range.firstOffset(), Math.min(range.lastOffset(), offset - 1), GAP);
                }
                if (offset <= range.lastOffset()) {
                    acknowledge(offset, offset, ACCEPT);
                    range.setFirstOffset(offset + 1);
                    return true;
                }
            }
            return false;
        }

        private void acknowledge(long first, long last, byte kind) {
            var ack = acks.isEmpty() ? null : acks.get(acks.size() - 1);
            if (ack == null || ack.kind != kind || ack.last != first - 1) {
                ack = new Acknowledgement();
                ack.first = first;
                ack.kind = kind;
                acks.add(ack);
            }
            ack.last = last;
        }
    }

    private static final class Acknowledgement {
        long first;
        long last;
        byte kind;
    }
}

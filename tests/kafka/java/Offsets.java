// Reads OffsetFetch responses as Kafka's consumer does, which looks for a group's error in another place in each version.
//
// A line of input has a request and its response, both in hex with their headers. A line of output has each requested group
// with its error and its offsets. It also says if the response equals the broker's own NOT_COORDINATOR.

import java.io.*;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;

public class Offsets {
    public static void main(String[] args) {
        new BufferedReader(new InputStreamReader(System.in)).lines().map(Offsets::read).forEach(System.out::println);
    }

    static String read(String line) {
        var frames = Arrays.stream(line.split(" ")).map(hex -> ByteBuffer.wrap(HexFormat.of().parseHex(hex))).toList();
        var header = RequestHeader.parse(frames.get(0));
        short version = header.apiVersion();
        var request = OffsetFetchRequest.parse(new ByteBufferAccessor(frames.get(0)), version);
        var response = (OffsetFetchResponse) AbstractResponse.parseResponse(frames.get(1), header);
        var words = new StringJoiner(" ");
        for (var requested : request.groups()) {
            var group = response.group(requested.groupId());
            words.add(group.groupId() + ":" + Errors.forCode(group.errorCode()));
            for (var topic : group.topics()) {
                topic.partitions().forEach(partition -> words.add(partition.partitionIndex() + "=" + partition.committedOffset()));
            }
        }
        var failed = request.groups().stream().map(group -> OffsetFetchResponse.groupError(group, Errors.NOT_COORDINATOR, version));
        var refusal = new OffsetFetchResponse.Builder(failed.toList()).build(version);
        if (bytes(refusal, version).equals(bytes(response, version))) words.add("(the broker's refusal)");
        return words.toString();
    }

    static ByteBuffer bytes(OffsetFetchResponse response, short version) {
        return MessageUtil.toByteBufferAccessor(response.data(), version).buffer();
    }
}

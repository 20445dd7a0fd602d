import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** A source connector that writes the numbers from 1 to 100 to the topic "numbers". */
public class Counter extends SourceConnector {
    public String version() { return "1"; }
    public ConfigDef config() { return new ConfigDef(); }
    public Class<? extends Task> taskClass() { return CounterTask.class; }
    public List<Map<String, String>> taskConfigs(int tasks) { return List.of(Map.of()); }
    public void start(Map<String, String> settings) {}
    public void stop() {}

    public static class CounterTask extends SourceTask {
        private boolean isDone;

        public String version() { return "1"; }
        public void start(Map<String, String> settings) {}
        public void stop() {}

        public List<SourceRecord> poll() throws InterruptedException {
            if (isDone) {
                Thread.sleep(1000);
                return null;
            }
            isDone = true;
            return IntStream.rangeClosed(1, 100).mapToObj(CounterTask::record).toList();
        }

        private static SourceRecord record(int number) {
            return new SourceRecord(Map.of(), Map.of("number", number), "numbers", Schema.STRING_SCHEMA, "" + number);
        }
    }
}

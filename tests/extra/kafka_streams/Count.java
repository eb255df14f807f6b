// Counts the values of topic "words" into topic "counts". Arguments: the brokers, and a folder for its state.
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

public class Count {
  public static void main(String[] arguments) {
    Properties settings = new Properties();
    settings.putAll(Map.of(
        "application.id", "count", "bootstrap.servers", arguments[0], "state.dir", arguments[1], "commit.interval.ms", 100,
        "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
        "session.timeout.ms", 6000, "topic.max.compaction.lag.ms", "500"));
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream("words").groupBy((key, word) -> word).count().toStream()
        .mapValues(String::valueOf).to("counts");
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }
}

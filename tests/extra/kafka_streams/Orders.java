// Joins "orders" (order: customer) with "payments" (order: amount) into "paid", and counts each customer's paid orders in
// windows of a second into "totals". Arguments: the brokers, and a folder for its state.
import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.TimeWindows;

public class Orders {
  public static void main(String[] arguments) {
    Properties settings = new Properties();
    settings.putAll(Map.of(
        "application.id", "orders", "bootstrap.servers", arguments[0], "state.dir", arguments[1],
        "processing.guarantee", "exactly_once_v2", "commit.interval.ms", 1000, "session.timeout.ms", 6000,
        "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
        "statestore.cache.max.bytes", 0));  // without a cache, every change of a count is written
    Duration window = Duration.ofSeconds(1), grace = Duration.ofHours(1);
    StreamsBuilder builder = new StreamsBuilder();
    KStream<String, String> paid = builder.<String, String>stream("orders").join(
        builder.<String, String>stream("payments"), (customer, amount) -> customer + " " + amount,
        JoinWindows.ofTimeDifferenceAndGrace(window, grace));
    paid.to("paid");
    paid.groupBy((order, value) -> value.split(" ")[0]).windowedBy(TimeWindows.ofSizeAndGrace(window, grace)).count()
        .toStream().map((key, count) -> KeyValue.pair(key.key() + " " + key.window().start(), count.toString())).to("totals");
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }
}

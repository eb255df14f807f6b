// Java's consumers with group.protocol=consumer, beside a classic one. The argument: bootstrap servers.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

public class AssignedGroups {
  static final String TOPIC = "assigned-java", GROUP = "assigned-java";
  static final int PARTITIONS = 6;
  static final Map<TopicPartition, Reader> owners = new ConcurrentHashMap<>();
  static final List<String> received = Collections.synchronizedList(new ArrayList<>());
  static String servers;

  static void check(boolean holds, String what) {
    if (!holds) throw new AssertionError(what);
  }

  static void await(String what, BooleanSupplier condition) throws Exception {
    long begun = System.currentTimeMillis();
    while (!condition.getAsBoolean()) {
      check(System.currentTimeMillis() - begun < 60_000, "waited in vain for " + what);
      Thread.sleep(20);
    }
    System.out.println(what + ": " + (System.currentTimeMillis() - begun) + " ms");
  }

  static class Reader extends Thread implements ConsumerRebalanceListener {
    final KafkaConsumer<String, String> consumer;
    volatile boolean stopping;
    volatile int revoked;

    Reader(boolean byPattern, Map<String, Object> more) {
      Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", servers, "group.id", GROUP,
          "group.protocol", "consumer", "auto.offset.reset", "earliest"));
      settings.putAll(more);
      consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
      if (byPattern) consumer.subscribe(new SubscriptionPattern("assigned-j.*"), this);
      else consumer.subscribe(List.of(TOPIC), this);
      start();
    }

    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
      for (TopicPartition each : partitions) check(owners.put(each, this) == null, each + " has two owners");
    }

    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
      revoked += partitions.size();
      partitions.forEach(owners::remove);
    }

    public void run() {
      while (!stopping) consumer.poll(Duration.ofMillis(50)).forEach(record -> received.add(record.value()));
      consumer.close();
    }

    void finish() throws Exception {
      stopping = true;
      join();
    }
  }

  static int sent = 0;

  /** The readers get equal shares, and read new records once. */
  static void share(String what, Producer<String, String> producer, Reader... readers) throws Exception {
    await(what, () -> Arrays.stream(readers).allMatch(
        reader -> Collections.frequency(owners.values(), reader) == PARTITIONS / readers.length));
    for (int i = 0; i < 60; ++i) producer.send(new ProducerRecord<>(TOPIC, i % PARTITIONS, null, "" + sent++));
    await("  records", () -> received.size() >= sent);
    check(received.size() == sent && new HashSet<>(received).size() == sent, "records were read twice");
  }

  static ConsumerGroupDescription describe(Admin admin) throws Exception {
    return admin.describeConsumerGroups(List.of(GROUP)).all().get().get(GROUP);
  }

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    servers = arguments[0];
    Map<String, Object> settings = Map.of("bootstrap.servers", servers);
    try (Admin admin = Admin.create(settings);
         Producer<String, String> producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, (short) 3))).all().get();
      Reader classic = new Reader(false, Map.of("group.protocol", "classic", "heartbeat.interval.ms", 500,
          "partition.assignment.strategy", CooperativeStickyAssignor.class.getName()));
      share("a classic member", producer, classic);
      Reader pattern = new Reader(true, Map.of());
      share("a member with a pattern", producer, classic, pattern);
      Reader fixed = new Reader(false, Map.of("group.instance.id", "one"));
      share("a static member", producer, classic, pattern, fixed);
      ConsumerGroupDescription group = describe(admin);
      check(group.type() == GroupType.CONSUMER && group.members().size() == 3, "described as " + group);
      check(admin.listGroups(new ListGroupsOptions().withTypes(Set.of(GroupType.CONSUMER))).all().get().stream()
          .anyMatch(listed -> listed.groupId().equals(GROUP)), "the group is not listed");

      int revoked = classic.revoked + pattern.revoked;
      fixed.finish();
      fixed = new Reader(false, Map.of("group.instance.id", "one"));
      share("its return", producer, classic, pattern, fixed);
      check(classic.revoked + pattern.revoked == revoked, "the static member's return moved partitions");

      fixed.finish();
      admin.removeMembersFromConsumerGroup(GROUP,
          new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove("one")))).all().get();
      share("its removal", producer, classic, pattern);
      pattern.finish();
      share("the classic member alone", producer, classic);
      check(describe(admin).type() == GroupType.CLASSIC, "the group has not converted back");
      classic.finish();
      Reader range = new Reader(false, Map.of("group.remote.assignor", "range"));
      share("the assignor range", producer, range);
      check(describe(admin).partitionAssignor().equals("range"), "another assignor is in use");
      range.finish();
      admin.deleteConsumerGroups(List.of(GROUP)).all().get();
    }
  }
}

import jakarta.jms.*;
import java.util.*;
import org.apache.qpid.jms.JmsConnectionFactory;

/** What the tutorials of JMS show, with Qpid JMS. Arguments: the URI of a sender, and that of a receiver. */
public final class Tour {
  static ConnectionFactory senders, receivers;

  static void expect(Object wanted, Object got) {
    if (!Objects.equals(wanted, got)) throw new AssertionError("wanted " + wanted + ", got " + got);
  }

  static void refused(Class<?> kind, Runnable call) {
    try {
      call.run();
    } catch (JMSRuntimeException refusal) {
      expect(true, kind.isInstance(refusal));
      return;
    }
    throw new AssertionError("no " + kind);
  }

  static List<String> texts(JMSConsumer consumer, int count) {
    var all = new ArrayList<String>();
    while (all.size() < count) all.add(consumer.receiveBody(String.class, 30_000));
    expect(null, consumer.receiveNoWait());
    return all;
  }

  static void kindsOfMessages(JMSContext out, JMSContext in) throws JMSException {
    var queue = out.createQueue("kinds");
    var stream = out.createStreamMessage();
    stream.writeInt(7);
    var producer = out.createProducer().setProperty("size", 3).setJMSCorrelationID("c").setJMSType("t");
    producer.send(queue, "text").send(queue, new byte[3_000_000]).send(queue, Map.<String, Object>of("a", 1L));
    producer.send(queue, new Date(5)).send(queue, stream).send(queue, out.createMessage());
    var consumer = in.createConsumer(queue);
    var text = consumer.receive(30_000);
    expect(List.of("text", 3, "c", "t", false, queue),
        List.of(text.getBody(String.class), text.getObjectProperty("size"), text.getJMSCorrelationID(),
            text.getJMSType(), text.getJMSRedelivered(), text.getJMSDestination()));
    expect(3_000_000, consumer.receiveBody(byte[].class, 30_000).length);
    expect(Map.of("a", 1L), consumer.receiveBody(Map.class, 30_000));
    expect(new Date(5), consumer.receiveBody(Date.class, 30_000));
    expect(7, ((StreamMessage) consumer.receive(30_000)).readInt());
    expect(null, consumer.receive(30_000).getBody(Object.class));
  }

  static void selectorsPrioritiesAndTimes(JMSContext out, JMSContext in) throws JMSException {
    var queue = out.createQueue("chosen");
    out.createProducer().setTimeToLive(1).send(queue, "expired");
    out.createProducer().setProperty("land", "de").send(queue, "de").setProperty("land", "fr").send(queue, "fr");
    out.createProducer().setPriority(9).send(queue, "urgent");
    expect(1, Collections.list((Enumeration<?>) in.createBrowser(queue, "land LIKE 'f%'").getEnumeration()).size());
    try (var french = in.createConsumer(queue, "land IN ('fr', 'be') AND JMSPriority = 4")) {
      expect(List.of("fr"), texts(french, 1));
    }
    out.createProducer().setDeliveryDelay(1500).send(queue, "later");
    var consumer = in.createConsumer(queue);
    expect(List.of("urgent", "de"), texts(consumer, 2));
    expect(List.of("later"), texts(consumer, 1));
  }

  static void transactions(JMSContext out) throws JMSException {
    var input = out.createQueue("input");
    var output = out.createConsumer(out.createQueue("output"));
    out.createProducer().send(input, "a").send(input, "b");
    try (var worker = receivers.createContext(JMSContext.SESSION_TRANSACTED)) {
      var consumer = worker.createConsumer(input);
      for (int count = 1; count <= 2; ++count) {
        var message = consumer.receive(30_000);
        expect(List.of("a", count),
            List.of(message.getBody(String.class), message.getIntProperty("JMSXDeliveryCount")));
        worker.createProducer().send(worker.createQueue("output"), "A" + count);
        expect(null, output.receiveNoWait());
        if (count == 1) worker.rollback();
      }
      worker.commit();
    }
    expect(List.of("A2"), texts(output, 1));
    expect(List.of("b"), texts(out.createConsumer(input), 1));
  }

  static JMSContext named(String client) {
    var context = receivers.createContext();
    context.setClientID(client);
    return context;
  }

  static void subscriptions(JMSContext out, JMSContext in) {
    var topic = out.createTopic("news.sport");
    try (var ada = named("ada")) {
      ada.createDurableConsumer(topic, "kept", "goals > 0", false);
    }
    var passing = in.createConsumer(in.createTopic("news.*"));
    var own = out.createConsumer(topic, null, true);
    in.createSharedDurableConsumer(topic, "team").close();
    out.createProducer().setProperty("goals", 0).send(topic, "draw").setProperty("goals", 1).send(topic, "win");
    expect(List.of("draw", "win"), texts(passing, 2));
    expect(List.of(), texts(own, 0));
    try (var member = senders.createContext(); var shared = member.createSharedDurableConsumer(topic, "team")) {
      expect(List.of("draw", "win"), texts(shared, 2));
      refused(JMSRuntimeException.class, () -> in.unsubscribe("team"));
    }
    in.unsubscribe("team");
    try (var ada = named("ada")) {
      try (var kept = ada.createDurableConsumer(topic, "kept", "goals > 0", false)) {
        expect(List.of("win"), texts(kept, 1));
      }
      ada.unsubscribe("kept");
      refused(InvalidDestinationRuntimeException.class, () -> ada.unsubscribe("kept"));
    }
  }

  static void replies(JMSContext out, JMSContext in) throws JMSException {
    var service = out.createQueue("service");
    var questions = in.createConsumer(service);
    for (Destination answers : List.of(out.createTemporaryQueue(), out.createTemporaryTopic())) {
      try (var consumer = out.createConsumer(answers)) {
        out.createProducer().setJMSReplyTo(answers).send(service, "question");
        in.createProducer().send(questions.receive(30_000).getJMSReplyTo(), "answer");
        expect(List.of("answer"), texts(consumer, 1));
      }
      if (answers instanceof TemporaryQueue queue) {
        queue.delete();
        refused(InvalidDestinationRuntimeException.class,
            () -> in.createProducer().send(in.createQueue(queue.toString()), "late"));
      }
    }
  }

  public static void main(String[] uris) throws JMSException {
    senders = new JmsConnectionFactory(uris[0]);
    receivers = new JmsConnectionFactory(uris[1]);
    try (var out = senders.createContext(); var in = receivers.createContext()) {
      kindsOfMessages(out, in);
      selectorsPrioritiesAndTimes(out, in);
      transactions(out);
      subscriptions(out, in);
      replies(out, in);
    }
    System.out.println("done");
  }
}

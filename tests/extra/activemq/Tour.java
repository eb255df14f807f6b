import jakarta.jms.*;
import jakarta.jms.Queue;
import java.util.*;
import java.util.concurrent.*;
import javax.transaction.xa.XAResource;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.ActiveMQSession;
import org.apache.activemq.ActiveMQXAConnectionFactory;

/**
 * What JMS and ActiveMQ promise, with ActiveMQ's client. Arguments: the URI of a sender and that of a receiver. With a
 * third one it leaves out what ActiveMQ itself does differently.
 */
public final class Tour {
  static String senders, receivers;
  static Session out;

  static void expect(Object wanted, Object got) {
    if (!Objects.equals(wanted, got)) throw new AssertionError("wanted " + wanted + ", got " + got);
  }

  interface Call {
    void run() throws Exception;
  }

  static void refused(String words, Call call) {
    try {
      call.run();
    } catch (Exception refusal) {
      if (!refusal.toString().contains(words)) throw new AssertionError(refusal);
      return;
    }
    throw new AssertionError("not refused: " + words);
  }

  static Connection connect(String uri, String options) throws JMSException {
    var connection = new ActiveMQConnectionFactory(uri + "?" + options).createConnection();
    connection.start();
    return connection;
  }

  static Session plain(Connection connection) throws JMSException {
    return connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
  }

  static void send(Destination to, String... texts) throws JMSException {
    try (var producer = out.createProducer(to)) {
      for (var text : texts) producer.send(out.createTextMessage(text));
    }
  }

  static TextMessage next(MessageConsumer consumer, String wanted) throws JMSException {
    var message = (TextMessage) consumer.receive(20_000);
    expect(wanted, message == null ? "nothing" : message.getText());
    return message;
  }

  static void only(MessageConsumer consumer, String... wanted) throws JMSException {
    for (var text : wanted) next(consumer, text);
    expect(null, consumer.receive(200));
  }

  static List<String> browse(Queue queue) throws JMSException {
    var texts = new ArrayList<String>();
    try (var browser = out.createBrowser(queue)) {
      for (var all = browser.getEnumeration(); all.hasMoreElements(); ) texts.add(((TextMessage) all.nextElement()).getText());
    }
    return texts;
  }

  static void kindsOfMessages(String options) throws JMSException {
    var text = "gr\u00fc\u00df \0 \ud83d\ude00 ".repeat(2000);
    try (var sending = connect(senders, options); var receiving = connect(receivers, "")) {
      var session = plain(sending);
      var queue = session.createQueue("kinds");
      var producer = session.createProducer(queue);
      var first = session.createTextMessage(text);
      Map<String, Object> properties = Map.of("t", true, "b", (byte) -1, "s", (short) -2, "i", -3, "l", -4L, "f", 1.5f, "d", 2.5,
          "text", "gr\u00fc\u00df", "nested", Map.of("list", List.of(1, 2)));
      for (var each : properties.entrySet()) first.setObjectProperty(each.getKey(), each.getValue());
      first.setJMSCorrelationID("c".repeat(300));
      first.setJMSType("\ud83d\ude00");
      first.setJMSReplyTo(session.createTopic("answers"));
      first.setStringProperty("JMSXGroupID", "g");
      first.setIntProperty("JMSXGroupSeq", 7);
      producer.send(first, DeliveryMode.PERSISTENT, 4, 600_000);
      var bytes = session.createBytesMessage();
      bytes.writeUTF(text);
      var map = session.createMapMessage();
      map.setChar("c", 'x');
      var stream = session.createStreamMessage();
      stream.writeLong(5);
      for (var each : List.of(bytes, map, stream, session.createObjectMessage(text), session.createMessage(),
          session.createTextMessage(), session.createTextMessage(""), session.createBytesMessage())) producer.send(each);

      var consumer = plain(receiving).createConsumer(queue);
      var got = next(consumer, text);
      for (var each : properties.entrySet()) expect(each.getValue(), got.getObjectProperty(each.getKey()));
      for (var name : List.of("JMSMessageID", "JMSCorrelationID", "JMSType", "JMSReplyTo", "JMSTimestamp", "JMSExpiration",
          "JMSPriority", "JMSDeliveryMode", "JMSXGroupID", "JMSXGroupSeq", "JMSRedelivered"))
        expect(first.getObjectProperty(name), got.getObjectProperty(name));
      expect(queue, got.getJMSDestination());
      expect(text, ((BytesMessage) consumer.receive()).readUTF());
      expect('x', ((MapMessage) consumer.receive()).getChar("c"));
      expect(5L, ((StreamMessage) consumer.receive()).readLong());
      expect(text, ((ObjectMessage) consumer.receive()).getObject());
      expect("ActiveMQMessage", consumer.receive().getClass().getSimpleName());
      next(consumer, null);
      next(consumer, "");
      expect(0L, ((BytesMessage) consumer.receive()).getBodyLength());
    }
  }

  static void acknowledgements() throws JMSException {
    var queue = out.createQueue("acknowledged");
    send(queue, "a", "b", "c", "d", "e", "f", "g");
    try (var connection = connect(receivers, "jms.prefetchPolicy.all=2")) {
      try (var session = connection.createSession(false, Session.CLIENT_ACKNOWLEDGE)) {
        var consumer = session.createConsumer(queue);
        next(consumer, "a");
        next(consumer, "b");
        next(consumer, "c").acknowledge();
        next(consumer, "d");
        session.recover();
        expect(true, next(consumer, "d").getJMSRedelivered());
      }
      try (var session = connection.createSession(false, ActiveMQSession.INDIVIDUAL_ACKNOWLEDGE)) {
        var consumer = session.createConsumer(queue);
        expect(true, next(consumer, "d").getJMSRedelivered());
        var second = next(consumer, "e");
        expect(false, second.getJMSRedelivered());
        second.acknowledge();
      }
      try (var session = connection.createSession(false, Session.DUPS_OK_ACKNOWLEDGE)) {
        only(session.createConsumer(queue), "d", "f", "g");
      }
    }
    expect(List.of(), browse(queue));
  }

  static void manyMessages() throws JMSException {
    var queue = out.createQueue("many");
    try (var sending = connect(senders, "jms.useAsyncSend=true&jms.producerWindowSize=100000")) {
      var session = plain(sending);
      var producer = session.createProducer(queue);
      for (int i = 0; i < 3000; ++i) producer.send(session.createTextMessage("" + i));
    }
    expect(3000, browse(queue).size());
    try (var connection = connect(receivers, "jms.optimizeAcknowledge=true&jms.prefetchPolicy.all=100")) {
      try (var session = connection.createSession(true, Session.SESSION_TRANSACTED)) {
        var consumer = session.createConsumer(queue);
        for (int i = 0; i < 1000; ++i) next(consumer, "" + i);
        session.commit();
      }
      var consumer = plain(connection).createConsumer(queue);
      for (int i = 1000; i < 3000; ++i) expect(false, next(consumer, "" + i).getJMSRedelivered());
    }
    expect(List.of(), browse(queue));
  }

  static void pulls() throws JMSException {
    var queue = out.createQueue("pulled");
    try (var connection = connect(receivers, "jms.prefetchPolicy.all=0")) {
      var idle = plain(connection).createConsumer(queue);
      var busy = plain(connection).createConsumer(queue);
      expect(null, idle.receiveNoWait());
      expect(null, idle.receive(100));
      send(queue, "a", "b", "c");
      expect("a", ((TextMessage) busy.receiveNoWait()).getText());
      expect("b", ((TextMessage) busy.receive()).getText());
      only(busy, "c");
    }
  }

  static void transactionsAndPoison() throws JMSException {
    Queue input = out.createQueue("input"), output = out.createQueue("output");
    send(input, "poison", "good");
    try (var connection = connect(receivers, "jms.redeliveryPolicy.maximumRedeliveries=2&jms.redeliveryPolicy.initialRedeliveryDelay=0"
        + "&jms.redeliveryPolicy.redeliveryDelay=0")) {
      var session = connection.createSession(true, Session.SESSION_TRANSACTED);
      var producer = session.createProducer(output);
      var consumer = session.createConsumer(input);
      for (int delivery = 1; delivery <= 3; ++delivery) {
        expect(delivery, next(consumer, "poison").getIntProperty("JMSXDeliveryCount"));
        producer.send(session.createTextMessage("never"));
        session.rollback();
        if (delivery > 1) continue;
        consumer.close();
        consumer = session.createConsumer(input);
      }
      producer.send(next(consumer, "good"));
      session.commit();
      only(plain(connection).createConsumer(output), "good");
      var dead = next(plain(connection).createConsumer(out.createQueue("ActiveMQ.DLQ")), "poison");
      expect(true, dead.getStringProperty("dlqDeliveryFailureCause").contains("exceeds redelivery policy limit"));
      expect(input, ((org.apache.activemq.command.Message) dead).getOriginalDestination());
    }
    expect(List.of(), browse(input));
  }

  static void selectorsAndTimes() throws JMSException {
    var queue = out.createQueue("chosen");
    try (var connection = connect(receivers, ""); var producer = out.createProducer(queue)) {
      var late = out.createTextMessage("late");
      late.setLongProperty("AMQ_SCHEDULED_DELAY", 1500);
      producer.send(late);
      producer.send(out.createTextMessage("expired"), DeliveryMode.NON_PERSISTENT, 4, 1);
      var red = out.createTextMessage("red");
      red.setStringProperty("colour", "red");
      send(queue, "plain");
      producer.send(red);
      only(plain(connection).createConsumer(queue, "colour = 'red'"), "red");
      only(plain(connection).createConsumer(queue), "plain", "late");
      expect(true, System.currentTimeMillis() - late.getJMSTimestamp() >= 1500);
    }
  }

  static void exclusiveConsumers() throws JMSException {
    var queue = out.createQueue("exclusive?consumer.exclusive=true");
    try (var active = out.createConsumer(queue); var standby = out.createConsumer(queue)) {
      send(queue, "a", "b");
      only(active, "a", "b");
      active.close();
      send(queue, "c");
      only(standby, "c");
    }
  }

  static void topics() throws JMSException {
    var topic = out.createTopic("news.eu.sport");
    for (int visit = 0; visit < 2; ++visit) {
      try (var connection = connect(receivers, "jms.clientID=ada")) {
        var session = plain(connection);
        var durable = session.createDurableSubscriber(topic, "all");
        if (visit == 0) continue;
        only(durable, "missed");
        var star = session.createConsumer(session.createTopic("news.*.sport"));
        var rest = session.createConsumer(session.createTopic("news.>"));
        var both = session.createConsumer(session.createTopic("news.us,weather"));
        var foreign = session.createConsumer(topic, null, true);
        session.createProducer(topic).send(session.createTextMessage("own"));
        send(topic, "foreign");
        send(out.createTopic("news.us"), "us");
        send(out.createTopic("weather"), "rain");
        only(star, "own", "foreign");
        expect(topic, next(rest, "own").getJMSDestination());
        only(rest, "foreign", "us");
        only(both, "us", "rain");
        only(foreign, "foreign");
        refused("JMSException", () -> session.unsubscribe("all"));
        durable.close();
        session.unsubscribe("all");
        refused("InvalidDestinationException", () -> session.unsubscribe("all"));
      } finally {
        if (visit == 0) send(topic, "missed");
      }
    }
  }

  static void virtualTopicsAndComposites() throws JMSException {
    try (var connection = connect(receivers, "")) {
      var session = plain(connection);
      session.createConsumer(session.createQueue("Consumer.A.VirtualTopic.Orders")).close();
      var second = session.createConsumer(session.createQueue("Consumer.B.VirtualTopic.Orders"));
      send(out.createTopic("VirtualTopic.Orders"), "order");
      only(second, "order");
      only(session.createConsumer(session.createQueue("Consumer.A.VirtualTopic.Orders")), "order");
      send(out.createQueue("left,right"), "copy");
      for (var name : List.of("left", "right")) only(session.createConsumer(session.createQueue(name)), "copy");
    }
  }

  static void replies() throws Exception {
    var service = out.createQueue("service");
    try (var server = connect(receivers, ""); var client = connect(senders, "")) {
      var serving = plain(server);
      serving.createConsumer(service).setMessageListener(request -> {
        try {
          serving.createProducer(request.getJMSReplyTo()).send(serving.createTextMessage("pong"));
        } catch (JMSException failure) {
          failure.printStackTrace();
        }
      });
      var session = plain(client);
      var temporary = session.createTemporaryQueue();
      for (Destination replyTo : List.of(temporary, session.createTemporaryTopic())) {
        try (var consumer = session.createConsumer(replyTo)) {
          var request = session.createMessage();
          request.setJMSReplyTo(replyTo);
          session.createProducer(service).send(request);
          next(consumer, "pong");
        }
      }
      temporary.delete();
    }
  }

  static void keepAlive() throws Exception {
    try (var connection = connect(receivers, "wireFormat.maxInactivityDuration=1000&wireFormat.maxInactivityDurationInitalDelay=100")) {
      var failure = new CompletableFuture<JMSException>();
      connection.setExceptionListener(failure::complete);
      refused("TimeoutException", () -> failure.get(3, TimeUnit.SECONDS));
    }
  }

  static void whatDiffersFromActiveMq() throws Exception {
    var queue = out.createQueue("ranked");
    var producer = out.createProducer(queue);
    producer.send(out.createTextMessage("low"), DeliveryMode.PERSISTENT, 1, 0);
    producer.send(out.createTextMessage("high"), DeliveryMode.PERSISTENT, 9, 0);
    refused("at most 129 MiB", () -> producer.send(out.createTextMessage("x".repeat(130 << 20))));
    var repeated = out.createMessage();
    repeated.setIntProperty("AMQ_SCHEDULED_REPEAT", 2);
    refused("AMQ_SCHEDULED_REPEAT", () -> producer.send(repeated));
    refused("several queues", () -> out.createConsumer(out.createQueue("ranked.>")));
    refused("only queues or only topics", () -> send(out.createQueue("ranked,topic://news"), "x"));
    refused("advisory", () -> out.createConsumer(out.createTopic("ActiveMQ.Advisory.Queue")));
    refused("x-single-active-consumer", () -> out.createConsumer(out.createQueue("ranked?consumer.exclusive=true")));
    try (var connection = connect(senders, "")) {
      var session = connection.createSession(true, Session.SESSION_TRANSACTED);
      session.createProducer(queue).send(session.createTextMessage("never"));
      session.createProducer(queue).send(repeated);
      refused("TransactionRolledBackException", session::commit);
      only(plain(connection).createConsumer(queue), "high", "low");
    }
    try (var connection = new ActiveMQXAConnectionFactory(senders).createXAConnection()) {
      refused("XA transaction is not supported", () -> connection.createXASession().getXAResource().recover(XAResource.TMSTARTRSCAN));
    }
  }

  public static void main(String[] arguments) throws Exception {
    senders = arguments[0];
    receivers = arguments[1];
    try (var connection = connect(senders, "")) {
      out = plain(connection);
      kindsOfMessages("");
      kindsOfMessages("jms.useCompression=true");
      acknowledgements();
      manyMessages();
      pulls();
      transactionsAndPoison();
      selectorsAndTimes();
      exclusiveConsumers();
      topics();
      virtualTopicsAndComposites();
      replies();
      keepAlive();
      if (arguments.length == 2) whatDiffersFromActiveMq();
    }
    System.out.println("done");
  }
}

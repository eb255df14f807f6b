import jakarta.jms.*;
import org.apache.activemq.ActiveMQConnectionFactory;

/** Prints "open" with work in progress, and finishes it after a line of input. Argument: a failover URI. */
public final class Replay {
  static Message next(MessageConsumer consumer, boolean isRedelivered) throws JMSException {
    var message = consumer.receive(30_000);
    if (message == null || message.getJMSRedelivered() != isRedelivered) throw new AssertionError(message);
    return message;
  }

  public static void main(String[] arguments) throws Exception {
    try (var connection = new ActiveMQConnectionFactory(arguments[0]).createConnection()) {
      connection.setExceptionListener(System.out::println);
      connection.start();
      var plain = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
      var producer = plain.createProducer(null);
      producer.send(plain.createQueue("held,input"), plain.createMessage());
      var temporary = plain.createTemporaryQueue();
      var replies = plain.createConsumer(temporary);
      var news = plain.createConsumer(plain.createTopic("news"));

      var sending = connection.createSession(true, Session.SESSION_TRANSACTED);
      sending.createProducer(plain.createQueue("sent")).send(plain.createMessage());
      var passing = connection.createSession(true, Session.SESSION_TRANSACTED);
      var input = passing.createConsumer(plain.createQueue("input"));
      var output = passing.createProducer(plain.createQueue("passed"));
      next(input, false);
      output.send(plain.createMessage());
      var holder = connection.createSession(false, Session.CLIENT_ACKNOWLEDGE).createConsumer(plain.createQueue("held"));
      var held = next(holder, false);
      var puller = connection.createSession(false, Session.AUTO_ACKNOWLEDGE)
          .createConsumer(plain.createQueue("pulled?consumer.prefetchSize=0"));
      System.out.println("open");
      System.in.read();

      // This waits for the new connection. A commit that is sent to the old one would be in doubt.
      producer.send(temporary, plain.createMessage());
      next(replies, false);
      sending.commit();
      try {
        passing.commit();
      } catch (TransactionRolledBackException expected) {
        next(input, true);
        output.send(plain.createMessage());
        passing.commit();
      }
      held.acknowledge();  // too late
      next(holder, true).acknowledge();
      producer.send(plain.createTopic("news"), plain.createMessage());
      next(news, false);
      producer.send(plain.createQueue("pulled"), plain.createMessage());
      next(puller, false);
    }
    System.out.println("done");
  }
}

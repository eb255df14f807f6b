import jakarta.jms.*;
import org.apache.activemq.ActiveMQConnectionFactory;

/** Sends a message to the queue "first", and prints the one that comes back in "last". Arguments: URI, user, password. */
public final class Relay {
  public static void main(String[] arguments) throws Exception {
    try (var connection = new ActiveMQConnectionFactory(arguments[1], arguments[2], arguments[0]).createConnection()) {
      connection.start();
      var session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
      var sent = session.createTextMessage("hello \ud83d\ude00");
      sent.setJMSCorrelationID("c1");
      sent.setJMSType("greeting");
      sent.setJMSReplyTo(session.createTopic("answers"));
      sent.setIntProperty("count", 3);
      sent.setStringProperty("mood", "\ud83d\ude00");
      session.createProducer(session.createQueue("first")).send(sent, DeliveryMode.PERSISTENT, 7, 0);
      var got = (TextMessage) session.createConsumer(session.createQueue("last")).receive(60_000);
      System.out.println(got.getText().equals(sent.getText()) + " " + got.getStringProperty("mood").equals("\ud83d\ude00"));
      for (var name : new String[] {"JMSCorrelationID", "JMSType", "JMSReplyTo", "JMSPriority", "JMSDeliveryMode", "count"})
        System.out.println(got.getStringProperty(name));
    }
  }
}

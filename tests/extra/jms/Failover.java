import jakarta.jms.*;
import java.util.TreeSet;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;

/**
 * Spring AMQP publishes numbers to a topic, and a durable subscriber of Qpid JMS commits each. It prints "half" on the
 * way. Argument: HOST:PORT of each node, with commas.
 */
public final class Failover {
  static final int COUNT = 2000;

  static void publish(String nodes) {
    var factory = new CachingConnectionFactory();
    factory.setAddresses(nodes);
    factory.setAddressShuffleMode(CachingConnectionFactory.AddressShuffleMode.NONE);
    var template = new RabbitTemplate(factory);
    template.setChannelTransacted(true);
    for (int number = 0; number < COUNT; ) {
      try {
        template.convertAndSend("amq.topic", "numbers", Integer.toString(number));
        ++number;
      } catch (org.springframework.amqp.AmqpException lost) {
        System.err.println(lost);
      }
    }
    factory.destroy();
  }

  public static void main(String[] arguments) throws Exception {
    var uri = "failover:(amqp://" + arguments[0].replace(",", ",amqp://") + ")?jms.clientID=counter";
    var seen = new TreeSet<String>();
    try (var context = new JmsConnectionFactory(uri).createContext(JMSContext.SESSION_TRANSACTED)) {
      var subscriber = context.createDurableConsumer(context.createTopic("numbers"), "all");
      var publisher = new Thread(() -> publish(arguments[0]));
      publisher.start();
      while (seen.size() < COUNT) {
        var message = subscriber.receive(60_000);
        var number = message.getBody(String.class);
        if (seen.add(number) && seen.size() == COUNT / 2) System.out.println("half");
        try {
          context.commit();
        } catch (TransactionRolledBackRuntimeException lost) {
          System.err.println(lost);
        }
      }
      publisher.join();
    }
    System.out.println(seen.size() + " seen");
  }
}

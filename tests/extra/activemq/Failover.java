import jakarta.jms.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.springframework.jms.connection.CachingConnectionFactory;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.jms.listener.DefaultMessageListenerContainer;
import org.springframework.jms.listener.SessionAwareMessageListener;

/**
 * A JmsTemplate sends numbers to a queue. Listeners pass them on to a topic in transactions, and a durable subscriber
 * collects them. It prints "half" when the first node should be killed. Argument: a failover URI.
 */
public final class Failover {
  static final int COUNT = 1000;

  static DefaultMessageListenerContainer container(String uri, String destination, SessionAwareMessageListener<Message> listener) {
    var container = new DefaultMessageListenerContainer();
    container.setConnectionFactory(new ActiveMQConnectionFactory(uri));
    container.setDestinationName(destination);
    container.setMessageListener(listener);
    return container;
  }

  public static void main(String[] arguments) throws Exception {
    Set<String> seen = ConcurrentHashMap.newKeySet();
    var missing = new CountDownLatch(COUNT);
    var collector = container(arguments[0], "results", (message, session) -> {
      if (seen.add(((TextMessage) message).getText())) missing.countDown();
    });
    collector.setSubscriptionDurable(true);
    collector.setClientId("collector");
    collector.setSubscriptionName("all");
    collector.afterPropertiesSet();
    collector.start();
    while (!collector.isRegisteredWithDestination()) Thread.sleep(10);

    var workers = container(arguments[0], "numbers", (message, session) -> {
      try (var producer = session.createProducer(session.createTopic("results"))) {
        producer.send(message);
      }
    });
    workers.setSessionTransacted(true);
    workers.setConcurrentConsumers(3);
    workers.afterPropertiesSet();
    workers.start();

    var factory = new CachingConnectionFactory(new ActiveMQConnectionFactory(arguments[0]));
    var template = new JmsTemplate(factory);
    for (int i = 0; i < COUNT; ++i) {
      template.convertAndSend("numbers", "" + i);
      template.convertAndSend("copies", "" + i);
      if (i == COUNT / 2) System.out.println("half");
    }
    missing.await(90, TimeUnit.SECONDS);
    System.out.println(seen.size() + " seen");
    System.in.read();  // the listeners run until the test has seen their queues empty
    workers.shutdown();
    collector.shutdown();
    factory.destroy();
  }
}

// Spring Session with an index, Lettuce and Redisson, each through Sentinel. The arguments are the Sentinels' addresses.
// It prints "working", and goes on when it reads a line, by which time the primary is dead.
import io.lettuce.core.RedisClient;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.BatchOptions;
import org.redisson.api.RBatch;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.event.EventListener;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.session.FindByIndexNameSessionRepository;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;
import org.springframework.session.data.redis.config.annotation.web.http.EnableRedisIndexedHttpSession;
import org.springframework.session.events.SessionExpiredEvent;

public class Clients {
  static List<String> sentinels;
  static final BlockingQueue<String> expired = new LinkedBlockingQueue<>();

  @Configuration
  @EnableRedisIndexedHttpSession
  public static class Sessions {
    @Bean
    public LettuceConnectionFactory connections() {
      return new LettuceConnectionFactory(new RedisSentinelConfiguration("mymaster", Set.copyOf(sentinels)));
    }

    @EventListener
    public void note(SessionExpiredEvent event) {
      expired.add(event.getSessionId());
    }
  }

  static void expect(Object found, Object wanted) {
    if (!wanted.equals(found)) throw new AssertionError(found + " instead of " + wanted);
  }

  static String logIn(RedisIndexedSessionRepository sessions, String user, int seconds) {
    var session = sessions.createSession();
    session.setAttribute(FindByIndexNameSessionRepository.PRINCIPAL_NAME_INDEX_NAME, user);
    session.setMaxInactiveInterval(Duration.ofSeconds(seconds));
    sessions.save(session);
    return session.getId();
  }

  static void runBatches(RedissonClient redisson, String round) {
    for (BatchOptions.ExecutionMode mode : BatchOptions.ExecutionMode.values()) {
      if (mode == BatchOptions.ExecutionMode.REDIS_READ_ATOMIC) continue;
      for (boolean skipsResult : List.of(false, true)) {
        BatchOptions options = BatchOptions.defaults().executionMode(mode);
        RBatch batch = redisson.createBatch(skipsResult ? options.skipResult() : options);
        String name = round + mode + skipsResult;
        for (int i = 0; i < 200; i++) batch.getMap(name).fastPutAsync(i, "x".repeat(skipsResult ? 10 : 100_000));
        batch.execute();
        expect(redisson.getMap(name).size(), 200);
      }
    }
  }

  public static void main(String[] arguments) {
    try {
      run(arguments);
      System.exit(0);
    } catch (Throwable error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  static void run(String[] arguments) throws Exception {
    sentinels = List.of(arguments);
    var sessions = new AnnotationConfigApplicationContext(Sessions.class).getBean(RedisIndexedSessionRepository.class);
    var lettuce = RedisClient.create("redis-sentinel://" + String.join(",", sentinels) + "#mymaster").connect().sync();
    Config config = new Config();
    var servers = config.useSentinelServers().setMasterName("mymaster");
    for (String each : sentinels) servers.addSentinelAddress("redis://" + each);
    RedissonClient redisson = Redisson.create(config);

    String first = logIn(sessions, "ada", 600);
    expect(lettuce.incr("visits"), 1L);
    runBatches(redisson, "before");
    System.out.println("working");
    System.in.read();

    expect(lettuce.incr("visits"), 2L);
    // Redisson repeats this until it has found the new primary, but no transaction that it has begun at the old one.
    redisson.getBucket("found").set("yes");
    runBatches(redisson, "after");
    String second = logIn(sessions, "ada", 600), brief = logIn(sessions, "ada", 2);
    expect(expired.poll(30, TimeUnit.SECONDS), brief);
    expect(sessions.findByPrincipalName("ada").keySet(), Set.of(first, second));
    System.out.println("done");
  }
}

// Three clients of Curator take turns at an InterProcessMutex and at a LeaderLatch, and a CuratorCache follows their
// counter. After each hundred turns the program prints "ready" and reads a line; the turns go on meanwhile. It ends at
// the end of its input. Argument: the connection string.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

public class Contest {
    static final AtomicInteger holders = new AtomicInteger(), turns = new AtomicInteger();
    static final AtomicInteger leaders = new AtomicInteger(), terms = new AtomicInteger();
    static volatile boolean stopping;

    static void check(boolean holds, String what) {
        if (holds) return;
        System.out.println("wrong: " + what);
        Runtime.getRuntime().halt(1);
    }

    static Void useMutex(CuratorFramework client) throws Exception {
        var mutex = new InterProcessMutex(client, "/mutex");
        while (!stopping) {
            mutex.acquire();
            check(holders.incrementAndGet() == 1, "the mutex has two holders");
            int count = Integer.parseInt(new String(client.getData().forPath("/count")));
            check(count == turns.get(), "an increment is lost");
            client.setData().forPath("/count", Integer.toString(count + 1).getBytes());
            turns.incrementAndGet();
            holders.decrementAndGet();
            mutex.release();
        }
        return null;
    }

    static Void useLatch(CuratorFramework client) throws Exception {
        while (!stopping) {
            try (var latch = new LeaderLatch(client, "/latch")) {
                latch.start();
                if (!latch.await(1, TimeUnit.SECONDS)) continue;
                check(leaders.incrementAndGet() == 1, "the latch has two leaders");
                client.checkExists().forPath("/latch");
                terms.incrementAndGet();
                leaders.decrementAndGet();
            }
        }
        return null;
    }

    static void await(Callable<Boolean> condition, String what) throws Exception {
        for (long end = System.nanoTime() + 60_000_000_000L; !condition.call(); Thread.sleep(10))
            check(System.nanoTime() < end, "waited a minute for " + what);
    }

    static long session(CuratorFramework client) throws Exception {
        return client.getZookeeperClient().getZooKeeper().getSessionId();
    }

    public static void main(String[] arguments) throws Exception {
        List<CuratorFramework> clients = new ArrayList<>();
        List<Long> sessions = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            var client = CuratorFrameworkFactory.newClient(arguments[0], 15_000, 15_000, new RetryForever(100));
            client.start();
            client.blockUntilConnected();
            clients.add(client);
            sessions.add(session(client));
        }
        clients.get(0).create().forPath("/count", "0".getBytes());
        var cache = CuratorCache.build(clients.get(1), "/count");
        cache.start();
        var pool = Executors.newCachedThreadPool();
        List<Future<Void>> contenders = new ArrayList<>();
        for (var client : clients) {
            contenders.add(pool.submit(() -> useMutex(client)));
            contenders.add(pool.submit(() -> useLatch(client)));
        }
        var input = new BufferedReader(new InputStreamReader(System.in));
        do {
            int turnsBefore = turns.get(), termsBefore = terms.get();
            await(() -> turns.get() >= turnsBefore + 100 && terms.get() >= termsBefore + 100, "further turns");
            System.out.println("ready");
        } while (input.readLine() != null);
        stopping = true;
        for (var contender : contenders) contender.get();
        await(() -> new String(cache.get("/count").get().getData()).equals(turns.toString()), "the cache");
        await(() -> clients.get(2).checkExists().forPath("/mutex") == null, "the deletion of the container");
        for (int i = 0; i < 3; i++) check(session(clients.get(i)) == sessions.get(i), "a session has expired");
        System.out.println("done");
        System.exit(0);
    }
}

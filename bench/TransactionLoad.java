// Transactions on a log that speaks Kafka's protocol, for bench/log. Prints one line of JSON.
//   java TransactionLoad.java HOST:PORT TOPIC SECONDS PRODUCERS RECORDS
// Each producer commits one transaction after the other: AddPartitionsToTxn, Produce of one batch of so many records of
// 100 bytes, EndTxn. It writes the requests itself, because Kafka's producer would be the limit: that encodes each record
// anew, and waits 20 ms when the previous transaction has not ended yet.
import java.io.*;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.concurrent.*;
import java.util.zip.CRC32C;

public class TransactionLoad {
  record Api(int key, int version) {}

  static final Api PRODUCE = new Api(0, 7), METADATA = new Api(3, 1), FIND_COORDINATOR = new Api(10, 1),
      INIT_PRODUCER_ID = new Api(22, 1), ADD_PARTITIONS = new Api(24, 1), END_TRANSACTION = new Api(26, 1);
  static final int CONCURRENT_TRANSACTIONS = 51;
  // Errors of a leader or coordinator that has moved or is not ready.
  static final Set<Integer> RETRIABLE = Set.of(3, 5, 6, 14, 15, 16, 19);
  static final int VALUE_BYTES = 100, TIMEOUT_MS = 30_000;
  static final long SECOND = 1_000_000_000, WARM_UP = SECOND;
  // Positions in a batch.
  static final int CHECKSUM = 17, ATTRIBUTES = 21, PRODUCER_ID = 43, EPOCH = 51, SEQUENCE = 53;

  static String string(ByteBuffer from) {
    byte[] bytes = new byte[Math.max(0, from.getShort())];
    from.get(bytes);
    return new String(bytes);
  }

  static ByteBuffer skip(ByteBuffer from, int bytes) { return from.position(from.position() + bytes); }

  static class Connection {
    final Socket socket;
    final DataInputStream in;
    final ByteBuffer request = ByteBuffer.allocate(1 << 20);

    Connection(String host, int port) throws IOException {
      socket = new Socket(host, port);
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(TIMEOUT_MS);
      in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
    }

    /** Each field is written as the protocol's type of the same width. Returns the response's body. */
    ByteBuffer ask(Api api, Object... fields) throws IOException {
      request.clear().putInt(0).putShort((short) api.key).putShort((short) api.version).putInt(0).putShort((short) 0);
      for (Object field : fields) {
        if (field instanceof Boolean flag) request.put((byte) (flag ? 1 : 0));
        else if (field instanceof Short number) request.putShort(number);
        else if (field instanceof Integer number) request.putInt(number);
        else if (field instanceof Long number) request.putLong(number);
        else if (field instanceof String text) request.putShort((short) text.length()).put(text.getBytes());
        else request.putInt(((byte[]) field).length).put((byte[]) field);
      }
      socket.getOutputStream().write(request.putInt(0, request.position() - 4).array(), 0, request.position());
      return skip(ByteBuffer.wrap(in.readNBytes(in.readInt())), 4);
    }
  }

  static void putVarint(ByteBuffer to, int number) {
    for (number <<= 1; number >= 128; number >>= 7) to.put((byte) (number | 128));
    to.put((byte) number);
  }

  /** A transactional batch, without its producer, sequence number and checksum. */
  static ByteBuffer batchOf(int records) {
    long now = System.currentTimeMillis();
    ByteBuffer batch = ByteBuffer.allocate(100 + records * (VALUE_BYTES + 20));
    batch.putLong(0).putInt(0).putInt(-1).put((byte) 2).putInt(0).putShort((short) 0x10).putInt(records - 1).putLong(now)
        .putLong(now).putLong(0).putShort((short) 0).putInt(0).putInt(records);
    byte[] value = new byte[VALUE_BYTES];
    for (int i = 0; i < records; ++i) {
      ThreadLocalRandom.current().nextBytes(value);
      ByteBuffer record = ByteBuffer.allocate(VALUE_BYTES + 20).putShort((short) 0);  // attributes and time
      putVarint(record, i);
      putVarint(record.put((byte) 1), VALUE_BYTES);  // 1: no key
      record.put(value).put((byte) 0).flip();        // 0: no headers
      putVarint(batch, record.limit());
      batch.put(record);
    }
    return ByteBuffer.wrap(Arrays.copyOf(batch.array(), batch.position())).putInt(8, batch.position() - 12);
  }

  static class Producer {
    final Connection first;
    final String topic, id;
    final int number, records;
    final ByteBuffer batch;
    Connection leader, coordinator;
    int partition, sequence;
    long producerId;
    short epoch;

    Producer(String broker, String topic, int number, int records) throws Exception {
      first = new Connection(broker.split(":")[0], Integer.parseInt(broker.split(":")[1]));
      this.topic = topic;
      this.number = number;
      this.records = records;
      id = topic + "-" + number;
      batch = batchOf(records);
      retry(() -> {
        ByteBuffer answer = skip(coordinator.ask(INIT_PRODUCER_ID, id, TIMEOUT_MS), 4);
        int error = answer.getShort();
        producerId = answer.getLong();
        epoch = answer.getShort();
        return error;
      });
    }

    int findCoordinator() throws IOException {
      ByteBuffer answer = skip(first.ask(FIND_COORDINATOR, id, true), 4);
      int error = answer.getShort();
      string(answer);
      if (error == 0) coordinator = new Connection(string(skip(answer, 4)), answer.getInt());
      return error;
    }

    int findLeader() throws Exception {
      ByteBuffer answer = first.ask(METADATA, 1, topic);
      Map<Integer, Callable<Connection>> brokers = new HashMap<>();
      for (int count = answer.getInt(); count > 0; --count) {
        int node = answer.getInt();
        String host = string(answer);
        int port = answer.getInt();
        string(answer);  // its rack
        brokers.put(node, () -> new Connection(host, port));
      }
      int error = skip(answer, 8).getShort();
      if (error != 0) return error;
      string(answer);
      partition = number % skip(answer, 1).getInt();
      while (true) {
        error = answer.getShort();
        int index = answer.getInt(), node = answer.getInt();
        if (index == partition && error == 0) leader = brokers.get(node).call();
        if (index == partition) return error;
        for (int list = 0; list < 2; ++list) skip(answer, 4 * answer.getInt());  // replicas, and those in sync
      }
    }

    /** `request` returns its error code. */
    void retry(Callable<Integer> request) throws Exception {
      for (long deadline = System.currentTimeMillis() + TIMEOUT_MS;;) {
        int error = coordinator == null ? findCoordinator() : 0;
        if (error == 0 && leader == null) error = findLeader();
        if (error == 0) error = request.call();
        if (error == 0) return;
        if (error != CONCURRENT_TRANSACTIONS && !RETRIABLE.contains(error) || System.currentTimeMillis() > deadline)
          throw new IOException("error " + error + " for " + id);
        if (error != CONCURRENT_TRANSACTIONS) {
          for (Connection each : new Connection[] {leader, coordinator}) if (each != null) each.socket.close();
          leader = coordinator = null;
        }
        Thread.sleep(error == CONCURRENT_TRANSACTIONS ? 1 : 100);
      }
    }

    void commitOneTransaction() throws Exception {
      batch.putLong(PRODUCER_ID, producerId).putShort(EPOCH, epoch).putInt(SEQUENCE, sequence);
      CRC32C checksum = new CRC32C();
      checksum.update(batch.array(), ATTRIBUTES, batch.capacity() - ATTRIBUTES);
      batch.putInt(CHECKSUM, (int) checksum.getValue());
      int onePartition = 4 + 2 + topic.length() + 4 + 4;  // bytes of a response's lists before the error of its partition
      retry(() -> (int) skip(coordinator.ask(ADD_PARTITIONS, id, producerId, epoch, 1, topic, 1, partition), 4 + onePartition)
          .getShort());
      retry(() -> (int) skip(leader.ask(PRODUCE, id, (short) -1, TIMEOUT_MS, 1, topic, 1, partition, batch.array()), onePartition)
          .getShort());
      retry(() -> (int) skip(coordinator.ask(END_TRANSACTION, id, producerId, epoch, true), 4).getShort());
      sequence += records;
    }

    /** The durations of the transactions that ended between `begin` and `end`. */
    List<Long> run(long begin, long end) throws Exception {
      List<Long> durations = new ArrayList<>();
      for (long before = System.nanoTime(), after; before < end; before = after) {
        commitOneTransaction();
        after = System.nanoTime();
        if (after >= begin && after < end) durations.add(after - before);
      }
      return durations;
    }
  }

  public static void main(String[] arguments) throws Exception {
    int seconds = Integer.parseInt(arguments[2]), count = Integer.parseInt(arguments[3]);
    int records = Integer.parseInt(arguments[4]);
    List<Producer> producers = new ArrayList<>();
    for (int i = 0; i < count; ++i) producers.add(new Producer(arguments[0], arguments[1], i, records));
    long begin = System.nanoTime() + WARM_UP, end = begin + seconds * SECOND, processorBefore = processorNanoseconds();
    ExecutorService threads = Executors.newCachedThreadPool();
    List<Future<List<Long>>> runs = producers.stream().map(each -> threads.submit(() -> each.run(begin, end))).toList();
    threads.shutdown();
    List<Long> durations = new ArrayList<>();
    for (Future<List<Long>> run : runs) durations.addAll(run.get());
    double cores = (double) (processorNanoseconds() - processorBefore) / (WARM_UP + seconds * SECOND);
    Collections.sort(durations);
    System.out.printf(Locale.ROOT, "{\"records_s\":%.0f,\"p99_ms\":%.3f,\"records_with_warm_up\":%d,\"own_cores\":%.2f}%n",
        (double) durations.size() * records / seconds, durations.get(durations.size() * 99 / 100) / 1e6,
        producers.stream().mapToLong(each -> each.sequence).sum(), cores);
  }

  static long processorNanoseconds() { return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos(); }
}

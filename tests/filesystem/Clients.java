// What programs ask of Hadoop's FileSystem, for test_spark.py: each line that it prints is a question and its outcome.
// Arguments: two nodes as hdfs://, one as webhdfs://.
import java.net.URI;
import java.util.*;
import java.util.concurrent.Callable;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.*;
import org.apache.hadoop.fs.permission.*;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.ipc.RemoteException;

class Clients {
  interface Action { void run() throws Exception; }

  static DistributedFileSystem one, two;
  static FileSystem web;

  static void say(String question, Callable<Object> call) {
    String outcome;
    try {
      outcome = String.valueOf(call.call());
    } catch (Exception e) {
      e.printStackTrace();
      String name = e instanceof RemoteException remote ? remote.getClassName() : e.getClass().getName();
      outcome = name.substring(name.lastIndexOf('.') + 1);
    }
    System.out.println(question + "=" + outcome);
  }

  static void act(String question, Action action) { say(question, () -> { action.run(); return "done"; }); }
  static Path at(String name) { return new Path("/clients/" + name); }

  static FileSystem open(String address, String user, String... settings) throws Exception {
    var configuration = new Configuration();
    for (int i = 0; i < settings.length; i += 2) configuration.set(settings[i], settings[i + 1]);
    return FileSystem.newInstance(new URI(address), configuration, user);
  }

  static void put(FileSystem files, String name, byte[] bytes, long blockBytes) throws Exception {
    try (var out = files.create(at(name), true, 4096, (short) 3, blockBytes)) { out.write(bytes); }
  }

  static void put(FileSystem files, String name, String text) throws Exception { put(files, name, text.getBytes(), 1 << 27); }

  static byte[] read(FileSystem files, String name) throws Exception {
    try (var in = files.open(at(name))) { return in.readAllBytes(); }
  }

  static void writers() throws Exception {
    var out = one.create(at("log"));
    var seen = new ArrayList<Integer>();
    for (int size : new int[] {10, 5, 200_000, 127 * 512, 126 * 512, 3_000_000, 1}) {
      out.write(new byte[size]);
      out.hflush();
      seen.add(read(two, "log").length - (int) out.getPos());
    }
    say("flushed bytes that readers lack", () -> new HashSet<>(seen));
    act("append while written", () -> two.append(at("log")));
    act("create while written", () -> two.create(at("log"), false));
    say("closed while written", () -> two.isFileClosed(at("log")));
    say("open files", () -> two.listOpenFiles().next().getFilePath());
    say("recovered", () -> two.recoverLease(at("log")) && two.isFileClosed(at("log")) && read(two, "log").length == out.getPos());
    act("close after recovery", out::close);

    var old = one.create(at("taken"));
    old.write(1);
    old.hflush();
    say("overwritten while written", () -> { put(two, "taken", "new"); return new String(read(one, "taken")); });
    act("close after overwriting", old::close);

    var rotated = one.create(at("current"));
    one.rename(at("current"), at("rotated"));
    put(one, "current", "new");
    rotated.write("old".getBytes());
    say("renamed while written", () -> { rotated.close(); return new String(read(two, "rotated")); });
  }

  static void names(String scheme, FileSystem files) throws Exception {
    put(files, "file", "text");
    say(scheme + " exists below a file", () -> files.exists(at("file/x")));
    act(scheme + " mkdirs below a file", () -> files.mkdirs(at("file/x")));
    act(scheme + " create below a file", () -> files.create(at("file/x")).close());
    act(scheme + " rename below a file", () -> files.rename(at("log"), at("file/x")));
    act(scheme + " open a directory", () -> read(files, "colons"));
    say(scheme + " rename onto itself", () -> files.rename(at("file"), at("file")) && files.rename(at("file"), at("")));
    say(scheme + " remove the root", () -> files.delete(new Path("/"), true));
    say(scheme + " colon", () -> {
      var name = files.listStatus(at("colons"))[0].getPath().getName();
      return name + " " + new String(read(files, "colons/" + name));
    });
    say(scheme + " acl", () -> files.getAclStatus(at("file")).getEntries());
    act(scheme + " set acl", () -> files.modifyAclEntries(at("file"), AclEntry.parseAclSpec("user:eve:r--", true)));
    say(scheme + " policies", () -> files.getAllStoragePolicies().size() + files.getStoragePolicy(at("file")).getName());
    say(scheme + " link status", () -> files.getFileLinkStatus(at("file")).getLen());
    put(files, "more", " and more");
    say(scheme + " concat", () -> { files.concat(at("file"), new Path[] {at("more")}); return new String(read(files, "file")); });
    act(scheme + " builder", () -> files.createFile(at("file")).build().close());
    act(scheme + " replace a missing attribute", () -> files.setXAttr(at("file"), "user.a", new byte[1], EnumSet.of(XAttrSetFlag.REPLACE)));
    say(scheme + " hosts", () -> {
      files.setReplication(at("log"), (short) 2);
      return files.getFileBlockLocations(at("log"), 0, 1)[0].getHosts().length;
    });
  }

  static void checksums(String address) throws Exception {
    byte[] bytes = new byte[(5 << 19) + 7];
    new Random(1).nextBytes(bytes);
    put(one, "blocks", bytes, 1 << 20);
    put(web, "web blocks", bytes, 1 << 20);
    put(one, "empty", "");
    say("blocks", () -> two.getFileStatus(at("web blocks")).getBlockSize() + " " + two.getFileBlockLocations(at("blocks"), 0, 1 << 30).length);
    say("blocks are read", () -> Arrays.equals(bytes, read(two, "blocks")));
    say("algorithm", () -> two.getFileChecksum(at("blocks")).getAlgorithmName());
    for (String name : List.of("blocks", "taken", "empty"))
      say("same checksum of " + name, () -> two.getFileChecksum(at(name)).equals(web.getFileChecksum(at(name))));
    var crc = new java.util.zip.CRC32C();
    crc.update(bytes);
    var composite = open(address, "hdfs", "dfs.checksum.combine.mode", "COMPOSITE_CRC");
    say("composite", () -> java.nio.ByteBuffer.wrap(composite.getFileChecksum(at("blocks")).getBytes()).getInt() == (int) crc.getValue());
    put(open(address, "hdfs", "dfs.checksum.type", "NULL"), "unchecked", bytes, 1 << 27);
    say("without checksums", () -> Arrays.equals(bytes, read(two, "unchecked")));
  }

  public static void main(String[] arguments) throws Exception {
    one = (DistributedFileSystem) open(arguments[0], "hdfs");
    two = (DistributedFileSystem) open(arguments[1], "hdfs");
    web = open(arguments[2], "hdfs");
    writers();
    names("hdfs", two);
    names("webhdfs", web);
    checksums(arguments[0]);
    say("encrypted or erasure coded", () -> two.getEZForPath(at("log")) != null || two.getErasureCodingPolicy(at("log")) != null);
    one.mkdirs(at("limited"));
    one.setQuota(at("limited"), Long.MAX_VALUE, 1000);
    act("over the quota", () -> put(one, "limited/large", new byte[70 << 20], 1 << 27));
    Runtime.getRuntime().halt(0);
  }
}

// HDFS load generator: java load.java hdfs://127.0.0.1:PORT MIB SECONDS. Prints one JSON line per operation.
import java.util.*;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.*;

class Load {
  static final int THREADS = 32;
  static final int SMALL_BYTES = 4096;

  interface Operation {
    void run(int thread, int index) throws Exception;
  }

  /** Repeats the operation in a closed loop on each thread. */
  static void repeat(String name, double seconds, Operation operation) throws Exception {
    long end = System.nanoTime() + (long) (seconds * 1e9);
    List<List<Double>> timesByThread = new ArrayList<>();
    Thread[] threads = new Thread[THREADS];
    int[] errors = new int[THREADS];
    for (int t = 0; t < THREADS; t++) {
      int thread = t;
      List<Double> times = new ArrayList<>();
      timesByThread.add(times);
      threads[t] = new Thread(() -> {
        for (int index = 0; ; index++) {
          long start = System.nanoTime();
          if (start > end) return;
          try {
            operation.run(thread, index);
            times.add((System.nanoTime() - start) / 1e6);
          } catch (Exception error) {
            if (errors[thread]++ == 0) System.err.println(error);
          }
        }
      });
      threads[t].start();
    }
    for (Thread thread : threads) thread.join();
    double[] ms = timesByThread.stream().flatMap(List::stream).mapToDouble(Double::doubleValue).sorted().toArray();
    System.out.printf(Locale.ROOT, "{\"op\":\"%s\",\"per_s\":%.0f,\"p50_ms\":%.2f,\"p99_ms\":%.2f,\"errs\":%d}%n",
        name, ms.length / seconds, ms[ms.length / 2], ms[ms.length * 99 / 100], Arrays.stream(errors).sum());
  }

  static void printThroughput(String name, long bytes, long start) {
    System.out.printf(Locale.ROOT, "{\"op\":\"%s\",\"MBps\":%.0f}%n", name, bytes * 1e3 / (System.nanoTime() - start));
  }

  public static void main(String[] args) throws Exception {
    Configuration configuration = new Configuration();
    configuration.set("fs.defaultFS", args[0]);
    configuration.set("dfs.replication", "3");
    configuration.set("dfs.client.block.write.replace-datanode-on-failure.enable", "false");
    FileSystem fs = FileSystem.get(configuration);
    int mib = Integer.parseInt(args[1]);
    double seconds = Double.parseDouble(args[2]);
    byte[] block = new byte[1 << 20];
    new Random(1).nextBytes(block);

    for (String name : List.of("write-big", "write-big-hsync")) {
      long start = System.nanoTime();
      try (FSDataOutputStream out = fs.create(new Path("/" + name), true)) {
        for (int i = 0; i < mib; i++) out.write(block);
        if (name.endsWith("hsync")) out.hsync();
      }
      printThroughput(name, (long) mib << 20, start);
    }
    long start = System.nanoTime();
    long bytes = 0;
    try (FSDataInputStream in = fs.open(new Path("/write-big"))) {
      for (int read; (read = in.read(block)) > 0; ) bytes += read;
    }
    printThroughput("read-big", bytes, start);

    int[] lastWritten = new int[THREADS];
    repeat("write-4KiB-c32", seconds, (thread, index) -> {
      try (FSDataOutputStream out = fs.create(new Path("/small/" + thread + "/" + index), true)) {
        out.write(block, 0, SMALL_BYTES);
      }
      lastWritten[thread] = index;
    });
    repeat("write-4KiB-hsync-c32", seconds, (thread, index) -> {
      try (FSDataOutputStream out = fs.create(new Path("/synced/" + thread + "/" + index), true)) {
        out.write(block, 0, SMALL_BYTES);
        out.hsync();
      }
    });
    repeat("read-4KiB-c32", seconds, (thread, index) -> {
      try (FSDataInputStream in = fs.open(new Path("/small/" + thread + "/" + index % Math.max(1, lastWritten[thread])))) {
        in.readFully(0, new byte[SMALL_BYTES]);
      }
    });
    repeat("list-status-c32", seconds, (thread, index) -> fs.getFileStatus(new Path("/write-big")));
    System.exit(0);
  }
}

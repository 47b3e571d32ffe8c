// ShareDriver.java - the Java client's share consumers and producers for tests/perf/share.py.
//
// A queue is a topic of four partitions and a share group of the same name. Its consumers poll only during a command, so that
// queues can take turns. Each command is a line on the standard input, and ends with a line "done NUMBER...". Times are microseconds.
//
//   open QUEUE BOOTSTRAP CONSUMERS none|accept|hold   starts the consumers; with accept or hold one more, which takes a single record
//   settle QUEUE                  waits until every consumer has its final assignment
//   fill QUEUE RECORDS            produces until the backlog has that size, evenly in all partitions
//   drain QUEUE                   consumes until one partition is empty: done ELAPSED DELIVERED ACKNOWLEDGED FAILED DELIVERED_IN_EACH...
//   empty QUEUE                   consumes the rest
//   pace QUEUE RATE SECONDS       produces on a fixed schedule while consuming: done ELAPSED LATENCY...
//   taken QUEUE                   waits until the extra consumer has its record: done PARTITION
//   close QUEUE                   fails unless a held record can still be accepted
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class ShareDriver {
    static final int PARTITIONS = 4, RECORD_BYTES = 100;
    static final Duration POLL = Duration.ofMillis(500), TIMEOUT = Duration.ofSeconds(100);

    static void waitFor(String what, long pauseMs, Callable<Boolean> condition) throws Exception {
        for (long end = System.nanoTime() + TIMEOUT.toNanos(); !condition.call(); Thread.sleep(pauseMs))
            if (System.nanoTime() > end)
                throw new IllegalStateException("timed out waiting for " + what);
    }

    static void abort(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    static class Queue {
        final String name, bootstrap;
        final Admin admin;
        final KafkaProducer<byte[], byte[]> batching, immediate;
        final List<Thread> threads = new ArrayList<>();
        final long[] produced = new long[PARTITIONS];
        final AtomicLongArray delivered = new AtomicLongArray(PARTITIONS);
        final AtomicLong acknowledged = new AtomicLong(), failed = new AtomicLong();
        final ConcurrentLinkedQueue<Long> latencies = new ConcurrentLinkedQueue<>();
        volatile boolean isRunning = true, isClosing;
        volatile int takenPartition = -1;

        Queue(String name, String bootstrap, int consumers, String extra) throws Exception {
            this.name = name;
            this.bootstrap = bootstrap;
            admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), List.of(
                    new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET)))).all().get();
            batching = createProducer(1000);    // only full batches, however fast the cluster is
            immediate = createProducer(0);
            for (int i = 0; i < consumers; i++)
                threads.add(new Thread(this::consume));
            if (!extra.equals("none"))
                threads.add(new Thread(() -> takeOne(extra.equals("hold"))));
            threads.forEach(Thread::start);
        }

        KafkaProducer<byte[], byte[]> createProducer(int lingerMs) {
            return new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", bootstrap, "linger.ms", lingerMs),
                    new ByteArraySerializer(), new ByteArraySerializer());
        }

        KafkaShareConsumer<byte[], byte[]> createConsumer(Map<String, Object> settings) {
            var conf = new HashMap<>(settings);
            conf.putAll(Map.of("bootstrap.servers", bootstrap, "group.id", name, "max.poll.interval.ms", 3600000));
            var consumer = new KafkaShareConsumer<>(conf, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            consumer.subscribe(List.of(name));
            return consumer;
        }

        void consume() {
            try (var consumer = createConsumer(Map.of())) {
                consumer.setAcknowledgementCommitCallback((offsets, error) ->
                        offsets.values().forEach(some -> (error == null ? acknowledged : failed).addAndGet(some.size())));
                while (!isClosing) {
                    while (isRunning) {
                        var records = consumer.poll(POLL);
                        long now = System.nanoTime();
                        for (var record : records) {
                            long due = ByteBuffer.wrap(record.value()).getLong();
                            if (due != 0)
                                latencies.add((now - due) / 1000);
                        }
                        records.partitions().forEach(p -> delivered.addAndGet(p.partition(), records.records(p).size()));
                    }
                    consumer.commitSync(TIMEOUT);
                    while (!isRunning && !isClosing) {
                        LockSupport.parkNanos(POLL.toNanos());
                        if (acknowledged.get() + failed.get() < countDelivered())
                            consumer.commitAsync();    // runs the callbacks of acknowledgements that went with a fetch
                    }
                }
            }
        }

        void takeOne(boolean holds) {
            try (var consumer = createConsumer(Map.of("share.acknowledgement.mode", "explicit",
                    "share.acquire.mode", "record_limit", "max.poll.records", 1))) {
                ConsumerRecord<byte[], byte[]> record = null;
                while (record == null && !isClosing)
                    for (var one : consumer.poll(POLL))
                        record = one;
                if (record == null)
                    return;
                takenPartition = record.partition();
                while (holds && !isClosing)
                    LockSupport.park();
                consumer.acknowledge(record);
                consumer.commitSync(TIMEOUT).values().forEach(error -> error.ifPresent(ShareDriver::abort));
                while (!isClosing)
                    LockSupport.park();
            }
        }

        void setRunning(boolean value) {
            isRunning = value;
            threads.forEach(LockSupport::unpark);
        }

        long countDelivered() {
            return IntStream.range(0, PARTITIONS).mapToLong(delivered::get).sum();
        }

        long countBacklog(int partition) {
            return produced[partition] - delivered.get(partition) - (partition == takenPartition ? 1 : 0);
        }

        // The client may keep some acknowledgements for its next fetch; those count in the next round.
        void pause() throws Exception {
            long end = System.nanoTime() + 2 * POLL.toNanos();
            setRunning(false);
            waitFor("the pause", 2, () -> acknowledged.get() + failed.get() >= countDelivered() || System.nanoTime() > end);
        }

        boolean isSettled() throws Exception {
            try {
                var group = admin.describeShareGroups(List.of(name)).all().get().get(name);
                return group.members().size() == threads.size() && group.members().stream().allMatch(
                        m -> m.memberEpoch() == group.groupEpoch() && !m.assignment().topicPartitions().isEmpty());
            } catch (ExecutionException error) {
                if (error.getCause() instanceof GroupIdNotFoundException)
                    return false;
                throw error;
            }
        }

        void send(KafkaProducer<byte[], byte[]> producer, int partition, byte[] value) {
            produced[partition]++;
            producer.send(new ProducerRecord<>(name, partition, null, value), (metadata, error) -> {
                if (error != null)
                    abort(error);
            });
        }

        void fill(long records) {
            var value = new byte[RECORD_BYTES];
            for (int partition = 0; partition < PARTITIONS; partition++)
                for (long n = records / PARTITIONS - countBacklog(partition); n > 0; n--)
                    send(batching, partition, value);
            batching.flush();
        }

        List<Long> drain() throws Exception {
            long[] before = IntStream.range(0, PARTITIONS).mapToLong(delivered::get).toArray();
            long acknowledgedBefore = acknowledged.get(), failedBefore = failed.get(), start = System.nanoTime();
            setRunning(true);
            waitFor("a partition of " + name + " to be empty", 2, () -> IntStream.range(0, PARTITIONS).anyMatch(p -> countBacklog(p) <= 0));
            long elapsed = (System.nanoTime() - start) / 1000;
            var each = IntStream.range(0, PARTITIONS).mapToObj(p -> delivered.get(p) - before[p]).toList();
            pause();
            var figures = new ArrayList<>(List.of(elapsed, each.stream().mapToLong(n -> n).sum(),
                    acknowledged.get() - acknowledgedBefore, failed.get() - failedBefore));
            figures.addAll(each);
            return figures;
        }

        void waitUntilEmpty() throws Exception {
            waitFor(name + " to be empty", 2, () -> IntStream.range(0, PARTITIONS).allMatch(p -> countBacklog(p) <= 0));
        }

        // Latency counts from the time when a record was due, so a stalled producer does not hide it.
        List<Long> pace(double rate, double seconds) throws Exception {
            setRunning(true);
            immediate.partitionsFor(name);
            Thread.sleep(200);    // until the consumers' fetches wait at the brokers
            latencies.clear();
            long start = System.nanoTime();
            for (int i = 0; i < Math.max(1, rate * seconds); i++) {
                long due = start + (long) (i * 1e9 / rate);
                while (System.nanoTime() < due)
                    LockSupport.parkNanos(due - System.nanoTime());
                send(immediate, i % PARTITIONS, ByteBuffer.allocate(RECORD_BYTES).putLong(due).array());
            }
            waitUntilEmpty();
            var figures = new ArrayList<>(List.of((System.nanoTime() - start) / 1000));
            figures.addAll(latencies);
            pause();
            return figures;
        }

        void close() throws InterruptedException {
            isClosing = true;
            setRunning(false);
            for (var thread : threads)
                thread.join();
            batching.close();
            immediate.close();
            admin.close();
        }

        List<Long> execute(String[] words) throws Exception {
            switch (words[0]) {
                case "settle" -> {
                    waitFor("the assignment of " + name, 200, this::isSettled);
                    pause();
                }
                case "fill" -> fill(Long.parseLong(words[2]));
                case "drain" -> {
                    return drain();
                }
                case "empty" -> {
                    setRunning(true);
                    waitUntilEmpty();
                    pause();
                }
                case "pace" -> {
                    return pace(Double.parseDouble(words[2]), Double.parseDouble(words[3]));
                }
                case "taken" -> {
                    waitFor("the extra consumer of " + name, 10, () -> takenPartition >= 0);
                    return List.of((long) takenPartition);
                }
                case "close" -> close();
                default -> throw new IllegalArgumentException("unknown command " + words[0]);
            }
            return List.of(0L);
        }
    }

    public static void main(String[] args) throws Exception {
        PrintStream out = System.out;
        System.setOut(System.err);    // the client logs there
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> abort(error));
        var queues = new HashMap<String, Queue>();
        var commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = commands.readLine()) != null; ) {
            String[] w = line.split(" ");
            List<Long> figures = List.of(0L);
            if (w[0].equals("open"))
                queues.put(w[1], new Queue(w[1], w[2], Integer.parseInt(w[3]), w[4]));
            else
                figures = queues.get(w[1]).execute(w);
            out.println("done" + figures.stream().map(n -> " " + n).collect(Collectors.joining()));
        }
        Runtime.getRuntime().halt(0);
    }
}

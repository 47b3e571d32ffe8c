// Driver.java - the benchmark driver for Kafka's Java client; __init__.py describes its commands.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Driver {
    static final PrintStream out = System.out;
    static final Map<String, KafkaConsumer<byte[], byte[]>> members = new ConcurrentHashMap<>();
    static final Map<String, Runnable> operations = new ConcurrentHashMap<>();

    static void report(String event, String member, Collection<TopicPartition> partitions) {
        out.println(event + " " + member + " " + ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now())
                + partitions.stream().map(p -> " " + p.partition()).collect(Collectors.joining()));
    }

    static KafkaConsumer<byte[], byte[]> createConsumer(Map<String, Object> conf) {
        return new KafkaConsumer<>(conf, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    static void runMember(String member, String bootstrap, String topic, String group, String protocol) {
        report("joining", member, List.of());
        try (var consumer = createConsumer(
                Map.of("bootstrap.servers", bootstrap, "group.id", group, "group.protocol", protocol))) {
            members.put(member, consumer);
            consumer.subscribe(List.of(topic), new ConsumerRebalanceListener() {
                public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                    report("assigned", member, partitions);
                }

                public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                    report("revoked", member, partitions);
                }
            });
            try {
                while (true)
                    consumer.poll(Duration.ofSeconds(1));
            } catch (WakeupException leave) {
                report("leaving", member, List.of());
            }
        }
    }

    static Runnable prepareCommit(String name, String bootstrap, String topic) {
        var consumer = createConsumer(Map.of("bootstrap.servers", bootstrap, "group.id", name, "enable.auto.commit", false));
        var offset = new AtomicLong();
        consumer.subscribe(List.of(topic));
        while (consumer.assignment().isEmpty())
            consumer.poll(Duration.ofMillis(100));
        return () -> consumer.commitSync(
                Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(offset.incrementAndGet())));
    }

    static Runnable prepareTransaction(String name, String bootstrap, String topic) {
        var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", bootstrap, "transactional.id", name),
                new ByteArraySerializer(), new ByteArraySerializer());
        producer.initTransactions();
        return () -> {
            producer.beginTransaction();
            for (int partition = 0; partition < 3; partition++)
                producer.send(new ProducerRecord<>(topic, partition, null, new byte[100]));
            producer.commitTransaction();
        };
    }

    static void repeat(String kind, String bootstrap, String topic, int clients, double seconds) throws InterruptedException {
        var prepared = new ArrayList<Runnable>();
        for (int i = 0; i < clients; i++) {
            String name = kind + "-" + ProcessHandle.current().pid() + "-" + i;
            prepared.add(operations.computeIfAbsent(name + bootstrap, key -> kind.equals("commit")
                    ? prepareCommit(name, bootstrap, topic) : prepareTransaction(name, bootstrap, topic)));
        }
        var durations = new ConcurrentLinkedQueue<Long>();
        long start = System.nanoTime(), end = start + (long) (seconds * 1e9);
        var threads = prepared.stream().map(operation -> new Thread(() -> {
            for (long before = System.nanoTime(); before < end; before = System.nanoTime()) {
                operation.run();
                durations.add((System.nanoTime() - before) / 1000);
            }
        })).toList();
        threads.forEach(Thread::start);
        for (var thread : threads)
            thread.join();
        out.println("done " + (System.nanoTime() - start) / 1000
                + durations.stream().map(us -> " " + us).collect(Collectors.joining()));
    }

    public static void main(String[] args) throws Exception {
        System.setOut(System.err);    // the client logs there
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        var commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = commands.readLine()) != null; ) {
            String[] w = line.split(" ");
            switch (w[0]) {
                case "join" -> new Thread(() -> runMember(w[1], w[2], w[3], w[4], w[5])).start();
                case "leave" -> members.remove(w[1]).wakeup();
                default -> repeat(w[0], w[1], w[2], Integer.parseInt(w[3]), Double.parseDouble(w[4]));
            }
        }
        Runtime.getRuntime().halt(0);
    }
}

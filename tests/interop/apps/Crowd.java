// Crowd.java BOOTSTRAP N PATIENCE_S - N transactional producers of Kafka's own client that write records and offsets
// without a pause, until stdin ends; java_crowd.py says what for.  One whose transaction fails, or takes longer than
// PATIENCE_S, ends the process; before that the client's own log says what it is busy with.
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.core.config.Configurator;

public class Crowd extends Thread {
    static final AtomicLong DONE = new AtomicLong(), LONGEST_MS = new AtomicLong();
    static volatile boolean rests;
    final KafkaProducer<String, String> writer;
    volatile long beganMs;

    Crowd(String bootstrap, String name) {
        super(name);
        writer = new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap, "transactional.id", name, "linger.ms", 100,
                "buffer.memory", 1 << 20), new StringSerializer(), new StringSerializer());
        start();
    }

    @Override
    @SuppressWarnings("removal")
    public void run() {
        var chance = new Random(getName().hashCode());
        writer.initTransactions();
        for (long n = 0; !rests; n++) {
            beganMs = System.currentTimeMillis();
            writer.beginTransaction();
            for (int i = chance.nextInt(5); i > 0; i--)
                writer.send(new ProducerRecord<>("out", chance.nextInt(6), null, getName()));
            writer.sendOffsetsToTransaction(Map.of(new TopicPartition("out", 0), new OffsetAndMetadata(n)),
                    new ConsumerGroupMetadata(getName()));
            writer.commitTransaction();
            LONGEST_MS.accumulateAndGet(System.currentTimeMillis() - beganMs, Math::max);
            DONE.incrementAndGet();
            beganMs = 0;
            java.util.concurrent.locks.LockSupport.parkNanos(chance.nextInt(100_000_000));
        }
    }

    static void watch(Crowd[] all, long patienceMs) throws InterruptedException {
        for (;; sleep(100))
            for (var one : all) {
                long began = one.beganMs;
                if (began == 0 || System.currentTimeMillis() - began < patienceMs)
                    continue;
                rests = true;
                sleep(1000);
                System.out.println(one.getName() + " waits");
                Configurator.setRootLevel(Level.TRACE);
                sleep(3000);
                for (var frame : one.getStackTrace())
                    System.out.println("    at " + frame);
                Runtime.getRuntime().halt(1);
            }
    }

    public static void main(String[] args) throws Exception {
        Configurator.setRootLevel(Level.toLevel(System.getenv("LOG"), Level.ERROR));
        Thread.setDefaultUncaughtExceptionHandler((who, why) -> {
            System.out.println(who.getName() + " fails");
            why.printStackTrace(System.out);
            Runtime.getRuntime().halt(1);
        });
        var all = new Crowd[Integer.parseInt(args[1])];
        for (int i = 0; i < all.length; i++)
            all[i] = new Crowd(args[0], "p" + i);
        new Thread(() -> {
            try {
                watch(all, 1000 * Long.parseLong(args[2]));
            } catch (InterruptedException never) {
                throw new IllegalStateException(never);
            }
        }).start();
        while (System.in.read() >= 0)
            continue;
        rests = true;
        for (var one : all)
            one.join();
        System.out.println(DONE + " transactions, the longest took " + LONGEST_MS + " ms");
        Runtime.getRuntime().halt(0);
    }
}

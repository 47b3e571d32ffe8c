// Txn.java BOOTSTRAP TOPIC PRODUCERS WARM_SECONDS SECONDS - transactions of Kafka's own client, which speaks the second
// generation of the protocol (KIP-890): one record of 100 bytes to each of three partitions, then a commit.
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Txn {
    static final long SECOND = 1_000_000_000L;

    /** How long each transaction took that ended after `from`, in microseconds. */
    static List<Long> work(String bootstrap, String topic, int n, long from, long until) {
        List<Long> took = new ArrayList<>();
        Map<String, Object> conf = Map.of("bootstrap.servers", bootstrap, "transactional.id", "java-" + topic + "-" + n);
        try (var p = new KafkaProducer<>(conf, new ByteArraySerializer(), new ByteArraySerializer())) {
            p.initTransactions();
            for (long begun = System.nanoTime(); begun < until; ) {
                p.beginTransaction();
                for (int partition = 0; partition < 3; partition++)
                    p.send(new ProducerRecord<>(topic, partition, null, new byte[100]));
                p.commitTransaction();
                long now = System.nanoTime();
                if (now > from)
                    took.add((now - begun) / 1000);
                begun = now;
            }
        }
        return took;
    }

    public static void main(String[] args) throws Exception {
        int producers = Integer.parseInt(args[2]), seconds = Integer.parseInt(args[4]);
        long from = System.nanoTime() + Integer.parseInt(args[3]) * SECOND;
        List<Callable<List<Long>>> all = new ArrayList<>();
        for (int i = 0; i < producers; i++) {
            int n = i;
            all.add(() -> work(args[0], args[1], n, from, from + seconds * SECOND));
        }
        var threads = Executors.newFixedThreadPool(producers);
        var results = threads.invokeAll(all);
        threads.shutdown();
        List<Long> us = new ArrayList<>();
        for (var one : results)
            us.addAll(one.get());
        Collections.sort(us);
        System.out.println("txn_s=" + (double) us.size() / seconds + " p50_us=" + us.get(us.size() / 2)
                + " p99_us=" + us.get(us.size() * 99 / 100) + " max_us=" + us.get(us.size() - 1));
    }
}

// Move.java BOOTSTRAP NAME [STATE_DIR] - a mover on Kafka's own client or, with a directory, on Kafka Streams;
// exactly_once.py says what it does.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;

public class Move {
    static final Serde<String> TEXT = Serdes.String();

    static void byHand(Properties conf, String name) {
        conf.putAll(Map.of("transactional.id", name, "group.id", name, "enable.auto.commit", false));
        var writer = new KafkaProducer<>(conf, TEXT.serializer(), TEXT.serializer());
        var reader = new KafkaConsumer<>(conf, TEXT.deserializer(), TEXT.deserializer());
        writer.initTransactions();
        reader.subscribe(List.of("in"));
        while (true) {
            var records = reader.poll(Duration.ofSeconds(1));
            if (records.isEmpty())
                continue;
            writer.beginTransaction();
            for (var r : records)
                writer.send(new ProducerRecord<>(name, r.partition(), null, "+" + r.value()));
            writer.sendOffsetsToTransaction(records.nextOffsets(), reader.groupMetadata());
            writer.commitTransaction();
        }
    }

    static void asStream(Properties conf, String name, String dir) {
        conf.putAll(Map.of("application.id", name, "processing.guarantee", "exactly_once_v2", "state.dir", dir));
        var plan = new StreamsBuilder();
        plan.stream("in", Consumed.with(TEXT, TEXT)).mapValues(value -> "+" + value)
                .to(name, Produced.with(TEXT, TEXT, (topic, key, value, n) -> Optional.of(Set.of(Integer.parseInt(key)))));
        var streams = new KafkaStreams(plan.build(), conf);
        streams.setUncaughtExceptionHandler(why -> {    // or the process would stay, and do nothing
            why.printStackTrace();
            Runtime.getRuntime().halt(1);
            return null;
        });
        streams.start();
    }

    public static void main(String[] args) {
        var conf = new Properties();
        conf.putAll(Map.of("bootstrap.servers", args[0], "group.instance.id", args[1], "auto.offset.reset", "earliest"));
        if (args.length > 2)
            asStream(conf, args[1], args[2]);
        else
            byHand(conf, args[1]);
    }
}

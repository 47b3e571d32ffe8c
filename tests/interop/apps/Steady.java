// Steady.java - a producer and a consumer on the Java client; tests/perf/outage.py has the protocol.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Steady {
	static void consume(Properties common, String group, String topic) {
		var options = new Properties();
		options.putAll(common);
		options.put("group.id", group);
		options.put("auto.offset.reset", "earliest");
		var consumer = new KafkaConsumer<>(options, new StringDeserializer(), new StringDeserializer());
		consumer.subscribe(List.of(topic));
		while (true)
			for (var record : consumer.poll(Duration.ofMillis(100)))
				System.out.println("read " + record.value());
	}

	public static void main(String[] args) throws Exception {
		var options = new Properties();
		options.put("bootstrap.servers", args[0]);
		for (var setting : Arrays.copyOfRange(args, 3, args.length))
			options.put(setting.split("=")[0], setting.split("=")[1]);
		var consumer = new Thread(() -> consume(options, args[1], args[2]));
		consumer.setDaemon(true);
		if (!args[2].isEmpty())
			consumer.start();
		var producer = new KafkaProducer<>(options, new StringSerializer(), new StringSerializer());
		new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> producer.send(
			new ProducerRecord<>(args[1], Integer.valueOf(line.split(" ")[0]), null, line),
			(metadata, error) -> System.out.println(error == null ? "acked " + line : "failed " + error)));
	}
}

// App.java - an application on Apache Kafka's own client; story.py says what it does.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.FileReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class App {
	static final ObjectMapper JSON = new ObjectMapper();
	static JsonNode conf;

	static String told(String name) {
		return conf.path(name).asText();
	}

	static void write(Properties options) throws Exception {
		try (var producer = new KafkaProducer<>(options, new StringSerializer(), new StringSerializer())) {
			var sent = new ArrayList<Future<?>>();
			for (var line : new String(System.in.readAllBytes()).split("\n"))
				sent.add(producer.send(new ProducerRecord<>(told("topic"), line, line)));
			for (var one : sent)
				one.get();
		}
	}

	static void read(Properties options) throws Exception {
		var stdin = new FutureTask<>(System.in::readAllBytes);
		new Thread(stdin).start();
		options.put("group.id", told("group"));
		options.put("group.protocol", told("protocol"));
		options.put("enable.auto.commit", "false");
		options.put("auto.offset.reset", "earliest");
		try (var consumer = new KafkaConsumer<>(options, new StringDeserializer(), new StringDeserializer())) {
			consumer.subscribe(List.of(told("topic")));
			while (!stdin.isDone()) {
				var records = consumer.poll(Duration.ofMillis(100));
				if (!records.isEmpty())
					consumer.commitSync();
				for (var r : records)
					System.out.println("read " + JSON.writeValueAsString(r.value()));
				System.out.println("owns " + consumer.assignment().stream().map(p -> p.partition()).toList());
			}
		}
	}

	public static void main(String[] args) throws Exception {
		var options = new Properties();
		conf = JSON.readTree(args[1]);
		options.put("bootstrap.servers", JSON.convertValue(conf.get("servers"), List.class));
		if (conf.has("properties"))
			options.load(new FileReader(told("properties")));
		if (args[0].equals("write"))
			write(options);
		else
			read(options);
	}
}

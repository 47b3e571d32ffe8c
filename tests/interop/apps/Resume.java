// Resume.java - the application of app_backup.py: SERVERS write FROM TO, or SERVERS read GROUP PROTOCOL LIMIT.
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Resume {
	// One transaction per number, over both topics; every third is aborted.
	static void write(Properties options, int from, int to) {
		options.put("transactional.id", "writer");
		try (var producer = new KafkaProducer<>(options, new StringSerializer(), new StringSerializer())) {
			producer.initTransactions();
			for (int n = from; n < to; n++) {
				var value = (n % 3 == 2 ? "aborted-" : "committed-") + n;
				producer.beginTransaction();
				for (int i = 0; i < 6; i++) {
					producer.send(new ProducerRecord<>("events", i % 3, "e" + i, value));
					producer.send(new ProducerRecord<>("table", 0, i == 0 ? "once" + n : "k" + i, value));
				}
				producer.flush();
				if (n % 3 == 2)
					producer.abortTransaction();
				else
					producer.commitTransaction();
			}
		}
	}

	// Prints and commits LIMIT records of each partition, or those up to the last stable offset.
	static void read(Properties options, String group, String protocol, int limit) {
		options.put("group.id", group);
		options.put("group.protocol", protocol);
		options.put("isolation.level", "read_committed");
		options.put("enable.auto.commit", "false");
		options.put("auto.offset.reset", "earliest");
		try (var consumer = new KafkaConsumer<>(options, new StringDeserializer(), new StringDeserializer())) {
			var counts = new HashMap<TopicPartition, Integer>();
			var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
			consumer.subscribe(List.of("events", "table"));
			do {
				for (var r : consumer.poll(Duration.ofMillis(200))) {
					var partition = new TopicPartition(r.topic(), r.partition());
					if (counts.merge(partition, 1, Integer::sum) > limit)
						continue;
					System.out.println("read " + partition + " " + r.offset() + " " + r.timestamp() + " " + r.key() + " " + r.value());
					offsets.put(partition, new OffsetAndMetadata(r.offset() + 1, r.leaderEpoch(), ""));
				}
			} while (consumer.assignment().size() < 4 || consumer.endOffsets(consumer.assignment()).entrySet().stream()
					.anyMatch(end -> consumer.position(end.getKey()) < end.getValue()));
			consumer.commitSync(offsets);
		}
	}

	public static void main(String[] args) {
		var options = new Properties();
		options.put("bootstrap.servers", args[0]);
		if (args[1].equals("write"))
			write(options, Integer.parseInt(args[2]), Integer.parseInt(args[3]));
		else
			read(options, args[2], args[3], Integer.parseInt(args[4]));
	}
}

// Migrate.java - the Java clients of mirror_workload.py.
//   BOOTSTRAP run STATE_DIR PROTOCOL...  a group for each protocol, and a Streams application, until stdin ends
//   BOOTSTRAP watch                      the group "watcher" reads, until the process is killed
//   BOOTSTRAP write TOPIC                an idempotent and a transactional producer print what happens to one record
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.Stores;

public class Migrate {
	static final Serde<String> TEXT = Serdes.String();
	static String bootstrap;
	static volatile boolean isStopping;

	static Properties configure(Map<String, Object> options) {
		var all = new Properties();
		all.put("bootstrap.servers", bootstrap);
		all.putAll(options);
		return all;
	}

	static void halt(Throwable why) {
		why.printStackTrace();
		Runtime.getRuntime().halt(1);
	}

	static void consume(String group, String protocol) {
		var options = configure(Map.of("group.id", group, "group.protocol", protocol, "isolation.level", "read_committed",
				"enable.auto.commit", false, "auto.offset.reset", "earliest", "default.api.timeout.ms", 240000));
		try (var consumer = new KafkaConsumer<>(options, TEXT.deserializer(), TEXT.deserializer())) {
			consumer.subscribe(List.of("orders", "payments"));
			while (!isStopping) {
				var records = consumer.poll(Duration.ofMillis(500));
				for (var r : records)
					System.out.println("read " + group + " " + r.topic() + " " + r.value());
				if (!records.isEmpty())
					consumer.commitSync();
			}
		}
	}

	// Counts the orders by their last digit.  One store outlives the process; the other is restored from its changelog.
	static KafkaStreams startCounting(String stateDir) {
		var builder = new StreamsBuilder();
		var digits = builder.stream("orders", Consumed.with(TEXT, TEXT))
				.groupBy((key, value) -> value.substring(value.length() - 1), Grouped.with("digits", TEXT, TEXT));
		for (var store : List.of(Stores.persistentKeyValueStore("disk"), Stores.inMemoryKeyValueStore("memory")))
			digits.count(Materialized.as(store)).toStream().mapValues(count -> count.toString())
					.to("counts-" + store.name(), Produced.with(TEXT, TEXT));
		var streams = new KafkaStreams(builder.build(), configure(Map.of("application.id", "counter", "state.dir", stateDir,
				"processing.guarantee", "exactly_once_v2", "statestore.cache.max.bytes", 0, "commit.interval.ms", 1000,
				"transaction.timeout.ms", 120000)));
		streams.setUncaughtExceptionHandler(why -> {
			halt(why);
			return null;
		});
		streams.start();
		return streams;
	}

	static void run(String stateDir, List<String> protocols) throws Exception {
		var threads = new ArrayList<Thread>();
		Thread.setDefaultUncaughtExceptionHandler((thread, why) -> halt(why));
		for (var protocol : protocols)
			threads.add(new Thread(() -> consume("java-" + protocol, protocol)));
		threads.forEach(Thread::start);
		var streams = startCounting(stateDir);
		System.in.readAllBytes();
		isStopping = true;
		streams.close();
		for (var thread : threads)
			thread.join();
	}

	static void write(String topic, boolean isTransactional) throws InterruptedException {
		var options = configure(isTransactional ? Map.of("transactional.id", "refused") : Map.of());
		try (var producer = new KafkaProducer<>(options, TEXT.serializer(), TEXT.serializer())) {
			if (isTransactional) {
				producer.initTransactions();
				producer.beginTransaction();
			}
			try {
				System.out.println("written " + producer.send(new ProducerRecord<>(topic, "x", "x")).get());
			} catch (ExecutionException why) {
				System.out.println("refused " + why.getCause());
			}
			if (isTransactional)
				producer.abortTransaction();
		}
	}

	public static void main(String[] args) throws Exception {
		bootstrap = args[0];
		if (args[1].equals("run")) {
			run(args[2], List.of(args).subList(3, args.length));
		} else if (args[1].equals("watch")) {
			consume("watcher", "consumer");
		} else {
			write(args[2], false);
			write(args[2], true);
		}
	}
}

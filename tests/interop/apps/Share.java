// Share.java - a share consumer that acknowledges each record as its value says, and prints what the broker confirmed.
//
//     Share SERVERS N      ends when N records are accepted or rejected
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Share {
	public static void main(String[] args) {
		Map<String, Object> options = Map.of("bootstrap.servers", args[0], "group.id", "g", "share.acquire.mode", "record_limit",
			"share.acknowledgement.mode", "explicit", "max.poll.records", 7, "fetch.max.wait.ms", 50);
		var seen = new HashSet<String>();
		try (var consumer = new KafkaShareConsumer<>(options, new StringDeserializer(), new StringDeserializer())) {
			consumer.subscribe(List.of("t"));
			for (int left = Integer.parseInt(args[1]); left > 0;) {
				var lines = new ArrayList<String>();
				for (var record : consumer.poll(Duration.ofMillis(100))) {
					// "RELEASE 3" is released once, and accepted when it comes again.
					var type = seen.add(record.value()) ? AcknowledgeType.valueOf(record.value().split(" ")[0]) : AcknowledgeType.ACCEPT;
					consumer.acknowledge(record, type);
					if (type == AcknowledgeType.ACCEPT || type == AcknowledgeType.REJECT) {
						lines.add(record.value() + " " + record.deliveryCount().orElseThrow());
						left--;
					}
				}
				consumer.commitSync().values().forEach(error -> error.ifPresent(e -> { throw e; }));
				lines.forEach(System.out::println);
			}
		}
	}
}

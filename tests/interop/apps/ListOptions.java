import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.config.AbstractKafkaConfig;
import org.apache.kafka.server.config.DynamicConfig;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Prints the options that Kafka defines, one a line: resource, name, type, whether it is dynamic, default. */
public class ListOptions {
    private static void print(String resource, Map<String, ConfigDef.ConfigKey> keys, Set<String> fixed) {
        for (ConfigDef.ConfigKey key : new TreeMap<>(keys).values()) {
            String value = key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null;
            String mode = fixed.contains(key.name) ? "fixed" : "dynamic";
            System.out.println(String.join(" ", resource, key.name, key.type.name(), mode, Objects.toString(value, "")).strip());
        }
    }

    public static void main(String[] args) {
        Map<String, ConfigDef.ConfigKey> broker = new TreeMap<>(AbstractKafkaConfig.CONFIG_DEF.configKeys());
        broker.putAll(DynamicConfig.Broker.configKeys()); // the throttles, which Kafka reads from no file
        print("broker", broker, DynamicConfig.Broker.nonDynamicProps());
        print("topic", LogConfig.configKeys(), Set.of());
        print("group", GroupConfig.CONFIG_DEF.configKeys(), Set.of());
    }
}

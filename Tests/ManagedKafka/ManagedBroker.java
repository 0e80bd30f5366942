// Runs a Kafka broker that limits new topics as managed services do. The first word of a topic's name selects the limits.
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.CreateTopicPolicy;

public class ManagedBroker implements CreateTopicPolicy {
    // From editableTopicSettings in Confluent's Terraform provider.
    private static final Set<String> CONFLUENT_CLOUD = Set.of(
        "cleanup.policy", "delete.retention.ms", "max.message.bytes", "max.compaction.lag.ms", "message.timestamp.type",
        "message.timestamp.difference.max.ms", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms",
        "min.compaction.lag.ms", "min.insync.replicas", "retention.bytes", "retention.ms", "segment.bytes", "segment.ms");

    // From "Configuration properties for MSK Serverless clusters" in Amazon's developer guide.
    private static final Set<String> MSK_SERVERLESS = Set.of(
        "cleanup.policy", "compression.type", "max.message.bytes", "message.timestamp.difference.max.ms",
        "message.timestamp.type", "retention.bytes", "retention.ms");

    private static boolean allows(String service, String name, String value) {
        return switch (service) {
            case "serverless" -> MSK_SERVERLESS.contains(name);
            // These two are no particular service.
            case "weekly" -> !Set.of("segment.ms", "max.compaction.lag.ms").contains(name) || Long.parseLong(value) >= 604_800_000;
            case "uncompacted" -> !value.equals("compact");
            default -> CONFLUENT_CLOUD.contains(name) && (!name.equals("segment.bytes") || Long.parseLong(value) >= 52_428_800);
        };
    }

    @Override public void validate(RequestMetadata request) {
        // The broker's internal topics pass through the policy too.
        if (request.topic().startsWith("__")) return;
        request.configs().forEach((name, value) -> {
            if (!allows(request.topic().split("-")[0], name, value)) throw new PolicyViolationException("not on this plan");
        });
    }

    @Override public void configure(Map<String, ?> settings) {}

    @Override public void close() {}

    public static void main(String[] arguments) {
        // Java compiles this file in memory, so Kafka finds the class only through its own loader.
        Thread.currentThread().setContextClassLoader(ManagedBroker.class.getClassLoader());
        kafka.Kafka.main(new String[] {arguments[0], "--override", "create.topic.policy.class.name=ManagedBroker"});
    }
}

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.RangeAssignor;
import org.apache.kafka.clients.consumer.RoundRobinAssignor;
import org.apache.kafka.clients.consumer.StickyAssignor;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Configurable;

/**
 * Delegates to one of Kafka's assignors, and tells `Member` when it is the group's leader and which protocol the group uses.
 * The tests need both facts, and KafkaConsumer's API shows neither.
 */
public final class WatchedAssignor implements ConsumerPartitionAssignor, Configurable {
    private ConsumerPartitionAssignor delegate;
    private Member member;

    @Override
    public void configure(Map<String, ?> properties) {
        member = (Member) properties.get("watched.member");
        delegate = switch ((String) properties.get("watched.assignor")) {
            case "range" -> new RangeAssignor();
            case "roundrobin" -> new RoundRobinAssignor();
            case "sticky" -> new StickyAssignor();
            case "cooperative-sticky" -> new CooperativeStickyAssignor();
            default -> throw new IllegalArgumentException("Kafka has no such assignor");
        };
    }

    @Override
    public GroupAssignment assign(Cluster metadata, GroupSubscription subscriptions) {
        member.leads = true;
        return delegate.assign(metadata, subscriptions);
    }

    @Override
    public void onAssignment(Assignment assignment, ConsumerGroupMetadata metadata) {
        delegate.onAssignment(assignment, metadata);
        member.joined(name(), assignment.partitions(), metadata);
    }

    @Override
    public String name() {
        return delegate.name();
    }

    @Override
    public ByteBuffer subscriptionUserData(Set<String> topics) {
        return delegate.subscriptionUserData(topics);
    }

    @Override
    public List<RebalanceProtocol> supportedProtocols() {
        return delegate.supportedProtocols();
    }

    @Override
    public short version() {
        return delegate.version();
    }
}

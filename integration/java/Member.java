import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** A consumer on its own thread. It commits after each poll, and when partitions are revoked. */
final class Member implements ConsumerRebalanceListener {
    private final MemberConfig config;
    private final Map<TopicPartition, OffsetAndMetadata> handled = new HashMap<>();
    volatile int delayMs;
    private volatile boolean stopping;
    /**
     * Whether this member led the current rebalance. WatchedAssignor.assign() sets the flag, and
     * joined() reports and clears it.
     */
    boolean leads;
    private KafkaConsumer<byte[], byte[]> consumer;
    private Thread thread;

    Member(MemberConfig config) {
        this.config = config;
        delayMs = config.handlerDelayMs();
    }

    synchronized void run() {
        stopping = false;
        thread = new Thread(this::consume);
        thread.setDaemon(true);
        thread.start();
    }

    /** Makes the consumer thread finish its current record and leave the group, and waits for the thread to end. */
    synchronized void stop() {
        stopping = true;
        try {
            if (thread != null) thread.join();
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
        }
    }

    private void consume() {
        var bytes = new ByteArrayDeserializer();
        try (var opened = new KafkaConsumer<>(config.consumerProperties(this), bytes, bytes)) {
            consumer = opened;
            consumer.subscribe(config.topics(), this);
            while (!stopping) {
                for (var each : consumer.poll(Duration.ofMillis(100))) if (!stopping) handle(each);
                commit(handled.keySet());
            }
        } catch (Throwable error) {
            Main.report("crash", Map.of("error", error.toString(), "restart", false));
        }
    }

    private void handle(ConsumerRecord<byte[], byte[]> each) throws InterruptedException {
        var at = Map.of("topic", each.topic(), "partition", each.partition(), "offset", each.offset());
        Main.report("handling", at);
        Thread.sleep(delayMs);
        Main.report("handled", at);
        handled.put(new TopicPartition(each.topic(), each.partition()), new OffsetAndMetadata(each.offset() + 1));
    }

    private void commit(Collection<TopicPartition> partitions) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>(handled);
        offsets.keySet().retainAll(partitions);
        if (offsets.isEmpty()) return;
        try {
            consumer.commitSync(offsets);
        } catch (RebalanceInProgressException | TimeoutException error) {
            return; // The offsets stay in `handled`, so the next commit tries them again.
        } catch (CommitFailedException error) {
            handled.keySet().removeAll(offsets.keySet()); // The partitions are lost, so their offsets are not committed again.
            return;
        }
        handled.keySet().removeAll(offsets.keySet());
        List<Map<String, ?>> topics = new ArrayList<>();
        offsets.forEach((partition, offset) -> topics.add(Map.of(
                "topic", partition.topic(),
                "partitions", List.of(Map.of("partition", partition.partition(), "offset", "" + offset.offset())))));
        Main.report("commit", Map.of("generation", consumer.groupMetadata().generationId(), "topics", topics));
    }

    void joined(String protocol, Collection<TopicPartition> assignment, ConsumerGroupMetadata metadata) {
        Map<String, List<Integer>> byTopic = new HashMap<>();
        for (var each : assignment) byTopic.computeIfAbsent(each.topic(), t -> new ArrayList<>()).add(each.partition());
        Main.report(
                "join",
                Map.of(
                        "memberId", metadata.memberId(),
                        "leader", leads,
                        "protocol", protocol,
                        "assignment", byTopic));
        leads = false;
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        if (config.brokerAssigns()) joined("consumer", consumer.assignment(), consumer.groupMetadata());
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        commit(partitions);
        // Forget the revoked partitions' offsets even if the commit above has failed. Committing them later could overwrite
        // the offsets of the partitions' next owner.
        handled.keySet().removeAll(partitions);
        if (config.brokerAssigns()) {
            List<TopicPartition> rest = new ArrayList<>(consumer.assignment());
            rest.removeAll(partitions);
            joined("consumer", rest, consumer.groupMetadata());
        }
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        handled.keySet().removeAll(partitions);
    }
}

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * A Java consumer that a test controls with the JSON lines of test/support/member/protocol.ts. It runs on its own
 * thread, and commits after each poll and when partitions are revoked.
 */
public final class Member extends Thread implements ConsumerRebalanceListener {
    private static final ObjectMapper json = new ObjectMapper();
    private static final Map<String, Class<?>> assignors = Map.of(
            "range", RangeAssignor.class,
            "roundrobin", RoundRobinAssignor.class,
            "sticky", StickyAssignor.class,
            "cooperative-sticky", CooperativeStickyAssignor.class);

    /** Java and Node can have different monotonic clocks, as on a Mac that has slept, but they share the wall clock. */
    private static volatile double testClockAheadMs;

    private final JsonNode config;
    private final boolean brokerAssigns;
    private final KafkaConsumer<byte[], byte[]> consumer;
    private final Map<TopicPartition, OffsetAndMetadata> handled = new HashMap<>();
    private volatile int delayMs;
    private volatile boolean stopping;

    public static void main(String[] args) throws Exception {
        Member member = null;
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            JsonNode request = json.readTree(input.nextLine());
            switch (request.get("command").asText()) {
                case "create" -> member = new Member(request.get("argument"));
                case "run" -> member.start();
                case "stop" -> member.leave();
                case "delay" -> member.delayMs = request.get("argument").asInt();
                default -> throw new UnsupportedOperationException(request.toString());
            }
            report("response", Map.of("id", request.get("id")));
        }
        // stdin has closed, so the test process has exited. Exit too, so that no consumer is left running.
        Runtime.getRuntime().halt(1);
    }

    private static double monotonicMs() {
        return System.nanoTime() / 1000 / 1000.0;
    }

    private static void report(String type, Map<String, ?> fields) {
        double at = monotonicMs() + testClockAheadMs;
        ObjectNode line = json.valueToTree(fields);
        System.out.println(line.put("type", type).put("at", at));
    }

    private Member(JsonNode config) {
        this.config = config;
        testClockAheadMs = System.currentTimeMillis() - monotonicMs() - config.get("wallClockAheadMs").asDouble();
        brokerAssigns = config.path("properties").has("group.protocol");
        delayMs = config.path("handlerDelayMs").asInt();
        consumer = new KafkaConsumer<>(properties(), new ByteArrayDeserializer(), new ByteArrayDeserializer());
        // The JVM runs this hook on SIGTERM, so the consumer leaves its group before the process exits.
        Runtime.getRuntime().addShutdownHook(new Thread(this::leave));
    }

    private Properties properties() {
        var all = new Properties();
        all.put("bootstrap.servers", json.convertValue(config.get("brokers"), List.class));
        all.put("group.id", config.get("groupId").asText());
        all.put("client.id", config.get("clientId").asText());
        all.put("enable.auto.commit", false);
        all.put("auto.offset.reset", "earliest");
        all.put("fetch.max.wait.ms", 250);
        all.put("max.poll.records", 20);
        all.put("request.timeout.ms", 5000);
        // Metrics are turned off, because they take much of the time that the consumer needs to start.
        all.put("metric.reporters", "");
        all.put("enable.metrics.push", false);
        // The rebalance timeout (max.poll.interval.ms), session timeout and heartbeat interval match
        // test/support/member/kafkajs.ts.
        all.put("max.poll.interval.ms", 20_000);
        if (!brokerAssigns) {
            all.put("session.timeout.ms", 6000);
            all.put("heartbeat.interval.ms", 500);
            // The assigner "stock" keeps Java's default list.
            String assigner = config.get("assigner").asText();
            if (!assigner.equals("stock")) all.put("partition.assignment.strategy", List.of(assignors.get(assigner)));
        }
        for (var each : config.path("properties").properties()) all.put(each.getKey(), each.getValue().asText());
        return all;
    }

    @Override
    public void run() {
        try (consumer) {
            consumer.subscribe(List.of(json.convertValue(config.get("topics"), String[].class)), this);
            while (!stopping) {
                for (var each : consumer.poll(Duration.ofMillis(100))) if (!stopping) handle(each);
                commit(handled.keySet());
            }
        } catch (Throwable error) {
            report("crash", Map.of("error", error.toString(), "restart", false));
        }
    }

    /** Makes the consumer thread finish its current record and leave the group, and waits for the thread to end. */
    private void leave() {
        stopping = true;
        try {
            join();
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
        }
    }

    private void handle(ConsumerRecord<byte[], byte[]> each) throws InterruptedException {
        var at = Map.of("topic", each.topic(), "partition", each.partition(), "offset", each.offset());
        report("handling", at);
        Thread.sleep(delayMs);
        report("handled", at);
        handled.put(new TopicPartition(each.topic(), each.partition()), new OffsetAndMetadata(each.offset() + 1));
    }

    private void commit(Collection<TopicPartition> partitions) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>(handled);
        offsets.keySet().retainAll(partitions);
        if (offsets.isEmpty()) return;
        try {
            consumer.commitSync(offsets);
            var committed = offsets.keySet().stream()
                    .map(each -> Map.of("topic", each.topic(), "partition", each.partition(), "offset", offsets.get(each).offset()));
            report("commit", Map.of("generation", consumer.groupMetadata().generationId(), "offsets", committed.toList()));
        } catch (RebalanceInProgressException | TimeoutException error) {
            return; // The offsets stay in `handled`, so the next commit tries them again.
        } catch (CommitFailedException error) {
            // The partitions are lost, so their offsets are not committed again.
        }
        handled.keySet().removeAll(offsets.keySet());
    }

    /** Kafka calls this after every rebalance, even if the member has gained nothing. */
    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> gained) {
        Map<String, List<Integer>> assignment = new HashMap<>();
        for (var each : consumer.assignment())
            assignment.computeIfAbsent(each.topic(), topic -> new ArrayList<>()).add(each.partition());
        report("join", Map.of(
                "memberId", consumer.groupMetadata().memberId(),
                "leader", !brokerAssigns && (boolean) field(field(field(consumer, "delegate"), "coordinator"), "isLeader"),
                "protocol", brokerAssigns ? "consumer" : config.get("assigner"),
                "assignment", assignment));
    }

    /** Reads a private field. The tests need to know who leads, and KafkaConsumer's API does not show that. */
    private static Object field(Object owner, String name) {
        try {
            var field = owner.getClass().getDeclaredField(name);
            field.setAccessible(true);
            return field.get(owner);
        } catch (ReflectiveOperationException error) {
            throw new IllegalStateException(error);
        }
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        commit(partitions);
        // Forget the revoked partitions' offsets even if the commit above has failed. Committing them later could
        // overwrite the offsets of the partitions' next owner.
        onPartitionsLost(partitions);
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        handled.keySet().removeAll(partitions);
    }
}

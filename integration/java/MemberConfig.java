import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerConfig;

/**
 * The configuration that the test sends: those fields of MemberConfig in test/support/member.ts that a Java member uses. The
 * entries of `properties` override the defaults that `consumerProperties` sets.
 */
record MemberConfig(
        List<String> brokers,
        String groupId,
        String clientId,
        List<String> topics,
        String assigner,
        int handlerDelayMs,
        Map<String, String> properties) {

    boolean brokerAssigns() {
        return properties != null && "consumer".equals(properties.get(ConsumerConfig.GROUP_PROTOCOL_CONFIG));
    }

    Properties consumerProperties(Member member) {
        Properties all = new Properties();
        all.put(ConsumerConfig.BOOTSTRAP_SERVERS_CONFIG, String.join(",", brokers));
        all.put(ConsumerConfig.GROUP_ID_CONFIG, groupId);
        all.put(ConsumerConfig.CLIENT_ID_CONFIG, clientId);
        all.put(ConsumerConfig.ENABLE_AUTO_COMMIT_CONFIG, "false");
        all.put(ConsumerConfig.AUTO_OFFSET_RESET_CONFIG, "earliest");
        all.put(ConsumerConfig.FETCH_MAX_WAIT_MS_CONFIG, "250");
        all.put(ConsumerConfig.MAX_POLL_RECORDS_CONFIG, "20");
        all.put(ConsumerConfig.REQUEST_TIMEOUT_MS_CONFIG, "5000");
        // The rebalance timeout (max.poll.interval.ms), session timeout and heartbeat interval match
        // test/support/member/kafkajs.ts.
        all.put(ConsumerConfig.MAX_POLL_INTERVAL_MS_CONFIG, "20000");
        if (!brokerAssigns()) {
            all.put(ConsumerConfig.SESSION_TIMEOUT_MS_CONFIG, "6000");
            all.put(ConsumerConfig.HEARTBEAT_INTERVAL_MS_CONFIG, "500");
            all.put(ConsumerConfig.PARTITION_ASSIGNMENT_STRATEGY_CONFIG, List.of(WatchedAssignor.class));
            all.put("watched.assignor", assigner);
            all.put("watched.member", member);
        }
        if (properties != null) all.putAll(properties);
        return all;
    }
}

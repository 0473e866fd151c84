import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Assignment;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.StickyAssignor;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartition;

/** Runs Kafka's Java assignors for `npm run bench:planner`. `linesOf` in ../main.ts describes arguments and output. */
public final class PlannerPeer {
    record Member(String memberId, List<String> topics, Map<String, List<Integer>> owned, int generation) {}

    record Group(Map<String, Integer> topics, List<Member> members) {}

    public static void main(String[] args) throws Exception {
        var json = new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);
        Group group = json.readValue(new File(args[0]), Group.class);
        // The JSON parser makes a new String for each mention of a topic. Intern the names, so that hashing all those
        // copies does not add to the assignor's measured time.
        for (Member member : group.members) member.topics.replaceAll(String::intern);
        var cooperative = new CooperativeStickyAssignor();
        while (args[1].equals("time")) {
            var partitions = partitions(group);
            var subscriptions = subscriptions(group, false);
            if ("1".equals(System.getenv("COLLECT_GARBAGE"))) System.gc();
            long start = System.nanoTime();
            cooperative.assignPartitions(partitions, subscriptions);
            System.out.println((System.nanoTime() - start) / 1e6);
        }
        var output = json.createObjectNode();
        new StickyAssignor().assignPartitions(partitions(group), subscriptions(group, true)).forEach((id, assigned) -> {
            var byTopic = output.putObject(id);
            for (var each : assigned) byTopic.withArray(each.topic()).add(each.partition());
        });
        System.out.println(output);
    }

    @SuppressWarnings("removal") // ConsumerGroupMetadata's constructor is deprecated, but has no replacement.
    private static Map<String, Subscription> subscriptions(Group group, boolean isEager) {
        Map<String, Subscription> all = new HashMap<>();
        for (Member member : group.members) {
            List<TopicPartition> owned = new ArrayList<>();
            member.owned.forEach((topic, ids) -> ids.forEach(id -> owned.add(new TopicPartition(topic, id))));
            int generation = owned.isEmpty() ? -1 : member.generation;
            // An eager member revokes all partitions before it joins, so its subscription lists no owned
            // partitions. StickyAssignor sends the previous assignment in the user data instead, and learns that
            // assignment from onAssignment().
            var eager = new StickyAssignor();
            if (isEager && !owned.isEmpty())
                eager.onAssignment(new Assignment(owned), new ConsumerGroupMetadata("g", generation, "", Optional.empty()));
            var userData = eager.subscriptionUserData(Set.of());
            var topics = new ArrayList<>(member.topics);
            all.put(member.memberId, new Subscription(topics, userData, isEager ? List.of() : owned, generation, Optional.empty()));
        }
        return all;
    }

    private static Map<String, List<PartitionInfo>> partitions(Group group) {
        Map<String, List<PartitionInfo>> all = new HashMap<>();
        group.topics.forEach((topic, count) -> {
            all.put(topic, new ArrayList<>(count));
            for (int id = 0; id < count; id++) all.get(topic).add(new PartitionInfo(topic, id, null, null, null));
        });
        return all;
    }
}

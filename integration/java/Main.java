import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Map;
import java.util.Scanner;

/**
 * The entry point of a Java consumer that a test controls. As with test/support/member/protocol.ts, the test sends commands on
 * stdin, and this process reports events on stdout, both as JSON lines.
 */
public final class Main {
    private static final ObjectMapper json =
            new ObjectMapper().configure(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, false);

    public static void main(String[] args) throws Exception {
        Member member = null;
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            JsonNode request = json.readTree(input.nextLine());
            switch (request.get("command").asText()) {
                case "create" -> {
                    member = new Member(json.treeToValue(request.get("argument"), MemberConfig.class));
                    // The JVM runs this hook on SIGTERM, so the consumer leaves its group before the process exits.
                    Runtime.getRuntime().addShutdownHook(new Thread(member::stop));
                }
                case "run" -> member.run();
                case "stop" -> member.stop();
                case "delay" -> member.delayMs = request.get("argument").asInt();
                default -> throw new UnsupportedOperationException(request.toString());
            }
            report("response", Map.of("id", request.get("id")));
        }
        // stdin has closed, which means that the test process has exited. Exit too, so that no consumer is left running.
        Runtime.getRuntime().halt(1);
    }

    static void report(String type, Map<String, ?> fields) {
        // nanoTime reads the same monotonic clock as Node's hrtime, so the test can compare this time in ms with its own times.
        double at = System.nanoTime() / 1000 / 1000.0;
        ObjectNode line = json.valueToTree(fields);
        System.out.println(line.put("type", type).put("at", at));
    }
}

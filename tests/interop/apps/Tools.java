import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationTargetException;
import java.util.Arrays;
import org.apache.kafka.common.utils.internals.Exit;

/** Runs Kafka's tools in one JVM.  Each input line is a main class and its arguments, separated by tabs. */
public class Tools {
    static Integer status;

    static class Exited extends Error {}

    public static void main(String[] unused) throws Exception {
        System.setErr(System.out);
        Exit.setExitProcedure((code, message) -> {
            if (status == null) status = code;    // a tool may catch Exited, and exit again
            throw new Exited();
        });
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            String[] words = line.split("\t");
            status = null;
            try {
                Class.forName(words[0]).getMethod("main", String[].class)
                    .invoke(null, (Object) Arrays.copyOfRange(words, 1, words.length));
            } catch (InvocationTargetException e) {
                if (status == null) {
                    e.getCause().printStackTrace();
                    status = 1;
                }
            }
            System.out.println("\n@exit " + (status == null ? 0 : status));
        }
        System.exit(0);
    }
}

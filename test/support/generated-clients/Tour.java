import com.google.gson.JsonParser;
import java.io.File;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import okhttp3.Response;
import org.openapitools.client.ApiClient;
import org.openapitools.client.api.*;
import org.openapitools.client.model.*;

/** Takes the steps that tour.ts describes, with the generated client. */
public final class Tour {
  public static void main(String[] arguments) throws Exception {
    var client = new ApiClient().setBasePath(System.getenv("QUORATE_URL")).setReadTimeout(0);
    client.setBearerToken(System.getenv("QUORATE_TOKEN"));
    var jobs = new JobsApi(client);

    String rootDigest = new TreesApi(client).uploadTree(new File(arguments[0])).execute().getRootDigest();
    Group group = new GroupsApi(client).createGroup(new CreateGroupRequest()).execute();
    System.out.println("project: " + group.getProject());

    var before = jobs.listJobs().executeWithHttpInfo().getHeaders().get("quorate-index").get(0);
    var spec = new JobSpec()
        .command(List.of("sh", "task.sh"))
        .inputs(new JobSpecInputs().rootDigest(rootDigest))
        .group(group.getId())
        .labels(Map.of("group", group.getId(), "tool", "tour"))
        .resources(new JobSpecResources().memory(new Size(134_217_729L)))
        .retry(new JobSpecRetry(new RetryPolicy().max(1L)));
    String id = jobs.submitJob(spec).execute().getId();

    System.out.print("log: " + jobs.readLogs(id).follow("true").execute());
    // The method `execute` would wait for the end of the stream.
    var events = new EventsApi(client).followEvents().job(id).state(List.of("succeeded", "failed")).after(before);
    try (Response response = events.buildCall(null).execute()) {
      String line = "";
      while (!line.contains("\"kind\":\"job\"")) line = response.body().source().readUtf8LineStrict();
      var event = JsonParser.parseString(line.substring("data: ".length())).getAsJsonObject();
      System.out.println("event: " + event.getAsJsonObject("job").get("state").getAsString());
    }

    Job job = jobs.waitForJob(id).execute();
    System.out.printf("job: %s after %d attempts%n", job.getState(), job.getAttempts().size());
    System.out.println("memory: " + job.getSpec().getResources().getMemory().getActualInstance());
    var labels = List.of("group=" + group.getId(), "tool=tour");
    System.out.println("listed: " + jobs.listJobs().label(labels).limit(5L).execute().getItems().size());
    File output = jobs.readOutput(id, "folder/copy.txt").execute();
    System.out.print("output: " + Files.readString(output.toPath()));
    Files.delete(output.toPath());
    System.exit(0);
  }
}

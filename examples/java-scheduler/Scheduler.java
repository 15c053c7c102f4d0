import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.GroupsApi;
import org.openapitools.client.api.JobsApi;
import org.openapitools.client.api.TreesApi;
import org.openapitools.client.model.CreateGroupRequest;
import org.openapitools.client.model.Job;
import org.openapitools.client.model.JobAttempt;
import org.openapitools.client.model.JobSpec;
import org.openapitools.client.model.JobSpecInputs;
import org.openapitools.client.model.OutputsItem;

/**
 * Runs each line that a command prints as a task on the cluster at QUORATE_URL, with a client that is generated from
 * the OpenAPI document:
 *
 * <pre>
 * ./generate-client.sh ~/client
 * java -cp "$HOME/client/target/*:$HOME/client/target/lib/*" Scheduler.java 'sh list-tasks.sh'
 * </pre>
 *
 * A task starts in a read-only copy of this folder. A task that fails is repeated on another machine. The log of each
 * try, and the files that it wrote to $QUORATE_OUTPUTS, are collected in results/. All jobs are in a group with a
 * lease, so the cluster cancels them if this program dies.
 */
public final class Scheduler {
  private static final int TASKS_AT_ONCE = 50;
  private static final int TRIES = 3;
  private static final int REQUEST_TRIES = 10;
  private static final Duration LEASE = Duration.ofSeconds(40);
  private static final Duration RENEWAL = Duration.ofSeconds(5);
  private static final Duration POLL = Duration.ofSeconds(10);
  private static final String RESULTS = "results";

  /**
   * The final states in which a task has run and has a result. A job that is lost, cancelled or expired is not tried
   * again. The cluster itself repeats jobs whose machine is lost.
   */
  private static final Set<Job.StateEnum> VERDICTS =
      Set.of(Job.StateEnum.SUCCEEDED, Job.StateEnum.FAILED, Job.StateEnum.TIMED_OUT);

  private record Task(int number, String command) {}

  private interface Request<Answer> {
    Answer send() throws ApiException;
  }

  private final JobsApi jobs;
  private final GroupsApi groups;
  private final String rootDigest;
  private final String group;

  private Scheduler(ApiClient client) throws Exception {
    jobs = new JobsApi(client);
    groups = new GroupsApi(client);
    rootDigest = uploadFolder(new TreesApi(client));
    var request = new CreateGroupRequest().name("tasks").lease(LEASE.toSeconds() + "s");
    var key = UUID.randomUUID().toString();
    group = repeat(() -> groups.createGroup(request).idempotencyKey(key).execute()).getId();
  }

  public static void main(String[] arguments) {
    if (arguments.length != 1) {
      System.err.println("usage: Scheduler.java COMMAND");
      System.exit(2);
    }
    var client = new ApiClient().setBasePath(System.getenv("QUORATE_URL"));
    client.setBearerToken(System.getenv("QUORATE_TOKEN"));
    client.setReadTimeout((int) POLL.multipliedBy(2).toMillis());
    try {
      System.exit(new Scheduler(client).run(arguments[0]) ? 0 : 1);
    } catch (Exception error) {
      // Nothing is cancelled here, because the lease covers every way in which this program can end.
      error.printStackTrace();
      System.exit(1);
    }
  }

  /** Starts each task as soon as it is printed, and returns whether all have succeeded. */
  private boolean run(String discovery) throws Exception {
    System.out.println("group " + group);
    ScheduledExecutorService renewals = Executors.newSingleThreadScheduledExecutor();
    renewals.scheduleWithFixedDelay(this::renewLease, 0, RENEWAL.toSeconds(), TimeUnit.SECONDS);

    ExecutorService threads = Executors.newFixedThreadPool(TASKS_AT_ONCE);
    List<Future<Boolean>> results = new ArrayList<>();
    Process process = new ProcessBuilder("sh", "-c", discovery).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    try (BufferedReader lines = process.inputReader()) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        if (line.isBlank()) continue;
        var task = new Task(results.size() + 1, line);
        results.add(threads.submit(() -> runTask(task)));
      }
    }
    // A discovery that fails has probably missed some tasks.
    if (process.waitFor() != 0) throw new IOException("the discovery of tasks failed with " + process.exitValue());
    if (results.isEmpty()) throw new IOException("no tasks were discovered");

    int failed = 0;
    for (Future<Boolean> result : results) {
      if (!result.get()) failed += 1;
    }
    repeat(() -> groups.closeGroup(group).execute());
    System.out.printf("%d of %d tasks have failed%n", failed, results.size());
    return failed == 0;
  }

  /** Renews the lease of the group. A failure is only reported, because the lease outlasts several renewals. */
  private void renewLease() {
    try {
      groups.renewGroup(group).execute();
    } catch (ApiException error) {
      System.err.println("the lease was not renewed: " + error.getMessage());
    }
  }

  /** Returns whether the task has succeeded in one of its tries. */
  private boolean runTask(Task task) throws Exception {
    List<String> failedOn = new ArrayList<>();
    for (int number = 1; number <= TRIES; number += 1) {
      String name = "task %d, try %d".formatted(task.number(), number);
      Job job = runJob(new JobSpec()
          .name(name)
          .command(List.of("sh", "-c", task.command()))
          .env(Map.of("TRY", Integer.toString(number)))
          .inputs(new JobSpecInputs().rootDigest(rootDigest))
          .group(group)
          .avoidRunners(failedOn)
          .timeout("10m")
          .queueTimeout("1h"));
      System.out.printf("%s: %s: %s%n", name, job.getState(), task.command());
      if (job.getAttempts().isEmpty() || !VERDICTS.contains(job.getState())) return false;
      collect(job.getId(), Path.of(RESULTS, Integer.toString(task.number()), "try-" + number));
      if (job.getState() == Job.StateEnum.SUCCEEDED) return true;
      JobAttempt last = job.getAttempts().get(job.getAttempts().size() - 1);
      failedOn.add(last.getRunner());
    }
    return false;
  }

  /** Submits a job, and returns it when it is final. */
  private Job runJob(JobSpec spec) throws Exception {
    // The key makes it safe to repeat a submission whose response was lost.
    var key = UUID.randomUUID().toString();
    Job job = repeat(() -> jobs.submitJob(spec).idempotencyKey(key).execute());
    String id = job.getId();
    while (job.getFinalAt() == null) {
      job = repeat(() -> jobs.waitForJob(id).timeout(POLL.toSeconds() + "s").execute());
    }
    return job;
  }

  /** Saves the log and the output files of a job in a folder. */
  private void collect(String id, Path folder) throws Exception {
    Files.createDirectories(folder);
    // The client returns null for an empty response.
    String log = repeat(() -> jobs.readLogs(id).execute());
    Files.writeString(folder.resolve("log"), log == null ? "" : log);
    String next = "0";
    while (next != null) {
      long cursor = Long.parseLong(next);
      var page = repeat(() -> jobs.listOutputs(id).cursor(cursor).execute());
      for (OutputsItem item : page.getItems()) {
        if (item.getKind() != OutputsItem.KindEnum.FILE) continue;
        Path target = folder.resolve("files").resolve(item.getPath());
        Files.createDirectories(target.getParent());
        Path downloaded = repeat(() -> jobs.readOutput(id, item.getPath()).execute()).toPath();
        Files.move(downloaded, target, StandardCopyOption.REPLACE_EXISTING);
      }
      next = page.getNextCursor();
    }
  }

  /** Uploads the current folder, and returns the digest by which jobs name it as their input. */
  private static String uploadFolder(TreesApi trees) throws Exception {
    Path archive = Files.createTempFile("inputs", ".tar.gz");
    try {
      var tar = new ProcessBuilder(
          "tar", "-czf", archive.toString(), "--exclude=./" + RESULTS, "--exclude=.git", "--exclude=.env", ".");
      if (tar.inheritIO().start().waitFor() != 0) throw new IOException("the folder could not be packed");
      return repeat(() -> trees.uploadTree(archive.toFile()).execute()).getRootDigest();
    } finally {
      Files.delete(archive);
    }
  }

  /** Repeats a request that got no response, or found the cluster busy or without a leader. */
  private static <Answer> Answer repeat(Request<Answer> request) throws ApiException, InterruptedException {
    for (int tries = 1; ; tries += 1) {
      try {
        return request.send();
      } catch (ApiException error) {
        boolean isTemporary = error.getCode() == 0 || error.getCode() == 429 || error.getCode() >= 502;
        if (!isTemporary || tries == REQUEST_TRIES) throw error;
        TimeUnit.SECONDS.sleep(tries);
      }
    }
  }
}

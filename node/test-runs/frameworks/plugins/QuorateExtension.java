import java.io.*;
import java.lang.reflect.*;
import java.nio.file.*;
import java.util.*;
import java.util.function.*;
import java.util.regex.*;
import javax.inject.*;
import org.apache.maven.eventspy.AbstractEventSpy;
import org.apache.maven.execution.*;
import org.apache.maven.plugin.MojoExecutionException;
import org.apache.maven.project.MavenProject;
import org.codehaus.plexus.util.ReflectionUtils;
import org.eclipse.aether.RepositoryEvent;

/**
 * An extension for Maven, which has no flags to list tests or to run nothing but Surefire. The property
 * `quorate.step` is one of:
 *
 * - `compile`: all plugins run, but Surefire only lists its classes, as lines `MODULE@EXECUTION CLASS`. The file
 *   `facts` gets what batches cannot honour.
 * - `resolve`: on a cluster, like a batch without tests. It copies the artifacts that it needs for the workers.
 * - `batch`: Surefire runs the listed lines in the file `tests`. Its reports become `MODULE@EXECUTION TEST-….xml`. The
 *   file `events` gets the lines `MODULE@EXECUTION started`, and then `passed` or `failed`.
 */
@Named @Singleton
public class QuorateExtension extends AbstractEventSpy implements MojoExecutionListener {
  static final String SUREFIRE = "maven-surefire-plugin";
  final String step = System.getProperty("quorate.step");
  final Path build = Paths.get(System.getenv("QUORATE_TEST_BUILD"));
  final Path in = Paths.get(System.getenv("QUORATE_TEST_IN"));
  final Path out = Paths.get(System.getenv("QUORATE_TEST_OUT"));

  @Override public void onEvent(Object event) throws IOException {
    if (step.equals("compile")) return;
    if (event instanceof RepositoryEvent) {
      RepositoryEvent used = (RepositoryEvent) event;
      if (used.getFile() != null && used.getType().name().endsWith("_RESOLVED"))
        keep(used.getSession().getLocalRepository().getBasedir().toPath(), used.getFile().toPath());
    }
    if (event instanceof ExecutionEvent && ((ExecutionEvent) event).getType() == ExecutionEvent.Type.SessionStarted)
      start(((ExecutionEvent) event).getSession());
  }

  /** Maven only warns about the exceptions of an event spy. */
  void start(MavenSession session) {
    try {
      leaveOnlySurefire(session);
    } catch (IOException | RuntimeException error) {
      session.getResult().addException(error);
    }
  }

  void leaveOnlySurefire(MavenSession session) throws IOException {
    session.getRequest().setGoals(Arrays.asList("test"));
    session.getRequest().setDegreeOfConcurrency(1);
    session.getRequest().setBuilderId("singlethreaded");
    session.getRequest().setReactorFailureBehavior(MavenExecutionRequest.REACTOR_FAIL_FAST);
    for (MavenProject project : session.getProjects()) {
      boolean hasTests = !selected(moduleOf(session, project) + "@").isEmpty();
      project.getBuild().getPlugins().removeIf(plugin -> !hasTests || !plugin.getArtifactId().equals(SUREFIRE));
      // Otherwise other modules would look for its classes in the repository.
      project.addLifecyclePhase("compile");
      project.addLifecyclePhase("test-compile");
      if (hasTests) restoreProperties(session, project);
    }
  }

  @Override public synchronized void beforeMojoExecution(MojoExecutionEvent event) throws MojoExecutionException {
    try {
      if (!event.getExecution().getArtifactId().equals(SUREFIRE)) refuseCoverageCheck(event);
      else if (step.equals("compile")) list(event);
      else {
        select(event.getMojo(), groupOf(event));
        numberFork(event);
      }
    } catch (IOException | ReflectiveOperationException error) {
      throw new MojoExecutionException("Quorate cannot control Surefire: " + error, error);
    }
  }

  /** It would run before the tests, and pass for lack of data. */
  void refuseCoverageCheck(MojoExecutionEvent event) throws MojoExecutionException, IllegalAccessException {
    if (!event.getExecution().getArtifactId().equals("jacoco-maven-plugin")) return;
    if (!event.getExecution().getGoal().equals("check") || isOn(event.getMojo(), "skip")) return;
    if (isOn(event.getMojo(), "haltOnFailure"))
      throw new MojoExecutionException("Quorate does not merge JaCoCo's data, so it cannot be checked; add -Djacoco.skip");
  }

  void describe(Object mojo, String group) throws IOException, IllegalAccessException {
    Path facts = build.resolve("facts");
    boolean isSpecified = !Objects.toString(get(mojo, "test"), "").trim().isEmpty();
    // Surefire 2 leaves these two null unless they are set.
    Object needsSpecified = get(mojo, "failIfNoSpecifiedTests") == null ? get(mojo, "failIfNoTests") : get(mojo, "failIfNoSpecifiedTests");
    if (isSpecified ? !Boolean.FALSE.equals(needsSpecified) : isOn(mojo, "failIfNoTests")) append(facts, "required " + group);
    if (isOn(mojo, "testFailureIgnore"))
      append(facts, "notice testFailureIgnore is set in Maven, but failed tests fail this run; list them in a --quarantine file");
    if (has(mojo, "failOnFlakeCount") && (Integer) get(mojo, "failOnFlakeCount") > 1)
      append(facts, "notice failOnFlakeCount counts the flaky tests of each batch, not those of the whole run");
    String order = Objects.toString(get(mojo, "runOrder"), "filesystem");
    if (!order.equals("filesystem"))
      append(facts, "notice runOrder=" + order + " holds within each batch, but classes of different batches run in different JVMs");
  }

  /** Each worker has one fork, which Surefire would give the number 1. */
  @SuppressWarnings("unchecked")
  void numberFork(MojoExecutionEvent event) throws IllegalAccessException {
    String worker = System.getenv().getOrDefault("QUORATE_TEST_WORKER", "1");
    UnaryOperator<String> numbered = text -> text.replaceAll("[$][{]surefire[.](fork|thread)Number[}]", worker);
    Object mojo = event.getMojo(), argLine = get(mojo, "argLine"), folder = get(mojo, "workingDirectory");
    if (argLine != null) set(mojo, "argLine", numbered.apply(argLine.toString()));
    if (folder != null) set(mojo, "workingDirectory", new File(numbered.apply(folder.toString())));
    for (Object values : Arrays.asList(get(mojo, "systemPropertyVariables"), get(mojo, "systemProperties"),
        get(mojo, "environmentVariables"), event.getSession().getUserProperties(), event.getProject().getProperties()))
      if (values != null)
        ((Map<Object, Object>) values).replaceAll((key, value) -> value instanceof String ? numbered.apply((String) value) : value);
  }

  void list(MojoExecutionEvent event) throws IOException, ReflectiveOperationException {
    Object mojo = event.getMojo();
    if ((Boolean) call(mojo, "isSkipExecution")) return;
    Object[] suites = (Object[]) get(mojo, "suiteXmlFiles");
    if (suites != null && suites.length > 0 && get(mojo, "test") == null)
      throw new IOException("suiteXmlFiles cannot be split; select classes with -Dtest");
    Object found = call(mojo, "scanForTestClasses");
    // Surefire decides whether that is a failure.
    if ((Integer) call(found, "size") == 0) return;
    describe(mojo, groupOf(event));
    Method nameAt = found.getClass().getMethod("getClassName", int.class);
    for (int at = 0; at < (Integer) call(found, "size"); at++)
      append(build.resolve("list"), groupOf(event) + " " + nameAt.invoke(found, at));
    saveProperties(event.getSession(), event.getProject());
    set(mojo, "skip", true);
  }

  void select(Object mojo, String group) throws IOException, ReflectiveOperationException {
    Set<String> classes = selected(group + " ");
    set(mojo, "skip", classes.isEmpty());
    if (classes.isEmpty()) return;
    narrow(mojo, group, classes);
    set(mojo, "reportsDirectory", out.toFile());
    set(mojo, "tempDir", "surefire-" + UUID.randomUUID());
    set(mojo, "skipAfterFailureCount", 0);
    if (!"0".equals(get(mojo, "forkCount"))) set(mojo, "forkCount", "1");
    set(mojo, "testFailureIgnore", step.equals("resolve"));
    set(mojo, "printSummary", true);
    for (String flag : Arrays.asList("failIfNoTests", "failIfNoSpecifiedTests", "disableXmlReport", "useFile"))
      set(mojo, flag, false);
    append(out.resolve("events"), group + " started");
  }

  /**
   * Surefire 2 also compares the parameter `test` with the class of each method, and so omits `@Nested` classes. It is
   * therefore used only if the user has set it. A pattern that selects methods is narrowed by excluding other classes.
   */
  void narrow(Object mojo, String group, Set<String> classes) throws IOException, IllegalAccessException {
    List<String> wanted = new ArrayList<>(), unwanted = new ArrayList<>();
    for (String name : linesAfter(build.resolve("list"), group + " ")) {
      if (classes.contains(name) || classes.contains(name.replaceFirst("[$].*", ""))) wanted.add(exactly(name));
      else unwanted.add("!" + exactly(name));
    }
    String own = Objects.toString(get(mojo, "test"), "").trim();
    if (step.equals("resolve")) set(mojo, "test", classes.iterator().next() + "#quorateSelectsNoMethod");
    else if (own.contains("#")) set(mojo, "test", own + "," + String.join(",", unwanted));
    else if (!own.isEmpty()) set(mojo, "test", String.join(",", wanted));
    else {
      set(mojo, "includes", wanted);
      set(mojo, "includesFile", null);
    }
  }

  /** A plain name would also select classes in other packages. */
  String exactly(String name) {
    return "%regex[" + name.replace("$", "[$]") + ".class]";
  }

  @Override public void afterMojoExecutionSuccess(MojoExecutionEvent event) { end(groupOf(event), "passed"); }
  @Override public void afterExecutionFailure(MojoExecutionEvent event) { end(groupOf(event), "failed"); }

  void end(String group, String outcome) {
    if (!step.equals("batch")) return;
    try (DirectoryStream<Path> reports = Files.newDirectoryStream(out, "TEST-*.xml")) {
      for (Path report : reports) Files.move(report, out.resolve(group + " " + report.getFileName()));
      append(out.resolve("events"), group + " " + outcome);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /** Plugins such as JaCoCo configure Surefire through properties, which may contain paths. */
  void saveProperties(MavenSession session, MavenProject project) throws IOException {
    Properties saved = new Properties();
    project.getProperties().forEach((key, value) -> saved.put(key, value.toString()
        .replace(session.getLocalRepository().getBasedir(), "<quorate-repository>")
        .replace(System.getenv("QUORATE_MAVEN_ROOT"), "<quorate-project>")));
    try (Writer file = Files.newBufferedWriter(propertiesOf(session, project))) { saved.store(file, null); }
  }

  void restoreProperties(MavenSession session, MavenProject project) throws IOException {
    Properties saved = new Properties();
    try (Reader file = Files.newBufferedReader(propertiesOf(session, project))) { saved.load(file); }
    Path repository = Paths.get(session.getLocalRepository().getBasedir());
    for (String key : saved.stringPropertyNames()) {
      Matcher jars = Pattern.compile("<quorate-repository>/(\\S+?\\.jar)").matcher(saved.getProperty(key));
      while (jars.find()) keep(repository, repository.resolve(jars.group(1)));
      project.getProperties().put(key, saved.getProperty(key)
          .replace("<quorate-repository>", repository.toString())
          .replace("<quorate-project>", System.getenv("QUORATE_MAVEN_ROOT")));
    }
  }

  /** A snapshot is found only with the files next to it. */
  synchronized void keep(Path repository, Path used) throws IOException {
    if (System.getenv("QUORATE_TEST_CACHE") == null || !used.startsWith(repository) || !Files.exists(used)) return;
    boolean isSnapshot = used.getParent().toString().endsWith("-SNAPSHOT");
    for (File file : isSnapshot ? used.getParent().toFile().listFiles() : new File[] {used.toFile()}) {
      Path copy = build.resolve("repository").resolve(repository.relativize(file.toPath()));
      Files.createDirectories(copy.getParent());
      if (!Files.exists(copy)) Files.copy(file.toPath(), copy);
    }
  }

  Path propertiesOf(MavenSession session, MavenProject project) {
    return build.resolve(moduleOf(session, project) + ".properties");
  }

  String groupOf(MojoExecutionEvent event) {
    String execution = event.getExecution().getExecutionId().replaceAll("[ /@]", "_");
    return moduleOf(event.getSession(), event.getProject()) + "@" + execution;
  }

  String moduleOf(MavenSession session, MavenProject project) {
    String name = project.getArtifactId();
    long count = session.getProjects().stream().filter(one -> one.getArtifactId().equals(name)).count();
    return count == 1 ? name : project.getGroupId() + "." + name;
  }

  Set<String> selected(String prefix) throws IOException {
    return linesAfter(step.equals("batch") ? in.resolve("tests") : build.resolve("list"), prefix);
  }

  static Set<String> linesAfter(Path file, String prefix) throws IOException {
    Set<String> rests = new LinkedHashSet<>();
    for (String line : Files.readAllLines(file)) if (line.startsWith(prefix)) rests.add(line.substring(prefix.length()));
    return rests;
  }

  static void append(Path file, String line) throws IOException {
    Files.write(file, Arrays.asList(line), StandardOpenOption.CREATE, StandardOpenOption.APPEND);
  }

  /** The parameters differ between the versions of Surefire. */
  static boolean has(Object mojo, String parameter) {
    return ReflectionUtils.getFieldByNameIncludingSuperclasses(parameter, mojo.getClass()) != null;
  }

  static Object get(Object mojo, String parameter) throws IllegalAccessException {
    return has(mojo, parameter) ? ReflectionUtils.getValueIncludingSuperclasses(parameter, mojo) : null;
  }

  static boolean isOn(Object mojo, String parameter) throws IllegalAccessException {
    return Boolean.TRUE.equals(get(mojo, parameter));
  }

  static void set(Object mojo, String parameter, Object value) throws IllegalAccessException {
    if (has(mojo, parameter)) ReflectionUtils.setVariableValueInObject(mojo, parameter, value);
  }

  static Object call(Object target, String name) throws ReflectiveOperationException {
    for (Class<?> type = target.getClass(); type != null; type = type.getSuperclass())
      for (Method method : type.getDeclaredMethods()) {
        if (!method.getName().equals(name) || method.getParameterCount() > 0) continue;
        method.setAccessible(true);
        return method.invoke(target);
      }
    throw new NoSuchMethodException(name + " (version 2.19 or later is needed)");
  }
}

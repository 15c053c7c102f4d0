import java.io.*;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.nio.file.attribute.FileTime;
import java.util.*;
import java.util.function.*;
import java.util.regex.PatternSyntaxException;
import java.util.stream.*;
import javax.inject.*;
import javax.xml.parsers.*;
import org.apache.maven.execution.*;
import org.apache.maven.plugin.*;
import org.apache.maven.project.MavenProject;
import org.w3c.dom.*;
import org.xml.sax.SAXException;

/**
 * An extension for Maven that selects classes and collects reports, with the files that java-suite.ts describes. It uses
 * only the documented parameters of Surefire and Failsafe. Each of their executions leaves its reports in a folder:
 * `selected-N-MODULE@EXECUTION` if it has run the classes of its batch, and `all-N-...` if it has run unchanged.
 */
@Named @Singleton
public class QuorateExtension implements MojoExecutionListener, ProjectExecutionListener {
  static final String SUREFIRE = "maven-surefire-plugin:test";
  static final List<String> TEST_GOALS = Arrays.asList(SUREFIRE, "maven-failsafe-plugin:integration-test");
  /** The parameters with which the result of a part of the classes says nothing about that of all. */
  static final List<String> NEED_ALL_CLASSES = Arrays.asList(
      "suiteXmlFiles", "dependenciesToScan", "failIfNoTests", "failOnFlakeCount", "skipAfterFailureCount");

  final Path selection = Paths.get(System.getenv("QUORATE_TEST_IN"), "classes");
  final Path out = Paths.get(System.getenv("QUORATE_TEST_OUT"));
  final Map<MavenProject, List<MojoExecution>> plans = new HashMap<>();
  /** The executions that are running unchanged, and the reports that existed before them. */
  final Map<MavenProject, MojoExecutionEvent> observed = new HashMap<>();
  final Map<Path, FileTime> oldReports = new HashMap<>();
  /** The executions whose check that `-Dtest` selects something is turned off. See specified-tests.ts. */
  final Set<Mojo> unchecked = new HashSet<>();
  /** The executions whose reports a script may read, and the folders in which it expects them. */
  final Map<MavenProject, Mojo> followed = new HashMap<>();
  final Map<Mojo, Path> usualFolders = new HashMap<>();
  /** The executions that were made to ignore failed tests. */
  final Set<Mojo> continued = new HashSet<>();
  int executions;

  @Override public void beforeProjectExecution(ProjectExecutionEvent event) {}
  @Override public void afterProjectExecutionSuccess(ProjectExecutionEvent event) {}
  @Override public void afterExecutionFailure(MojoExecutionEvent event) {}
  /** Maven does not call `afterExecutionFailure` for failed tests. */
  @Override public void afterProjectExecutionFailure(ProjectExecutionEvent event) {
    copyNewReports(event.getProject());
    copyToUsualFolder(event.getProject());
  }

  @Override public synchronized void afterMojoExecutionSuccess(MojoExecutionEvent event) throws MojoExecutionException {
    copyNewReports(event.getProject());
    copyToUsualFolder(event.getProject());
    try {
      if (unchecked.remove(event.getMojo()))
        Files.write(out.resolve("final-" + nameOf(event)), (hasRunCase(event.getMojo()) ? "ran" : "none").getBytes("UTF-8"));
      if (continued.remove(event.getMojo()) && hasCountedFailure(event)) throw new MojoExecutionException("There are test failures.");
    } catch (IOException | ParserConfigurationException error) {
      throw new MojoExecutionException("Quorate cannot observe the tests: " + error, error);
    }
  }

  @Override public synchronized void beforeProjectLifecycleExecution(ProjectExecutionEvent event) {
    plans.put(event.getProject(), event.getExecutionPlan());
  }

  @Override public synchronized void beforeMojoExecution(MojoExecutionEvent event) throws MojoExecutionException {
    if (!TEST_GOALS.contains(goalOf(event.getExecution()))) return;
    Mojo mojo = event.getMojo();
    try {
      if (isSet(mojo, "disableXmlReport")) set(mojo, "disableXmlReport", false);
      if (Files.exists(selection.resolveSibling("continue")) && mayIgnoreFailures(mojo)) {
        if (!isSet(mojo, "testFailureIgnore")) continued.add(mojo);
        set(mojo, "testFailureIgnore", true);
      }
      if (Files.exists(selection) && isDivisible(mojo, goalsAfter(event)) && canNarrowTest(event)) select(event);
      else {
        observed.put(event.getProject(), event);
        oldReports.putAll(reportsOf(mojo));
      }
    } catch (IOException | IllegalAccessException error) {
      throw new MojoExecutionException("Quorate cannot observe the tests: " + error, error);
    }
  }

  /**
   * Returns whether failed tests may be kept from ending the build. Failsafe leaves failures to a later goal. With the
   * two limits, the exit code says more than the reports do.
   */
  static boolean mayIgnoreFailures(Mojo mojo) {
    return fieldOf(mojo, "testFailureIgnore") != null && !isSet(mojo, "failOnFlakeCount") && !isSet(mojo, "skipAfterFailureCount");
  }

  /** Returns whether an execution has a failure after which the build must not continue. */
  boolean hasCountedFailure(MojoExecutionEvent event) throws IOException, ParserConfigurationException {
    List<String> patterns = Files.readAllLines(selection.resolveSibling("continue"));
    List<String> lines = Files.readAllLines(selection);
    String execution = nameOf(event);
    for (Map.Entry<Path, FileTime> report : reportsOf(event.getMojo()).entrySet()) {
      if (report.getValue().equals(oldReports.get(report.getKey()))) continue;
      String owner = report.getKey().getFileName().toString().replaceAll("^TEST-|([$-].*)?[.]xml$", "");
      boolean isSelected = lines.subList(1, lines.size()).contains(owner) == lines.get(0).equals("only");
      if (!isSelected) continue;
      for (Element failed : failedCases(report.getKey())) {
        String suite = failed.getAttribute("classname");
        List<String> names = Arrays.asList(owner, suite, suite + "#" + failed.getAttribute("name"), execution, owner + " (" + execution + ")");
        if (names.stream().noneMatch(name -> patterns.stream().anyMatch(pattern -> mayMatch(name, pattern)))) return true;
      }
    }
    return false;
  }

  static List<Element> failedCases(Path report) throws IOException, ParserConfigurationException {
    List<Element> cases = new ArrayList<>();
    try {
      Document document = DocumentBuilderFactory.newInstance().newDocumentBuilder().parse(report.toFile());
      for (String kind : Arrays.asList("failure", "error")) {
        NodeList found = document.getElementsByTagName(kind);
        for (int at = 0; at < found.getLength(); at++) cases.add((Element) found.item(at).getParentNode());
      }
    } catch (SAXException error) {
      // The client reads this report too, and fails the run if it is damaged.
    }
    return cases;
  }

  /** A pattern of the user's that only JavaScript understands may match anything. */
  static boolean mayMatch(String name, String pattern) {
    try {
      return name.matches(pattern);
    } catch (PatternSyntaxException error) {
      return true;
    }
  }

  List<String> goalsAfter(MojoExecutionEvent event) {
    List<MojoExecution> plan = plans.getOrDefault(event.getProject(), Collections.emptyList());
    return plan.stream().skip(plan.indexOf(event.getExecution()) + 1).map(QuorateExtension::goalOf).collect(Collectors.toList());
  }

  /**
   * Returns whether an execution may run a part of its classes. A later goal may check what the tests have left, such
   * as their coverage.
   */
  static boolean isDivisible(Mojo mojo, List<String> laterGoals) {
    return Arrays.asList(SUREFIRE, "jacoco-maven-plugin:report").containsAll(laterGoals)
        && NEED_ALL_CLASSES.stream().noneMatch(parameter -> isSet(mojo, parameter));
  }

  /** Returns whether the parameter `test` is unset or may get exclusions, which it accepts from Surefire 2.19 on. */
  boolean canNarrowTest(MojoExecutionEvent event) {
    if (!isSet(event.getMojo(), "test")) return true;
    return Files.exists(selection.resolveSibling("specified")) && !event.getExecution().getVersion().matches("2[.]([0-9]|1[0-8])([.].*)?");
  }

  /**
   * Limits an execution to the classes of the batch. Only exclusions are added, so Surefire still decides which classes
   * are tests.
   */
  @SuppressWarnings("unchecked")
  void select(MojoExecutionEvent event) throws IOException, IllegalAccessException {
    Mojo mojo = event.getMojo();
    if (Files.exists(selection.resolveSibling("followed"))) {
      followed.put(event.getProject(), mojo);
      usualFolders.put(mojo, ((File) get(mojo, "reportsDirectory")).toPath());
    }
    set(mojo, "reportsDirectory", newFolder("selected", event).toFile());
    String others = unselectedClasses(((File) get(mojo, "testClassesDirectory")).toPath(), nameOf(event));
    String pattern = "%regex[(" + others + ")([$].*)?.class]";
    narrowTest(mojo, nameOf(event) + " ", pattern);
    if (others.isEmpty()) return;
    List<String> excludes = new ArrayList<>();
    if (isSet(mojo, "excludes")) excludes.addAll((List<String>) get(mojo, "excludes"));
    // This default applies only while nothing else is excluded.
    else if (!isSet(mojo, "excludesFile")) excludes.add("**/*$*");
    excludes.add(pattern);
    set(mojo, "excludes", excludes);
    numberFork(event);
  }

  /**
   * Excludes the omitted methods with the parameter `test`, the only one that accepts methods. That parameter replaces
   * the exclusions, so it must repeat the exclusion of the other classes.
   */
  void narrowTest(Mojo mojo, String prefix, String otherClasses) throws IOException, IllegalAccessException {
    String methods = Files.readAllLines(selection.resolveSibling("omitted")).stream().filter(line -> line.startsWith(prefix))
        .map(line -> ",!" + line.substring(prefix.length()).replaceAll("[,+]", "?")).collect(Collectors.joining());
    String specified = isSet(mojo, "test") ? get(mojo, "test") + "," : "";
    if (methods.isEmpty() && specified.isEmpty()) return;
    boolean isSkipped = Stream.of("skip", "skipTests", "skipExec").anyMatch(parameter -> isSet(mojo, parameter));
    if (!specified.isEmpty() && !isSkipped && !Boolean.FALSE.equals(get(mojo, "failIfNoSpecifiedTests"))) unchecked.add(mojo);
    set(mojo, "test", specified + "!" + otherClasses + methods);
    set(mojo, "failIfNoSpecifiedTests", false);
  }

  /**
   * Returns the classes outside of the batch as a regular expression, because a plain name would also match classes in
   * other packages.
   */
  String unselectedClasses(Path folder, String execution) throws IOException {
    if (!Files.isDirectory(folder)) return "";
    List<String> lines = Files.readAllLines(selection);
    Set<String> named = new HashSet<>(lines.subList(1, lines.size()));
    Set<String> excluded = new HashSet<>(Files.readAllLines(selection.resolveSibling("excluded")));
    try (Stream<Path> files = Files.walk(folder)) {
      return files.map(file -> folder.relativize(file).toString())
          .filter(path -> path.matches("[\\p{L}\\d_/]+([$].*)?[.]class"))
          .map(path -> path.replaceFirst("[$.].*", ""))
          .filter(path -> named.contains(path.replace('/', '.')) == lines.get(0).equals("except")
              || excluded.contains(path.replace('/', '.') + " (" + execution + ")"))
          .distinct().collect(Collectors.joining("|"));
    }
  }

  /** Uses the worker's number as that of the fork. Each worker has one fork, which Surefire would give the number 1. */
  @SuppressWarnings("unchecked")
  static void numberFork(MojoExecutionEvent event) throws IllegalAccessException {
    String worker = System.getenv().getOrDefault("QUORATE_TEST_WORKER", "1");
    UnaryOperator<String> numbered = text -> text.replaceAll("[$][{]surefire[.](fork|thread)Number[}]", worker);
    Mojo mojo = event.getMojo();
    if (isSet(mojo, "forkCount")) set(mojo, "forkCount", "1");
    Object argLine = get(mojo, "argLine");
    Object folder = get(mojo, "workingDirectory");
    if (argLine != null) set(mojo, "argLine", numbered.apply(argLine.toString()));
    if (folder != null) set(mojo, "workingDirectory", new File(numbered.apply(folder.toString())));
    for (Object values : Arrays.asList(get(mojo, "systemPropertyVariables"), get(mojo, "systemProperties"),
        get(mojo, "environmentVariables"), event.getSession().getUserProperties(), event.getProject().getProperties()))
      if (values != null)
        new HashMap<>((Map<Object, Object>) values).forEach((key, value) -> {
          if (String.valueOf(value).contains("${surefire.")) ((Map<Object, Object>) values).put(key, numbered.apply(value.toString()));
        });
  }

  /**
   * Saves the new reports of an unchanged execution, because the next execution may overwrite them, and `clean` may
   * remove them.
   */
  synchronized void copyNewReports(MavenProject project) {
    MojoExecutionEvent event = observed.remove(project);
    if (event == null) return;
    try {
      Path folder = Files.createDirectories(newFolder("all", event));
      for (Map.Entry<Path, FileTime> report : reportsOf(event.getMojo()).entrySet())
        if (!report.getValue().equals(oldReports.get(report.getKey())))
          Files.copy(report.getKey(), folder.resolve(report.getKey().getFileName()));
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  synchronized void copyToUsualFolder(MavenProject project) {
    Mojo mojo = followed.remove(project);
    if (mojo == null) return;
    Path own = ((File) get(mojo, "reportsDirectory")).toPath();
    if (!Files.isDirectory(own)) return;
    try (DirectoryStream<Path> reports = Files.newDirectoryStream(own)) {
      Path usual = Files.createDirectories(usualFolders.remove(mojo));
      for (Path report : reports) Files.copy(report, usual.resolve(report.getFileName()), StandardCopyOption.REPLACE_EXISTING);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /**
   * Returns the folder for the reports of an execution. Only their order distinguishes equally named cases, so the
   * order of the folders must not depend on the timing of a parallel build.
   */
  Path newFolder(String scope, MojoExecutionEvent event) {
    int module = event.getSession().getProjects().indexOf(event.getProject());
    return out.resolve(String.format(Locale.ROOT, "%s-%05d%05d-%s", scope, module, ++executions, nameOf(event)));
  }

  static String nameOf(MojoExecutionEvent event) {
    String module = event.getProject().getArtifactId();
    long namesakes = event.getSession().getProjects().stream().filter(one -> one.getArtifactId().equals(module)).count();
    String group = namesakes > 1 ? event.getProject().getGroupId() + "." : "";
    return group + module + "@" + event.getExecution().getExecutionId().replaceAll("[ /@]", "_");
  }

  static Map<Path, FileTime> reportsOf(Mojo mojo) throws IOException {
    Map<Path, FileTime> times = new HashMap<>();
    Path folder = ((File) get(mojo, "reportsDirectory")).toPath();
    if (!Files.isDirectory(folder)) return times;
    try (DirectoryStream<Path> reports = Files.newDirectoryStream(folder, "TEST-*.xml")) {
      for (Path report : reports) times.put(report, Files.getLastModifiedTime(report));
    }
    return times;
  }

  static boolean hasRunCase(Mojo mojo) throws IOException {
    for (Path report : reportsOf(mojo).keySet())
      try (Stream<String> lines = Files.lines(report, StandardCharsets.ISO_8859_1)) {
        if (lines.anyMatch(line -> line.contains("<testcase"))) return true;
      }
    return false;
  }

  static String goalOf(MojoExecution execution) {
    return execution.getArtifactId() + ":" + execution.getGoal();
  }

  static boolean isSet(Mojo mojo, String parameter) {
    Object value = get(mojo, parameter);
    if (value instanceof Object[]) return ((Object[]) value).length > 0;
    return value != null && !Arrays.asList("", "false", "0", "[]").contains(value.toString().trim());
  }

  /** Returns null for a parameter that this version of the plugin lacks. */
  static Object get(Mojo mojo, String parameter) {
    Field field = fieldOf(mojo, parameter);
    try {
      return field == null ? null : field.get(mojo);
    } catch (IllegalAccessException error) {
      throw new IllegalStateException(error);
    }
  }

  static void set(Mojo mojo, String parameter, Object value) throws IllegalAccessException {
    fieldOf(mojo, parameter).set(mojo, value);
  }

  /** Returns the field of a parameter, or null. Maven injects each parameter into the field with its name. */
  static Field fieldOf(Mojo mojo, String parameter) {
    for (Class<?> type = mojo.getClass(); type != null; type = type.getSuperclass())
      for (Field field : type.getDeclaredFields()) {
        if (!field.getName().equals(parameter)) continue;
        field.setAccessible(true);
        return field;
      }
    return null;
  }
}

/**
 * An init script for Gradle. Without the file `tests`, the test tasks only list their classes, as lines `TASK CLASS`.
 * With it, nothing is compiled, the classes in it run, and the file `events` gets a line of JSON for each event.
 */
export const GRADLE_INIT_SCRIPT = String.raw`
import groovy.json.JsonOutput

class QuorateEvents implements TestListener, TestOutputListener {
  String task
  File file = new File(System.getenv('QUORATE_TEST_OUT'), 'events')

  void beforeSuite(TestDescriptor suite) { if (isOutermostClass(suite)) write(suite, [kind: 'started']) }
  void beforeTest(TestDescriptor test) {}
  void onOutput(TestDescriptor test, TestOutputEvent event) { write(test, [kind: 'output', text: event.message]) }

  void afterSuite(TestDescriptor suite, TestResult result) {
    if (isOutermostClass(suite)) write(suite, [kind: 'ended'] + outcomeOf(result))
    if (suite.className && result.exception) afterTest(suite, result)
  }

  void afterTest(TestDescriptor test, TestResult result) {
    write(test, [kind: 'case', suite: test.className ?: '', name: test.displayName] + outcomeOf(result))
  }

  Map outcomeOf(TestResult result) {
    def trace = new StringWriter()
    result.exceptions.each { it.printStackTrace(new PrintWriter(trace)) }
    def status = [SUCCESS: 'passed', FAILURE: 'failed', SKIPPED: 'skipped'][result.resultType.name()]
    [status: status, ms: result.endTime - result.startTime, text: trace.toString()]
  }

  boolean isOutermostClass(TestDescriptor suite) { suite.className && !ownerOf(suite.parent) }
  String ownerOf(TestDescriptor test) { test == null ? '' : ownerOf(test.parent) ?: test.className ?: '' }

  synchronized void write(TestDescriptor test, Map event) {
    file.append(JsonOutput.toJson([task: task, owner: ownerOf(test)] + event) + '\n')
  }
}

def lineOf = { task, path -> task.path + ' ' + path.replaceFirst(/([$].*)?\.class$/, '').replace('/', '.') }

def list = { Test task ->
  task.outputs.upToDateWhen { false }
  task.outputs.cacheIf { false }
  task.actions.clear()
  task.doLast {
    def lines = new TreeSet()
    task.candidateClassFiles.visit { if (it.name.endsWith('.class')) lines << lineOf(task, it.path) + '\n' }
    new File(System.getenv('QUORATE_TEST_BUILD'), 'list').append(lines.join(''), 'UTF-8')
  }
}

def select = { Test task, Set lines ->
  task.exclude { !it.directory && !lines.contains(lineOf(task, it.path)) }
  task.outputs.upToDateWhen { false }
  task.outputs.cacheIf { false }
  task.filter.failOnNoMatchingTests = false
  if (task.hasProperty('failOnNoDiscoveredTests')) task.failOnNoDiscoveredTests = false
  task.ignoreFailures = true
  task.failFast = false
  task.maxParallelForks = 1
  task.reports.html.required = false
  task.reports.junitXml.required = false
  task.testLogging.events('passed', 'skipped', 'failed')
  def events = new QuorateEvents(task: task.path)
  task.addTestListener(events)
  task.addTestOutputListener(events)
  task.doLast { events.write(null, [kind: 'complete']) }
}

// Included builds, such as buildSrc, are left as they are.
if (gradle.parent == null) gradle.taskGraph.whenReady { graph ->
  def selection = new File(System.getenv('QUORATE_TEST_IN'), 'tests')
  if (!selection.exists()) return graph.allTasks.findAll { it instanceof Test }.each(list)
  def lines = selection.readLines('UTF-8').toSet()
  graph.allTasks.each { task ->
    task.enabled = task instanceof Test && lines.any { it.startsWith(task.path + ' ') }
    if (task.enabled) select(task, lines)
  }
}
`;

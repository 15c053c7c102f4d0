import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../../src/base/parse-json.ts';
import { quote } from '../../../../../src/base/text.ts';
import { UsageError } from '../../../../../node/client/usage-error.ts';
import { clipOutput } from '../../results/describe-case.ts';
import type { Framework, FrameworkRequest, TestStep, TestStepResult } from '../common/framework.ts';
import { findFramework, shellWords } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { readStepLines } from '../common/step-files.ts';
import { summaryOf } from '../common/transcript.ts';
import {
  type ClassRun,
  type JavaCase,
  javaSuite,
  type JavaTool,
  type BuildObservation,
  observerOf,
} from './java-suite.ts';

const INIT_SCRIPT = readFileSync(new URL('../plugins/quorate.gradle', import.meta.url), 'utf8');

/** How long an idle daemon lives. It should serve the next batch of its worker, and end soon after the run. */
const DAEMON_IDLE_MS = 20_000;
/**
 * The arguments that are added to the user's command. The configuration cache is off, because a cached configuration
 * would lack the listeners. Unlike flags, properties do no harm to versions that lack them.
 */
const FLAGS = [
  '--init-script "$QUORATE_TEST_IN/quorate.gradle"',
  '-Dorg.gradle.configuration-cache=false',
  '-Dorg.gradle.unsafe.configuration-cache=false',
  `-Dorg.gradle.daemon.idletimeout=${DAEMON_IDLE_MS}`,
].join(' ');

const FLAG_WITH_VALUE = /^(?:-[xpgIPD]|--(?:tests|exclude-task|project-dir|console|warning-mode|max-workers))$/;
const TEST_TASK = /(?:^|:)(?:clean|test|\w+Test)$/;
const BUILD_TASK = /(?:^|:)(?:check|build)$/;
const UNDIVIDED_SETTING = /\b(?:useTestNG|maxRetries|ignoreFailures(?= *=? *true))/;
/** Matches the words with which a build puts actions or other tasks after its tests. JaCoCo's report does no harm. */
const LATER_STEP =
  /\b(?:doLast|afterSuite|(?:must|should)RunAfter|finalizedBy(?![ (]{1,9}(?:tasks\.)?["']?jacocoTestReport\b(?!["']?,)))\b/;
const CRASH = /Gradle Test Executor \d+' finished with non-zero exit value|Test process encountered an unexpected/;

const Event = z.object({
  kind: z.enum(['started', 'output', 'case', 'ended']),
  task: z.string(),
  scope: z.enum(['selected', 'all']).default('selected'),
  /** The outermost class. */
  owner: z.string(),
  suite: z.string().default(''),
  name: z.string().default(''),
  method: z.string().optional(),
  status: z.enum(['passed', 'failed', 'skipped']).default('passed'),
  ms: z.number().default(0),
  text: z.string().default(''),
});
type Event = z.infer<typeof Event>;

const GRADLE: JavaTool = {
  name: 'gradle',
  buildFiles: '-name build.gradle -o -name build.gradle.kts',
  scriptFiles: `-name '*.gradle' -o -name '*.gradle.kts'`,
  findReasonNotToDivide(scripts) {
    const setting = UNDIVIDED_SETTING.exec(scripts)?.[0];
    return setting && `the build uses ${setting}`;
  },
  // Any plugin can add tasks, and no text shows what they do.
  findOwnStep: () => 'tasks that may act outside of the project',
  findLaterStep,
  step: (command) => ({
    script: `${shellWords(command.filter((word) => word !== '--configuration-cache'))} ${FLAGS}`,
    files: { 'quorate.gradle': INIT_SCRIPT },
  }),
  observe: readGradleEvents,
  selectorOf: (className, method) => ['--tests', method === null ? className : `${className}.${method}`],
};

export async function detectGradle(request: FrameworkRequest): Promise<Framework | null> {
  const { command, name, needsList } = request;
  const args = findFramework(request, /^gradlew?$/)?.args ?? (name === 'gradle' ? command.slice(1) : null);
  if (args === null) return null;
  if (args.includes('-t') || args.includes('--continuous'))
    throw new UsageError('a continuous build never ends', 'remove --continuous');
  if (!needsList && args.some((word) => word.startsWith('--tests')))
    throw new NotDivided('it uses --tests', observerOf(GRADLE));
  const tasks = args.filter((word, at) => !word.startsWith('-') && !FLAG_WITH_VALUE.test(args[at - 1] ?? ''));
  if (tasks.length === 0 || !tasks.every((task) => TEST_TASK.test(task) || (needsList && BUILD_TASK.test(task))))
    throw new NotDivided('only test tasks are divided', observerOf(GRADLE));
  // Only its name suggests that a further task runs tests.
  const hasSeveral =
    tasks.filter((task) => !task.endsWith('clean')).length > 1 && tasks.some((task) => task.endsWith('Test'));
  const tool = hasSeveral ? { ...GRADLE, findLaterStep: () => 'several tasks' } : GRADLE;
  return { ...javaSuite(tool, request), conclude: checkRequiredTasks };
}

function findLaterStep(scripts: string): string | undefined {
  const code = scripts.split('\n').filter((line) => !/^(?:\/\/|\*)/.test(line.trimStart()));
  const word = LATER_STEP.exec(code.join('\n'))?.[0];
  return word && `\`${word}\``;
}

/** Returns a failing step if a task that requires tests has found none in any batch, and otherwise null. */
function checkRequiredTasks(parts: readonly Readonly<Record<string, string>>[]): TestStep | null {
  const lines = new Set(parts.flatMap((part) => part['final']?.split('\n') ?? []));
  const required = [...lines].flatMap((line) => /^required (.*)/.exec(line)?.[1] ?? []);
  const empty = required.filter((task) => !lines.has(`found ${task}`));
  return empty.length === 0 ? null : { script: `echo ${quote(`no tests ran in ${empty.join(', ')}`)}; exit 1` };
}

/** Reads what the init script has recorded. */
export async function readGradleEvents(result: TestStepResult): Promise<BuildObservation> {
  const classes = new Map<string, ClassRun & { printed: string; isRunning: boolean }>();
  let isDamaged = false;
  for await (const line of readStepLines(result, 'events')) {
    const event = Event.safeParse(parseJsonOrNull(line)).data;
    isDamaged ||= event === undefined;
    if (event === undefined) continue;
    const { kind, task, owner: name, scope } = event;
    const unstarted = { name, execution: task, scope, ms: 0, cases: [], printed: '', isRunning: false };
    const run = classes.getOrInsert(`${task} ${name}`, unstarted);
    if (kind === 'started' || kind === 'ended') run.isRunning = kind === 'started';
    if (kind === 'ended') run.ms += event.ms;
    if (kind === 'case') run.cases.push(toCaseResult(event, run.printed));
    run.printed = kind === 'output' ? clipOutput(run.printed + event.text) : '';
  }
  const all = [...classes.values()];
  const hasCrashed = CRASH.test(result.output);
  // After a crash, every class counts as running, because Gradle also reports the end of a class whose JVM has crashed.
  const running = all.filter(({ name, isRunning }) => name !== '' && (isRunning || hasCrashed)).map(({ name }) => name);
  // The runs are sorted, because only their order distinguishes equally named cases, and tasks may run in parallel.
  const sorted = [...classes.keys()].toSorted().flatMap((key) => classes.get(key) ?? []);
  return { classes: sorted, running, hasCrashed, ...(isDamaged && { damage: 'the Gradle event file is damaged' }) };
}

function toCaseResult({ suite, name, method, status, ms, text }: Event, printed: string): JavaCase {
  const one = { suite, name, status, ms, ...(method && { method }) };
  return status === 'failed' ? { ...one, message: summaryOf(text), output: clipOutput(text + printed) } : one;
}

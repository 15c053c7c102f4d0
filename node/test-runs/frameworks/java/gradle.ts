import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../src/base/parse-json.ts';
import type { BatchResults, CaseResult, Test } from '../../../../src/testing/test.ts';
import { clipOutput } from '../../results/describe-case.ts';
import type { Framework, FrameworkRequest, StepResult } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { readStepLines } from '../common/step-files.ts';
import { summaryOf } from '../common/transcript.ts';
import { crashedCase, isHook, javaSuite, findOwningTest, formatSelection } from './java-suite.ts';

const GRADLE_INIT_SCRIPT = readFileSync(new URL('../plugins/quorate.gradle', import.meta.url), 'utf8');

/** A daemon serves the next batch of its worker, and ends soon after the run. */
const DAEMON_IDLE_MS = 20_000;
const FLAGS = [
  '--init-script "$QUORATE_TEST_BUILD/quorate.gradle"',
  '--console=plain',
  '--no-configuration-cache',
  `-Dorg.gradle.daemon.idletimeout=${DAEMON_IDLE_MS}`,
].join(' ');
const WORKER_HOME = '"$QUORATE_TEST_BUILD/gradle"';

const EVENT = z.object({
  kind: z.enum(['started', 'output', 'case', 'ended', 'complete']),
  task: z.string(),
  /** The outermost class. */
  owner: z.string(),
  suite: z.string().default(''),
  name: z.string().default(''),
  status: z.enum(['passed', 'failed', 'skipped']).default('passed'),
  ms: z.number().default(0),
  text: z.string().default(''),
});

type Event = z.infer<typeof EVENT>;

interface Progress {
  readonly results: Map<string, { ms: number; readonly cases: CaseResult[] }>;
  /** The class that has started last, until its task is complete. */
  last: Test | undefined;
  /** The tasks that have run to their end. Gradle also succeeds if it skips one, as when its classes are missing. */
  readonly complete: Set<string>;
  /** Since the last case. */
  printed: string;
  /** Failures that belong to no test. */
  readonly errors: string[];
}

export async function detectGradle({ command, name }: FrameworkRequest): Promise<Framework | null> {
  if (name !== 'gradle' && !/^gradlew?$/.test(basename(command[0] ?? ''))) return null;
  const words = command.filter((word) => !/^(?:-q|--quiet|--configuration-cache|--console=.*)$/.test(word));
  const gradle = `${shellWords(words)} ${FLAGS}`;
  return {
    name: 'gradle',
    startupMs: 3000,
    build: { script: buildScript(gradle), files: { 'quorate.gradle': GRADLE_INIT_SCRIPT } },
    run: (tests) => ({
      script: `[ ! -d ${WORKER_HOME} ] || export GRADLE_USER_HOME=${WORKER_HOME}\n${gradle} --offline --no-parallel`,
      files: { tests: formatSelection(tests) },
    }),
    ...javaSuite({
      readResults: readGradleEvents,
      selectorOf: (className, method) => ['--tests', method === null ? className : `${className}.${method}`],
    }),
  };
}

/** Java ignores `$HOME`, so the home of Gradle has to be named. Workers get only what was downloaded to it. */
function buildScript(gradle: string): string {
  return `set -e
cp "$QUORATE_TEST_IN/quorate.gradle" "$QUORATE_TEST_BUILD"
: >"$QUORATE_TEST_BUILD/list"
: >"$QUORATE_TEST_BUILD/facts"
[ -n "$QUORATE_TEST_CACHE" ] || exec ${gradle}
GRADLE_USER_HOME="$QUORATE_TEST_CACHE" ${gradle} --no-daemon
rm -rf "$QUORATE_TEST_CACHE/daemon"
mkdir -p ${WORKER_HOME}/caches
for part in caches/modules-2 wrapper jdks; do
  [ ! -d "$QUORATE_TEST_CACHE/$part" ] || cp -R "$QUORATE_TEST_CACHE/$part" ${WORKER_HOME}/$part
done`;
}

/** Reads what the init script has recorded. Failed tests do not change the exit code of such a run. */
export async function readGradleEvents(batch: readonly Test[], result: StepResult): Promise<BatchResults> {
  const { exitCode, output } = result;
  const progress: Progress = { results: new Map(), last: undefined, complete: new Set(), printed: '', errors: [] };
  const byTask = Map.groupBy(batch, ({ group }) => group);
  for await (const line of readStepLines(result, 'events')) {
    const event = EVENT.safeParse(parseJsonOrNull(line)).data ?? null;
    if (event === null) return { results: new Map(), problem: 'the Gradle event file is damaged' };
    applyEvent(progress, event, byTask.get(event.task) ?? []);
  }
  const { results, last, complete, errors } = progress;
  if (exitCode === 0) {
    // Helpers, abstract classes and those that a filter excludes have no events.
    for (const { id, group } of batch) if (complete.has(group)) results.getOrInsert(id, { ms: 0, cases: [] });
  } else if (exitCode === null) {
    if (last !== undefined) results.delete(last.id);
  } else if (last === undefined) errors.push(`Gradle ended with exit code ${exitCode}\n${output}`);
  else results.set(last.id, { ms: 0, cases: [crashedCase(last, output)] });
  return {
    results,
    ...(exitCode === null && last && { unfinished: { test: last.id } }),
    ...(errors.length > 0 && { error: errors.join('\n') }),
  };
}

function applyEvent(progress: Progress, event: Event, tests: readonly Test[]): void {
  const test = findOwningTest(tests, event.owner);
  const result = test && progress.results.getOrInsert(test.id, { ms: 0, cases: [] });
  switch (event.kind) {
    case 'started':
      progress.last = test;
      return;
    case 'output':
      progress.printed = clipOutput(progress.printed + event.text);
      return;
    case 'case':
      result?.cases.push(toCaseResult(event, progress.printed));
      if (result === undefined && event.status === 'failed') progress.errors.push(event.text);
      progress.printed = '';
      return;
    case 'ended':
      if (result !== undefined) result.ms += event.ms;
      return;
    case 'complete':
      progress.complete.add(event.task);
      progress.last = undefined;
  }
}

function toCaseResult({ suite, name, status, ms, text }: Event, printed: string): CaseResult {
  const one = { suite, name, status, ms };
  if (status !== 'failed') return one;
  return {
    ...one,
    message: summaryOf(text),
    output: clipOutput(text + printed),
    ...(isHook(one) && { outside: true }),
  };
}

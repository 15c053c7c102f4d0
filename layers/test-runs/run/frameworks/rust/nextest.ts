import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../../src/base/parse-json.ts';
import type { CaseResult, Test } from '../../../../../src/testing/test.ts';
import type { Framework, FrameworkRequest, Observer, TestStepResult } from '../common/framework.ts';
import { type FlagArities, shellWords, withoutFlags } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { withLogFiles, readStepLines } from '../common/step-files.ts';
import { appendLine } from '../common/transcript.ts';
import { cargoPrelude, updatesSnapshots } from './cargo.ts';
import { panicIn } from './libtest-output.ts';

/** The most tests in a batch. Each test is an argument, and macOS allows 1 MiB for all of them. */
const BATCH_TESTS = 1000;
const REPORTING = 'export NEXTEST_STATUS_LEVEL=skip NEXTEST_FAILURE_OUTPUT=immediate';
/**
 * A script that creates `target` as a real folder. nextest writes its JUnit file below `target`, which would otherwise
 * be a link to a folder outside of the project.
 */
const OWN_TARGET = '[ ! -f Cargo.toml ] || mkdir -p target';
const EVENT = /^ {0,12}(?:TRY \d+ )?([A-Z][A-Z\d +-]{0,15}) \[ *(?:([\d.]+)s)?\] (?:\([^)]*\))? *(\S+) +(\S.*)$/;
const PASSED = /^(?:PASS|LEAK|TIMEOUT-PASS|TMPASS)$/;

const LISTED = z.object({ 'filter-match': z.object({ status: z.string(), reason: z.string().optional() }) });
const LISTING = z.object({
  'rust-suites': z.record(z.string(), z.object({ testcases: z.record(z.string(), LISTED) })),
});

/** The flags that a batch replaces with its own values. */
const REPLACED: FlagArities = {
  '--color': 1,
  '--noTests': 1,
  '--statusLevel': 1,
  '--failureOutput': 1,
  '--noFailFast': 0,
  '--failFast': 0,
};
/** The flags that select tests. Batches drop them, because the listing has applied them. */
const FILTERS: FlagArities = { '-E': 1, '--filterset': 1, '--filterExpr': 1, '--partition': 1 };
/**
 * The flags that `run` accepts but `list` does not. With any other such flag, the listing fails and the command runs
 * whole.
 */
const OF_RUN: FlagArities = {
  '-j': 1,
  '--testThreads': 1,
  '--retries': 1,
  '--successOutput': 1,
  '--finalStatusLevel': 1,
  '--hideProgressBar': 0,
};
/**
 * Finds a limit on threads in the flags or the configuration. nextest applies such limits only to the tests of one
 * process.
 */
const LIMITS_THREADS = /^[ \t]*(?:test-group|threads-required)|(?: -j|test-threads)[ =]*1\b/m;

export async function detectNextest(request: FrameworkRequest): Promise<Framework | null> {
  const { command, name, folder } = request;
  const nextestIndex = command.indexOf('nextest');
  if (name !== 'nextest' && !/^cargo(?:-nextest)?$/.test(basename(command[0] ?? ''))) return null;
  if (nextestIndex === -1 || !['run', 'r'].includes(command[nextestIndex + 1] ?? '')) return null;
  const prelude = `${cargoPrelude(request)}\n${REPORTING}`;
  const observer: Observer = {
    step: (whole) => ({ script: `${prelude}\n${shellWords(whole)}` }),
    readCases: async (result) => [...(await readCases(result)).values()],
  };
  // A project need not have a configuration.
  const config = await readFile(join(folder, '.config/nextest.toml'), 'utf8').catch(() => '');
  const keepsReport = request.isFollowed === true && config.includes('junit');
  const isLimited = LIMITS_THREADS.test(`${command.join(' ')}\n${config}`);
  if (isLimited && !request.needsList)
    throw new NotDivided('its test groups or thread limits would not hold between workers', observer);
  const nextest = shellWords(command.slice(0, nextestIndex + 1));
  const args = withoutFlags(command.slice(nextestIndex + 2), REPLACED);
  const list = `${nextest} list -T json ${shellWords(withoutFlags(args, OF_RUN))} >"$QUORATE_TEST_OUT/list"`;
  return {
    name: 'nextest',
    // The estimate is high, because each further worker has to compile the project.
    startupMs: 10_000,
    usesCache: true,
    ownBuildFolder: 'target',
    batchTests: BATCH_TESTS,
    ...((await updatesSnapshots(request)) && { updatesFiles: true }),
    list: { script: `${prelude}\n${list}` },
    async readList(result) {
      const tests = await readList(result);
      if (result.exitCode !== 0 || tests.length === 0) throw new NotDivided('nextest lists no tests for it', observer);
      return isLimited ? tests.map((test) => ({ ...test, unit: 'all tests' })) : tests;
    },
    run(tests) {
      const words = [...tests.flatMap((test) => ['-E', exactFilter(test)]), ...withoutFlags(args, FILTERS)];
      const run = `NEXTEST_NO_TESTS=pass ${nextest} run --no-fail-fast ${shellWords(words)}`;
      return { script: `${keepsReport ? OWN_TARGET : ''}\n${prelude}\n${withLogFiles(run, 'command')}` };
    },
    async readResults(tests, result) {
      const ids = new Set(tests.map(({ id }) => id));
      const cases = (await readCases(result)).entries().filter(([id]) => ids.has(id));
      return { results: new Map(cases.map(([id, one]) => [id, { ms: one.ms, cases: [one] }])) };
    },
  };
}

/**
 * Returns the selected tests. Ignored tests are listed too, so that they count as skipped, unless there are no others.
 */
async function readList(result: TestStepResult): Promise<readonly Test[]> {
  const { data } = LISTING.safeParse(
    parseJsonOrNull((await Array.fromAsync(readStepLines(result, 'list'))).join('\n')),
  );
  const all = Object.entries(data?.['rust-suites'] ?? {}).flatMap(([suite, { testcases }]) =>
    Object.entries(testcases).map(([name, one]) => ({ suite, name, ...one['filter-match'] })),
  );
  if (!all.some(({ status }) => status === 'matches')) return [];
  return all
    .filter(({ status, reason }) => status === 'matches' || reason === 'ignored')
    .map(({ suite, name }) => ({ id: `${suite} ${name}`, suite, name, group: suite }));
}

function exactFilter({ suite, name }: Pick<Test, 'suite' | 'name'>): string {
  return `binary_id(=${suite}) & test(=${name?.replaceAll(/[\\),]/g, '\\$&')})`;
}

/**
 * Reads the cases from the log of nextest, because its JUnit file can be requested only in the configuration of the
 * project.
 */
async function readCases(result: TestStepResult): Promise<ReadonlyMap<string, CaseResult>> {
  const cases = new Map<string, CaseResult & { output: string }>();
  let current = { output: '' };
  for await (const line of readStepLines(result, 'command.log')) {
    if (line.startsWith('     Summary [')) break;
    const [, word = '', seconds, suite = '', name = ''] = EVENT.exec(line) ?? [];
    const verdict = PASSED.test(word) ? 'passed' : 'failed';
    const status = word === 'SKIP' ? 'skipped' : verdict;
    const reported = { suite, name, status, ms: Math.round(Number(seconds) * 1000) || 0, output: '' } as const;
    if (word === 'SKIP' || (seconds && !word.startsWith('SETUP'))) {
      // A retry by nextest replaces the earlier result.
      cases.set(`${suite} ${name}`, reported);
      current = reported;
    } else appendLine(current, line.replace(/^ {4}/, ''));
  }
  for (const one of cases.values().filter(({ status }) => status === 'failed'))
    Object.assign(one, { selector: ['-E', exactFilter(one)], message: panicIn(one.output) });
  return cases;
}

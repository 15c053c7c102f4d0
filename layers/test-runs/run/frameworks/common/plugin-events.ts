import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { z } from 'zod';
import { Rejection } from '../../../../../src/base/errors.ts';
import { parseJsonOrNull } from '../../../../../src/base/parse-json.ts';
import { type FoundTest, reportedAsListed } from '../../../../../src/testing/found-tests.ts';
import type { BatchResults, CaseResult, Test } from '../../../../../src/testing/test.ts';
import { clipOutput } from '../../results/describe-case.ts';
import type { TestStepResult } from './framework.ts';
import { linesIn } from './step-files.ts';

/** The exit codes of the frameworks and of make if tests have failed. mocha exits with their number, up to 255. */
const TESTS_FAILED = [1, 2];

const Text = z.string().transform((text) => clipOutput(stripVTControlCharacters(text)));
const Listed = z.object({
  id: z.string(),
  suite: z.string(),
  name: z.string().nullable(),
  group: z.string(),
  unit: z.string().exactOptional(),
  tags: z.array(z.string()).exactOptional(),
  isBroken: z.literal(true).exactOptional(),
});
const Case = z.object({
  suite: z.string(),
  name: z.string(),
  status: z.enum(['passed', 'failed', 'skipped']),
  ms: z.number(),
  file: z.string().exactOptional(),
  message: Text.transform((text) => text.trim().replace(/\n.*/s, '')).exactOptional(),
  output: Text.exactOptional(),
  selector: z.array(z.string()).exactOptional(),
  pattern: z.string().exactOptional(),
  origin: z.string().exactOptional(),
  attachments: z.array(z.object({ name: z.string(), path: z.string() })).exactOptional(),
  outside: z.literal(true).exactOptional(),
  isShared: z.literal(true).exactOptional(),
});

/**
 * The events that a plugin in the framework appends to `events.jsonl` as they happen. Unlike a report that is written
 * at the end, they survive a crash and show which test hangs.
 */
const Event = z.discriminatedUnion('event', [
  z.object({ event: z.literal('list'), tests: z.array(Listed) }),
  // A listing reports that the command stops after this many failed cases. Batches do not stop, because failures are
  // retried first.
  z.object({ event: z.literal('limit'), failures: z.number().positive() }),
  // A batch reports the tests that its process has found in its units. Its other events use these ids.
  z.object({ event: z.literal('selected'), tests: z.array(Listed.pick({ id: true, unit: true })) }),
  z.object({ event: z.literal('start'), test: z.string(), name: z.string().exactOptional() }),
  z.object({ event: z.literal('end'), test: z.string(), ms: z.number(), cases: z.array(Case) }),
  z.object({ event: z.enum(['error', 'problem']), text: Text }),
]);
type Event = z.infer<typeof Event>;
const DAMAGED: Event = { event: 'problem', text: 'the results file is truncated or damaged' };

/**
 * Returns the tests of all `list` events of a step.
 * @throws Rejection if the step has failed or has no such event
 */
export async function readList({ folder, exitCode }: TestStepResult): Promise<readonly Test[]> {
  if (exitCode !== 0) throw new Rejection('invalidRequest', `listing the tests failed with exit code ${exitCode}`);
  const lists = (await Array.fromAsync(eventsIn(folder))).filter((one) => one.event === 'list');
  if (lists.length > 0) return lists.flatMap(({ tests }) => tests);
  throw new Rejection(
    'invalidRequest',
    'the command did not list its tests; a script must pass its arguments and environment on to the framework',
  );
}

/** Returns the unit of each test, separately for each `list` event of a step. */
export async function listedUnits({ folder }: TestStepResult): Promise<readonly (readonly string[])[]> {
  const lists: string[][] = [];
  for await (const one of eventsIn(folder))
    if (one.event === 'list') lists.push(one.tests.map(({ id, unit = id }) => unit));
  return lists;
}

/** Returns the number of failed cases after which the listed command stops, or Infinity if it never does. */
export async function listedMaxFailures({ folder }: TestStepResult): Promise<number> {
  for await (const one of eventsIn(folder)) if (one.event === 'limit') return one.failures;
  return Infinity;
}

/** Returns the results of a batch from the events that its plugin has written so far. */
export async function readResults(tests: readonly Test[], step: TestStepResult): Promise<BatchResults> {
  const results = new Map<string, { ms: number; cases: CaseResult[] }>();
  const selections: (readonly FoundTest[])[] = [];
  const running = new Map<string, NonNullable<BatchResults['unfinished']>>();
  const notes: { error?: string; problem?: string } = {};
  for await (const entry of eventsIn(step.folder)) {
    if (entry.event === 'error' || entry.event === 'problem') notes[entry.event] ??= entry.text;
    else if (entry.event === 'selected') selections.push(entry.tests);
    else if (entry.event === 'start') {
      // A file whose parts alternate with those of others becomes the latest again.
      running.delete(entry.test);
      running.set(entry.test, { test: entry.test, ...(entry.name && { name: entry.name }) });
    } else if (entry.event === 'end') {
      const { ms, cases } = results.get(entry.test) ?? { ms: 0, cases: [] };
      for (const added of entry.cases) cases.push(added);
      results.set(entry.test, { ms: ms + entry.ms, cases });
      running.delete(entry.test);
    }
  }
  const unfinished = [...running.values()].at(-1);
  const read = reportedAsListed(tests, selections.flat(), { results, ...(unfinished && { unfinished }) });
  const failures = [...results.values()].flatMap(({ cases }) => cases.filter(isFailed)).length;
  const isOtherFailure =
    failures > 0 && !unfinished && ![...TESTS_FAILED, Math.min(failures, 255)].includes(step.exitCode ?? 0);
  return { ...read, ...(isOtherFailure && unexplainedExit(step)), ...notes };
}

export function isFailed({ status }: CaseResult): boolean {
  return status === 'failed';
}

/** Returns an error if a step has failed, for use when its tests give it no reason to fail. */
export function unexplainedExit({ exitCode, output }: TestStepResult): Pick<BatchResults, 'error'> {
  if (exitCode === 0 || exitCode === null) return {};
  return { error: `the command ended with exit code ${exitCode}, which no failed test explains\n${output}` };
}

async function* eventsIn(folder: string): AsyncGenerator<Event, void> {
  for await (const line of linesIn(join(folder, 'events.jsonl')))
    yield Event.safeParse(parseJsonOrNull(line)).data ?? DAMAGED;
}

import { durationOf } from './estimates.ts';
import type { History, Sample, Test, TestResult } from './test.ts';
import { hasFailure, type RecordedRun } from './verdicts.ts';

/** How often a test is repeated without its failed cases. Each time, other cases that depend on those may fail. */
const MAX_OMISSIONS = 5;

/** The state of one test in one pool. */
export interface TaskMember {
  readonly test: Test;
  readonly samples: readonly Sample[];
  /** The position of the test in the list of tests. */
  readonly position: number;
  readonly runs: RecordedRun[];
  usualMs: number | null;
  /** For each recheck of the test, the patterns of the cases that had failed just before. */
  readonly omitted: (readonly string[])[];
  /**
   * What the runs so far prove. `complete`: the test has run in a process that can hide no failure. `omittedTooMuch`:
   * the patterns of failed cases have also matched some that had passed.
   */
  evidence: 'none' | 'complete' | 'omittedTooMuch';
}

/** A unit in one pool: tests that are scheduled and retried together. */
export interface Task {
  /** The tests of the unit, in the order of the list. */
  members: readonly [TaskMember, ...TaskMember[]];
  /** The history of all these tests together. */
  readonly samples: readonly Sample[];
  /** For each run of the task, its batch and whether a test has failed. */
  readonly runs: { readonly batch: number; readonly hasFailed: boolean }[];
  /** The machines on which the task has failed. */
  readonly failedOn: Set<string>;
  /** The workers in which the task has failed. */
  readonly failedIn: Set<string>;
  /** The worker of each run that had no result, and was repeated. */
  readonly uncompletedOn: string[];
  /** Whether the whole suite must run, because the tests cannot be selected by their names. */
  runsWithSuite: boolean;
  /** For each type of device that has received the task, whether the task may be meant for that type. */
  readonly suits: Map<string, boolean>;
  /** The batch in which the task failed first, if other tasks there may have been the cause. */
  neighbours: readonly Task[] | null;
  /** Whether the task has failed with its neighbours, and passed without them. */
  passesAlone: boolean;
  /**
   * The state of the task's recheck: a further run without the failed tests and cases, which shows whether their
   * failure has hidden another error behind the same exit code. It is `due` until it is queued, and then `running`.
   */
  recheck: 'none' | 'due' | 'running';
  /** The number of runs that wait in the queue. */
  queued: number;
  /** The number of runs that are in a batch, which may itself be waiting. */
  batched: number;
  /** How often a worker may have started the task. */
  starts: number;
  retries: number;
  losses: number;
}

/** Groups tests into units, and returns the members of each in the order of the list. */
export function unitsOf(tests: readonly Test[], history: History): readonly Task['members'][] {
  const members = tests.map((test, position): TaskMember => {
    const samples = history(test);
    return { test, samples, position, runs: [], omitted: [], evidence: 'none', usualMs: durationOf(samples) };
  });
  return [...Map.groupBy(members, ({ test }) => test.unit ?? test).values()] as [TaskMember, ...TaskMember[]][];
}

export function newTask(members: Task['members'], queued: number): Task {
  const counts = { queued, batched: 0, starts: 0, retries: 0, losses: 0 };
  const samples = members.length === 1 ? members[0].samples : combinedSamples(members);
  return {
    members,
    samples,
    runs: [],
    failedOn: new Set(),
    failedIn: new Set(),
    uncompletedOn: [],
    runsWithSuite: false,
    suits: new Map(),
    neighbours: null,
    passesAlone: false,
    recheck: 'none',
    ...counts,
  };
}

/** Returns whether a further result is worth recording: it has failed, or has more cases than any earlier run. */
export function isWorthRecording({ runs }: TaskMember, result: TestResult): boolean {
  return hasFailure(result) || runs.every(({ cases }) => cases.length < result.cases.length);
}

/**
 * Returns the patterns of the cases that failed in a test's last run, or none unless it can run without all of them.
 */
export function failedPatterns({ runs }: TaskMember): readonly string[] {
  const patterns = runs.at(-1)?.cases.flatMap(({ status, pattern }) => (status === 'failed' ? [pattern] : [])) ?? [];
  return patterns.every((pattern) => pattern !== undefined) ? patterns : [];
}

/**
 * Returns the tests that can run without the failure of a task's last run: those that passed there or were not
 * reached, and those whose failed cases can be omitted. Returns none if that run did not fail.
 */
export function membersForRecheck({ members, runs }: Task): readonly TaskMember[] {
  const mayPass = (run: RecordedRun): boolean =>
    run.mayBeUnreached === true || (!hasFailure(run) && run.cases.some(({ status }) => status === 'passed'));
  if (!runs.at(-1)?.hasFailed) return [];
  // Omitting failed cases does not help if their names differ in each process.
  const mayOmit = (member: TaskMember): boolean =>
    failedPatterns(member).length > 0 && member.omitted.length < MAX_OMISSIONS;
  return members.filter((member) => member.runs.slice(-1).some(mayPass) || mayOmit(member));
}

/** Returns one sample for each earlier run of a unit, which adds up the first attempts of its tests. */
function combinedSamples(members: readonly TaskMember[]): readonly Sample[] {
  const runs = new Map<number, Sample>();
  for (const { samples } of members) {
    for (const [index, { at, ms, passed }] of samples.entries()) {
      if (samples[index - 1]?.at === at) continue;
      const sum = runs.get(at) ?? { ms: 0, passed: true };
      runs.set(at, { at, ms: sum.ms + ms, passed: sum.passed && passed });
    }
  }
  return [...runs.values()].sort((a, b) => a.at - b.at);
}

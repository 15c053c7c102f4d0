import { randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { enableCompileCache } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pino } from 'pino';
import { afterAll, beforeAll, onTestFinished } from 'vitest';
import type { JobId } from '../../../src/base/ids.ts';
import { type Isolation, ISOLATIONS } from '../../../src/jobs/isolation.ts';
import type { Assignment, RunnerEvent, RunnerSupervisor } from '../../../node/runner/protocol/ports.ts';
import {
  attemptLayout,
  runnerLayout,
  runnerRoot,
  type AttemptKey,
  type AttemptLayout,
} from '../../../node/platform/attempts/attempt-layout.ts';
import { endLeftGroups } from '../../../node/runner/cgroups/left-groups.ts';
import { identifyProcess, isAlive } from '../../../node/runner/processes/process-identity.ts';
import { readRunnerFile } from '../../../node/runner/folders/runner-file.ts';
import type { RunnerOptions } from '../../../node/runner/runner-options.ts';
import { createRunnerSupervisor } from '../../../node/worker/supervisor/supervisor.ts';
import type { SupervisorDependencies } from '../../../node/worker/supervisor/supervisor.ts';
import { removeFolder } from '../../support/temp-folder.ts';

// The runner processes that the tests start use it, too, and start in half the time.
enableCompileCache(join(import.meta.dirname, '../../../node_modules/.cache/quorate'));

export const silent = pino({ level: 'silent' });

export type Ended = Extract<RunnerEvent, { kind: 'ended' }>;

type Cleanup = () => Promise<void> | void;

/** The clean-ups of what several tests share. Null: the current test has its own. */
let shared: Cleanup[] | null = null;

export function cleanUp(cleanup: Cleanup): void {
  if (shared === null) onTestFinished(cleanup);
  else shared.push(cleanup);
}

/** Sockets need short paths; long ones have separate tests. */
const SHORT_BYTES = 48;

/** Removed at the end of the test, after its runner process was stopped. */
export function tempDataDir(): string {
  const base = Buffer.byteLength(tmpdir()) <= SHORT_BYTES ? tmpdir() : '/tmp';
  const dataDir = mkdtempSync(join(base, 'quorate-test-'));
  cleanUp(async () => {
    const file = readRunnerFile(runnerLayout(runnerRoot(dataDir)).lockFile);
    if (file !== null && isAlive(file)) {
      const supervisor = createRunnerSupervisor({ logger: silent }, { dataDir, runner: { graceMs: 100 } });
      process.kill(file.pid, 'SIGCONT');
      await supervisor.close('killJobs');
    }
    endLeftGroups(runnerRoot(dataDir));
    await removeFolder(dataDir);
  });
  return dataDir;
}

export interface TestNode {
  readonly dataDir: string;
  readonly supervisor: RunnerSupervisor;
  readonly events: readonly RunnerEvent[];
  /** The ways to run jobs that its machine offers, once all were tried. */
  readonly offered: Promise<readonly Isolation[]>;
  start(spec: Assignment['spec'], more?: Partial<Assignment>): AttemptKey;
  ended(key: AttemptKey): Promise<Ended>;
  /** Starts a job and waits for its end. */
  run(spec: Assignment['spec'], more?: Partial<Assignment>): Promise<Ended>;
  output(key: AttemptKey, stream?: 'stdout' | 'stderr'): string;
  layout(key: AttemptKey): AttemptLayout;
}

export type ConnectedNode = TestNode & Awaited<ReturnType<RunnerSupervisor['connect']>>;

/** The node's side of the runner, with the events that it received. */
export async function connectNode(
  dataDir: string,
  runner: Partial<RunnerOptions> = {},
  more: Partial<SupervisorDependencies> & { readonly answerMs?: number } = {},
): Promise<ConnectedNode> {
  const { answerMs, ...dependencies } = more;
  const supervisor = createRunnerSupervisor(
    { logger: silent, ...dependencies },
    {
      dataDir,
      runner: { graceMs: 300, successorWaitMs: 3_600_000, ...runner },
      ...(answerMs === undefined ? {} : { answerMs }),
    },
  );
  cleanUp(() => supervisor.close('keep'));
  const events: RunnerEvent[] = [];
  const offered = Promise.withResolvers<readonly Isolation[]>();
  supervisor.onEvent((event) => {
    if (event.kind === 'offers') offered.resolve(event.isolations);
    else events.push(event);
  });
  const connection = await supervisor.connect();
  const { isolations, missing } = connection;
  // What is tried already is not reported again.
  if (ISOLATIONS.every((way) => isolations.includes(way) || missing[way] !== undefined)) offered.resolve(isolations);
  const folder = runnerLayout(runnerRoot(dataDir)).attempts;
  const ended = (key: AttemptKey) =>
    until(() => events.find((event): event is Ended => event.kind === 'ended' && sameAttempt(event, key)));
  function start(spec: Assignment['spec'], rest: Partial<Assignment> = {}): AttemptKey {
    const assignment = { job: randomJob(), attempt: 1, spec, timeoutMs: null, idleTimeoutMs: null, env: {}, ...rest };
    supervisor.start(assignment);
    return { job: assignment.job, attempt: assignment.attempt };
  }
  return {
    ...connection,
    offered: offered.promise,
    dataDir,
    supervisor,
    events,
    start,
    ended,
    run: (spec, rest) => ended(start(spec, rest)),
    output: (key, stream = 'stdout') => readFileSync(attemptLayout(folder, key)[stream], 'utf8'),
    layout: (key) => attemptLayout(folder, key),
  };
}

/** One runner process for the tests of a file or group that do not disturb each other, because starting one takes longest. */
export function useSharedNode(
  runner: Partial<RunnerOptions> = {},
  prepare: (dataDir: string) => Promise<void> | void = () => {},
): () => ConnectedNode {
  let node: ConnectedNode;
  const cleanups: Cleanup[] = [];
  beforeAll(async () => {
    shared = cleanups;
    try {
      const dataDir = tempDataDir();
      await prepare(dataDir);
      node = await connectNode(dataDir, runner);
    } finally {
      shared = null;
    }
  });
  afterAll(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });
  return () => node;
}

export function sameAttempt(a: AttemptKey, b: AttemptKey): boolean {
  return a.job === b.job && a.attempt === b.attempt;
}

export function randomJob(): JobId {
  return randomUUID() as string as JobId;
}

/** Waits until the function returns a value, limited only by the timeout of the test. */
export async function until<Value>(look: () => Value | undefined | null | false): Promise<Value> {
  for (;;) {
    const value = look();
    if (value !== undefined && value !== null && value !== false) return value;
    await sleep(5);
  }
}

export function runs(pid: number): boolean {
  const identity = identifyProcess(pid);
  return identity !== null && isAlive(identity);
}

/** The pid that a job has written to a file in its outputs. */
export function pidIn(path: string): Promise<number> {
  return until(() => (existsSync(path) ? Number(readFileSync(path, 'utf8').trim()) || null : null));
}

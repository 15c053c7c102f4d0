import type { RunnerView } from '../../../../src/api/views/views.ts';
import { formatCount, formatSize } from '../../../../src/api/wording/format.ts';
import { runnerName, shortId } from '../../../../src/base/object-names.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { formatDuration } from '../../../../src/base/units.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError, UnreachableError } from '../../../../src/client/http/client-error.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { readDurationFlag } from '../../flags/flag-values.ts';
import { resolveId } from '../../flags/resolve-id.ts';
import { formatRunnerLabels } from '../../terminal/format-values.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { plain } from '../../terminal/plain-text.ts';
import { printReport } from '../../terminal/report-error.ts';
import { EXIT, type Result } from '../../terminal/result.ts';
import { listResult } from '../../terminal/table.ts';
import type { DRAIN, RUNNERS, UNDRAIN } from './cluster-commands.ts';

const HEADING = ['ID', 'STATE', 'JOBS', 'CPU FREE', 'MEMORY FREE', 'LOAD', 'LABELS'];
const OPTIONAL = ['LABELS', 'LOAD', 'MEMORY FREE', 'CPU FREE'];
const POLL_MS = 250;
const ANSWER_MS = 5_000;

export const runners: Action<typeof RUNNERS> = async (context, _, { pool, ...options }) => {
  const client = connect(context, options);
  const all = pool === undefined ? await client.runners.list() : await listPool(client, pool);
  // Scripts read the columns by position, so only a terminal gets a column for the name.
  if (context.stdout.isTerminal) {
    const rowOf = (one: RunnerView) => [one.id, runnerName(one) ?? '', ...runnerRow(one).slice(1)];
    return listResult(all, { heading: HEADING.toSpliced(1, 0, 'NAME'), rowOf, optional: OPTIONAL });
  }
  return listResult(all, { heading: HEADING, rowOf: runnerRow, optional: OPTIONAL });
};

async function listPool(client: QuorateClient, pool: string): Promise<readonly RunnerView[]> {
  let page = await client.runners.page({ pool });
  const all = [...page.items];
  while (page.nextCursor !== null) {
    page = await client.runners.page({ pool, cursor: page.nextCursor });
    all.push(...page.items);
  }
  return all;
}

export const drain: Action<typeof DRAIN> = async (context, { id: text }, { wait, timeout, ...options }) => {
  if (wait !== true && timeout !== undefined) throw new UsageError('--timeout requires --wait');
  const client = connect(context, options);
  const id = await resolveId(client, 'runner', text);
  if (wait !== true) return runnerResult(await client.runners.drain(id));
  const timeoutMs = timeout === undefined ? LIMITS.drainWaitMs : readDurationFlag('--timeout', timeout);
  const endsAt = performance.now() + timeoutMs;
  const report = (what: string, code: string, exitCode: number): Promise<number> =>
    printReport(context.stderr, { what, code, next: `quorate runner drain --wait ${id}`, exitCode }, context.format);
  const work = async (signal: AbortSignal): Promise<number> => {
    const runner = await waitForJobs(client, await client.runners.drain(id, { signal }), { endsAt, signal });
    await context.print(runnerResult(runner));
    if (runner.state === 'ready') return report(`the runner ${text} is no longer draining`, 'wrongState', EXIT.failed);
    if (runner.state === 'lost') return report(`the runner ${text} was lost with its jobs`, 'wrongState', EXIT.failed);
    if (runner.running.length === 0) return EXIT.done;
    const jobs = formatCount(runner.running.length, 'job');
    return report(`the runner ${text} still has ${jobs} after ${formatDuration(timeoutMs)}`, 'timedOut', EXIT.failed);
  };
  return untilInterrupted(context, work, (exitCode) =>
    report(`stopped waiting for the runner ${text}, which continues to drain`, 'interrupted', exitCode),
  );
};

/** Returns the runner once it has no jobs or is not draining, or as it was last seen before the deadline. */
async function waitForJobs(
  client: QuorateClient,
  first: RunnerView,
  { endsAt, signal }: { readonly endsAt: number; readonly signal: AbortSignal },
): Promise<RunnerView> {
  let runner = first;
  while (runner.state === 'draining' && runner.running.length > 0 && performance.now() < endsAt) {
    await sleep(Math.min(POLL_MS, endsAt - performance.now()), { signal });
    const answerTimeout = AbortSignal.timeout(ANSWER_MS);
    try {
      const read = { signal: AbortSignal.any([signal, answerTimeout]) };
      const isWorker = first.worker !== undefined;
      const all = isWorker
        ? (await client.runners.page({ id: first.id }, read)).items
        : await client.runners.list(read);
      // A worker leaves once it is drained. Any other runner that is missing was removed, and has lost its attempts.
      runner = all.find(({ id }) => id === first.id) ?? {
        ...runner,
        state: isWorker ? 'draining' : 'lost',
        running: [],
      };
    } catch (error) {
      // Nodes are often restarted while others drain, so temporary failures do not end the wait.
      const isTemporary = error instanceof UnreachableError || (error instanceof ApiError && error.retryable);
      if (!answerTimeout.aborted && !isTemporary) throw error;
    }
  }
  return runner;
}

export const undrain: Action<typeof UNDRAIN> = async (context, { id }, options) => {
  const client = connect(context, options);
  return runnerResult(await client.runners.undrain(await resolveId(client, 'runner', id)));
};

function runnerResult(runner: RunnerView): Result {
  const name = `${shortId(runner.id)} ${plain(runnerName(runner) ?? '')}`.trim();
  const state = `${runner.state}, ${formatCount(runner.running.length, 'job')} running`;
  const exitNote =
    runner.worker !== undefined && runner.state === 'draining'
      ? '; the worker exits once it is idle\nThe service quorate-worker does not start until you remove /var/lib/quorate-worker/drained'
      : '';
  return {
    value: runner,
    text: (columns) => (columns === null ? `${runner.id} ${state}` : `${name} ${state}${exitNote}`),
  };
}

function stateOf({ state, paused, stopped }: RunnerView): string {
  if (stopped !== undefined) return state === 'draining' ? 'draining, stopped' : 'stopped';
  return state === 'ready' && paused !== undefined ? `paused: ${paused.reason}` : state;
}

function runnerRow(runner: RunnerView): readonly string[] {
  const { id, running, free, total, load, labels, hosted, worker } = runner;
  const { name } = hosted ?? worker ?? {};
  const isCounted = hosted?.resources !== 'uncounted';
  return [
    name === undefined ? id : `${id} (${name})`,
    stateOf(runner),
    String(running.length),
    isCounted ? `${free.cpu} of ${total.cpu}` : '',
    isCounted ? `${formatSize(free.memory)} of ${formatSize(total.memory)}` : '',
    load === null ? '' : load.load1.toFixed(2),
    formatRunnerLabels(labels),
  ];
}

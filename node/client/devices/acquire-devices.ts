import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import { type GroupView, isFinalView, type JobView } from '../../../src/api/views/views.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { formatDuration } from '../../../src/base/units.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { ApiError, isClientError } from '../../../src/client/http/client-error.ts';
import { ANDROID_KIND } from '../../../src/resources/devices.ts';
import { describeEnd } from '../job-exit.ts';

const LEASE = formatDuration(LIMITS.holdLeaseMs);
const LONGEST_TIMER_MS = 2 ** 31 - 1;
const POLL_MS = 300;
const CAPACITY_POLL_MS = 2000;
/** How long to wait for the devices to be released. After that, the expiry of the lease releases them. */
const RELEASE_MS = 10_000;
/** The pause between rounds, in which the scheduler can give the released devices to jobs that wait for them. */
const GIVE_WAY_MS = 2000;
/**
 * How long a partial set of devices is held while the missing devices are busy. The time doubles each round, up to
 * `last`, and each round adds up to 100% of random jitter.
 */
const PATIENCE_MS = { first: 10_000, last: 300_000 };

export interface DevicesRequest {
  readonly count: number;
  /** The settings for the job that holds each device. */
  readonly spec: Pick<JobSpec, 'name' | 'project' | 'queue' | 'priority' | 'constraints'>;
  readonly timeoutMs: number;
  /** The time that replaces `PATIENCE_MS.first`. */
  readonly patienceMs?: number;
  readonly signal: AbortSignal;
  /** Receives the reason of a delay, whenever that changes. */
  readonly onNotice: (text: string) => void;
}

/** Running jobs that hold one device each. Disposal cancels them. */
export interface AcquiredDevices extends AsyncDisposable {
  readonly jobs: readonly JobView[];
}

/**
 * Waits until this program holds all the devices at once. They may be on several machines, so each needs its own job.
 * Two programs could then deadlock, each holding a part of what it needs. To prevent that, a program that gets only a
 * part releases it after a random time, and begins again.
 * @throws Rejection `infeasible` after the timeout; `wrongState` if a job fails or is cancelled
 */
export async function acquireDevices(client: QuorateClient, request: DevicesRequest): Promise<AcquiredDevices> {
  const timeout = AbortSignal.timeout(Math.min(request.timeoutMs, LONGEST_TIMER_MS));
  const signal = AbortSignal.any([request.signal, timeout]);
  let reason = 'the jobs that hold the devices have not started';
  let lastNotice: string | null = null;
  const onNotice = (text: string): void => {
    if (text !== lastNotice) request.onNotice(text);
    reason = text;
    lastNotice = text;
  };
  try {
    let patienceMs = request.patienceMs ?? PATIENCE_MS.first;
    for (;;) {
      await untilEnoughExist(client, { ...request, signal, onNotice });
      const acquired = await tryToAcquire(client, { ...request, signal, onNotice }, patienceMs * (1 + Math.random()));
      if (acquired !== null) return acquired;
      await sleep(GIVE_WAY_MS, { signal });
      patienceMs = Math.min(patienceMs * 2, PATIENCE_MS.last);
    }
  } catch (error) {
    if (!timeout.aborted) throw error;
    throw new Rejection('infeasible', `gave up after ${formatDuration(request.timeoutMs)}: ${reason}`);
  }
}

function holderSpec({ spec }: DevicesRequest): JobSpec {
  return {
    ...spec,
    command: ['sh', '-c', 'while sleep 3600; do :; done'],
    resources: { cpu: 0, custom: { [ANDROID_KIND]: 1 } },
    // The job is never retried, because a retry would get another device, without the installed apps and files.
    retry: 'never',
  };
}

/**
 * Waits until the cluster has enough matching devices, whether busy or not. A request that cannot be met must not keep
 * the existing devices from other users.
 */
async function untilEnoughExist(client: QuorateClient, request: DevicesRequest): Promise<void> {
  const { count, signal, onNotice } = request;
  const body = { ...holderSpec(request), infeasible: 'refuse' } as const;
  for (;;) {
    try {
      const { platforms } = await client.call('POST /v1/capacity', { body, repeat: 'always', signal });
      const existing = platforms.reduce((sum, { jobs }) => sum + jobs, 0);
      if (existing >= count) return;
      onNotice(`the cluster has only ${existing} of ${count} matching devices`);
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 'infeasible') throw error;
      onNotice(`no machine can run the job that holds a device: ${error.message}`);
    }
    await sleep(CAPACITY_POLL_MS, { signal });
  }
}

/** Makes one attempt to hold all the devices. Returns null if it has released them again. */
async function tryToAcquire(
  client: QuorateClient,
  request: DevicesRequest,
  patienceMs: number,
): Promise<AcquiredDevices | null> {
  const { count, spec, signal, onNotice } = request;
  const { groups, jobs } = client;
  await using cleanup = new AsyncDisposableStack();
  const group = await groups.create({ name: spec.name, project: spec.project, lease: LEASE }, { signal });
  cleanup.use(keepGroup(client, group));
  const holder = { ...holderSpec(request), group: group.id as GroupId };
  for (let submitted = 0; submitted < count; submitted++) await jobs.submit(holder, { signal });

  let giveWayAt = Infinity;
  for (;;) {
    await sleep(POLL_MS, { signal });
    const holders = await Array.fromAsync(jobs.all({ group: group.id }, { signal }));
    const ended = holders.find(isFinalView);
    if (ended?.state === 'lost') return null;
    if (ended !== undefined) throw new Rejection('wrongState', `the job ${ended.id} has ended: ${describeEnd(ended)}`);
    if (holders.filter(({ state }) => state === 'running').length === count) {
      const kept = cleanup.move();
      return { jobs: holders.toReversed(), [Symbol.asyncDispose]: () => kept.disposeAsync() };
    }
    const placed = holders.filter(({ attempts }) => attempts.length > 0).length;
    if (placed === count) continue;
    onNotice(`${count - placed} of ${count} devices are not free; see quorate job list --group ${group.id}`);
    if (placed > 0) giveWayAt = Math.min(giveWayAt, performance.now() + patienceMs);
    if (performance.now() >= giveWayAt) return null;
  }
}

/** Renews the lease until it is disposed, and then cancels the group. If either fails, the lease ends the jobs. */
function keepGroup({ groups }: QuorateClient, group: GroupView): AsyncDisposable {
  const stop = new AbortController();
  const renewing = groups.keepLease(group, { signal: stop.signal }).catch(ignoreClientError);
  return {
    async [Symbol.asyncDispose]() {
      stop.abort();
      await renewing;
      const signal = AbortSignal.timeout(RELEASE_MS);
      try {
        await groups.cancel(group.id, { signal });
        await groups.wait(group.id, { signal });
      } catch (error) {
        if (!signal.aborted) ignoreClientError(error);
      }
    },
  };
}

function ignoreClientError(error: unknown): void {
  if (!isClientError(error)) throw error;
}

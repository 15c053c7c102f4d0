import * as fc from 'fast-check';
import { rm } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { Applier, type ApplierListener, loadState } from '../../../../node/server/replica/applier.ts';
import { REPLICA_LIMITS } from '../../../../node/server/replica/limits.ts';
import type { JobsAmong, StateDigest, StateStore } from '../../../../node/server/storage/ports.ts';
import { createSnapshotInbox } from '../../../../node/server/storage/snapshot-inbox.ts';
import { openStateStore } from '../../../../node/server/storage/state-store.ts';
import type { Entry } from '../../../../raft/types.ts';
import { SYSTEM } from '../../../../src/access/auth.ts';
import { isFinal } from '../../../../src/jobs/job.ts';
import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import { encodeEntry } from '../../../../src/state/codec.ts';
import type { Command, Proposal } from '../../../../src/state/proposal.ts';
import { START } from '../../../src/builders.ts';
import { randomRuns } from '../../../support/random-runs.ts';
import { History, type Step, steps } from '../../../src/state/histories/history.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { candidatesFor, collect } from '../storage/state-builders.ts';
import { isAmong } from '../storage/state-model.ts';
import { newFolder } from '../storage/temp-folder.ts';

const COMPARE_EVERY = 9;

function proposal(sequence: number, ...commands: readonly Command[]): Proposal {
  return { principal: SYSTEM, origin: 'leader', sequence, commands };
}

/** The log of a random history in a cluster of level 2, whose leader has the members compared now and then. */
function logOf(history: readonly Step[]): readonly Entry[] {
  const played = new History();
  // At level 2, a replica stops at a command that it does not know.
  for (const step of history) if (step.kind !== 'garbage') played.take(step);
  const founding = proposal(
    1,
    { kind: 'createCluster', clusterId: 'cluster', auth: 'loopbackOpen' },
    { kind: 'raiseLevel', level: 2 },
  );
  const payloads = [{ at: START, proposals: [founding] }, ...played.entries];
  return payloads.map(({ at, proposals }, i) => {
    const compare = i % COMPARE_EVERY === 1 ? [proposal(i + 1, { kind: 'compareState', from: '' })] : [];
    return { kind: 'data', index: i + 1, term: 1, data: encodeEntry({ at, proposals: [...proposals, ...compare] }) };
  });
}

/** A replica with a real database. */
class Member {
  readonly digests = new Map<number, Promise<StateDigest>>();
  readonly #folder: string;
  #applier: Applier;

  static async open(): Promise<Member> {
    const folder = await newFolder();
    return new Member(folder, ...(await load(await openStateStore(folder))));
  }

  private constructor(folder: string, ...loaded: Awaited<ReturnType<typeof load>>) {
    this.#folder = folder;
    this.#applier = this.#start(...loaded);
  }

  apply(entries: readonly Entry[]): void {
    this.#applier.apply(entries);
  }

  /** Everything that waits to be written is written now, so that it is not written together with what follows. */
  async write(): Promise<void> {
    await this.#applier.store.firstToExpire(1);
  }

  async restart(): Promise<void> {
    await this.#settled();
    await this.#applier.close();
    this.#applier = this.#start(...(await load(await openStateStore(this.#folder))));
  }

  /** Replaces the state with a snapshot of itself. */
  async installSnapshot(): Promise<void> {
    await this.#settled();
    const dump = await this.#applier.store.dump();
    const received = await createSnapshotInbox(this.#folder).receive(dump.chunks);
    await dump.close();
    await this.#applier.close();
    this.#applier = this.#start(...(await load(await received.install())));
  }

  async end(): Promise<ReadonlyMap<number, StateDigest>> {
    const digests = await this.#settled();
    await expectCompleteLists(this.#applier.store);
    await this.#applier.close();
    await rm(this.#folder, { recursive: true });
    return digests;
  }

  async #settled(): Promise<ReadonlyMap<number, StateDigest>> {
    return new Map(await Promise.all([...this.digests].map(async ([index, digest]) => [index, await digest] as const)));
  }

  #start(state: Awaited<ReturnType<typeof loadState>>, store: StateStore): Applier {
    const listener: Partial<ApplierListener> = {
      results: () => undefined,
      changed: () => undefined,
      applied: () => undefined,
      compare: (from, index, key) => void this.digests.set(index, from.digest(key, new AbortController().signal)),
      fatal: (error) => expect.unreachable(String(error)),
    };
    return new Applier(state, store, listener as ApplierListener, { soon: setImmediate }, REPLICA_LIMITS);
  }
}

/** The lists of jobs that clients ask for come from an index of the database, which changes with each job. */
async function expectCompleteLists(store: StateStore): Promise<void> {
  const jobs = await collect(store.jobs(null));
  const lists = jobs.flatMap((job): JobsAmong[] => [
    ...(isFinal(job) ? [{ by: 'finalState', value: job.state } as const] : []),
    ...(job.plan.group === null ? [] : [{ by: 'group', value: job.plan.group } as const]),
    ...(job.plan.parent === null ? [] : [{ by: 'parent', value: job.plan.parent } as const]),
    ...(job.plan.queue === DEFAULT_NAME ? [] : [{ by: 'queue', value: job.plan.queue } as const]),
    ...(job.schedule === undefined ? [] : [{ by: 'schedule', value: job.schedule.name } as const]),
  ]);
  for (const among of new Map(lists.map((list) => [`${list.by} ${list.value}`, list])).values()) {
    expect(await collect(store.jobsAmong(among, null))).toEqual(jobs.filter((job) => isAmong(job, among)));
  }
  const live = jobs.filter((job) => !isFinal(job));
  expect(await candidatesFor(store, { state: ['queued'] })).toEqual(live);
  const inDefaultQueue = jobs.filter((job) => !isFinal(job) || job.plan.queue === DEFAULT_NAME);
  expect(await candidatesFor(store, { queue: DEFAULT_NAME })).toEqual(inDefaultQueue);
  expect((await store.firstToExpire(jobs.length + 1)).map(({ id }) => id).toSorted()).toEqual(
    jobs.flatMap((job) => (isFinal(job) ? [job.id] : [])).toSorted(),
  );
}

async function load(store: StateStore) {
  return [await loadState(store, STATE_LAYERS), store] as const;
}

it('members that apply the same log have equal digests, however they write and load their state', async () => {
  await fc.assert(
    fc.property(steps, async (history) => {
      const log = logOf(history);
      const [steady, restless] = await Promise.all([Member.open(), Member.open()]);
      steady.apply(log);
      for (const entry of log) {
        restless.apply([entry]);
        if (entry.index % 4 === 0) await restless.write();
        if (entry.index === Math.floor(log.length / 3)) await restless.restart();
        if (entry.index === Math.floor((log.length * 2) / 3)) await restless.installSnapshot();
      }
      const expected = await steady.end();
      expect(expected.size).toBe(Math.ceil((log.length - 1) / COMPARE_EVERY));
      expect(new Set([...expected.values()].map(({ tables }) => tables['cluster'])).size).toBe(expected.size);
      expect(await restless.end()).toEqual(expected);
    }),
    { numRuns: randomRuns(5) },
  );
});

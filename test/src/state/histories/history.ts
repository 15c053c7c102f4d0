import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect } from 'vitest';
import { type Principal, SYSTEM } from '../../../../src/access/auth.ts';
import { apply } from '../../../../src/state/apply.ts';
import { levelOf } from '../../../../src/state/tables/cluster-level.ts';
import { decodeEntry, decodeRecord, encodeEntry, encodeRecord } from '../../../../src/state/codec.ts';
import type { Command, EntryPayload, Proposal } from '../../../../src/state/proposal.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import type { StateRecord } from '../../../../src/state/tables/tables.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { LOCAL, picture, setQueue } from '../../builders.ts';
import { ATTEMPT_STEPS } from './attempt-steps.ts';
import { CLUSTER_STEPS } from './cluster-steps.ts';
import { JOB_STEPS } from './job-steps.ts';
import { PIPELINE_STEPS } from './pipeline-steps.ts';
import { Promises } from './promises.ts';
import { finishAllJobs } from './recovery.ts';
import { SCHEDULE_STEPS } from './schedule-steps.ts';
import { TEST_RUN_STEPS } from './test-run-steps.ts';
import { TIME_STEPS } from './time-steps.ts';
import { type Draw, pick, type StepKind, World } from './world.ts';

const STEPS: Readonly<Record<string, StepKind>> = {
  ...JOB_STEPS,
  ...ATTEMPT_STEPS,
  ...SCHEDULE_STEPS,
  ...CLUSTER_STEPS,
  ...TIME_STEPS,
  ...PIPELINE_STEPS,
  ...TEST_RUN_STEPS,
  garbage: { by: 'cluster', weight: 1, commands: garbage },
};
/** `repeat`: an earlier proposal comes once more. `reload`: the replica starts from its database. */
const KINDS: readonly string[] = [
  'repeat',
  'reload',
  ...Object.entries(STEPS).flatMap(([kind, { weight }]) => Array.from({ length: weight }, () => kind)),
];

/** To compare the whole states takes as long as everything else. */
const PICTURE_EVERY = 4;

export interface Step extends Draw {
  readonly kind: string;
  /** The time that passes before it. */
  readonly ms: number;
}

export const steps = stepsOf(KINDS);

/** Histories at the latest level in which a third of the steps concern pipelines and test runs. */
export const stepsWithPipelines = stepsOf([
  ...KINDS,
  ...Object.keys({ ...PIPELINE_STEPS, ...TEST_RUN_STEPS }).flatMap((kind) => Array.from({ length: 7 }, () => kind)),
]).map((later) => [{ kind: 'raiseLevel', n: 0, m: 0, ms: 0 }, ...later]);

function stepsOf(kinds: readonly string[]): fc.Arbitrary<Step[]> {
  return fc.array(
    fc.record({
      kind: fc.constantFrom(...kinds),
      n: fc.nat({ max: 1_000_000 }),
      m: fc.nat({ max: 1_000_000 }),
      ms: fc.nat({ max: 5_000 }),
    }),
    { minLength: 20, maxLength: 150, size: 'max' },
  );
}

/**
 * A random history of a cluster: what clients, runners and leaders propose, in any order, repeated and late. Two replicas
 * apply the same entries, and only one of them is reloaded now and then.
 */
export class History {
  readonly world = new World();
  /** What was applied after the cluster was created, from index 2 on. */
  readonly entries: EntryPayload[] = [];
  readonly #twin = new ClusterState(STATE_LAYERS);
  readonly #promises = new Promises();
  readonly #proposals: Proposal[] = [];
  #sequence = 1_000_000;

  constructor() {
    const { replica } = this.world;
    const founding: Command = { kind: 'createCluster', clusterId: 'cluster', auth: 'loopbackOpen' };
    const proposal = { principal: SYSTEM, origin: 'test', sequence: 1, commands: [founding] };
    apply(this.#twin, { at: replica.at, proposals: [proposal] }, 1);
    replica.index = 1;
    const commands = ['default', 'a'].map((name) => setQueue(name, { preemption: 'requeue' }));
    this.#apply([{ principal: LOCAL, origin: 'test', sequence: 999_999, commands }]);
  }

  take({ kind, n, m, ms }: Step): void {
    const { replica } = this.world;
    replica.at += ms;
    const step = STEPS[kind];
    if (kind === 'reload') replica.reload(throughBytes);
    else if (step === undefined) this.#apply([pick(this.#proposals, n)].filter((proposal) => proposal !== undefined));
    else this.#propose(step.by === 'client' ? LOCAL : SYSTEM, step.commands(this.world, { n, m }), m);
  }

  /** The history ends with a replica that starts from its database, and then with a healthy cluster. */
  end(): void {
    this.world.replica.reload(throughBytes);
    expectEqual(picture(this.#twin), picture(this.world.replica.state));
    finishAllJobs(this.world, (by, commands) => this.#propose(by === 'client' ? LOCAL : SYSTEM, commands, 0));
    this.#promises.end(this.world.replica);
  }

  #propose(principal: Principal, commands: readonly Command[], m: number): void {
    this.#sequence += 1 + (m % 3);
    this.#apply([{ principal, origin: `node-${m % 3}`, sequence: this.#sequence, commands }]);
  }

  #apply(proposals: readonly Proposal[]): void {
    const { replica } = this.world;
    for (const proposal of proposals) if (!this.#proposals.includes(proposal)) this.#proposals.push(proposal);
    const entry = decodeEntry(encodeEntry({ at: replica.at, proposals }));
    this.entries.push(entry);
    const results = replica.apply(entry.proposals);
    const twin = apply(this.#twin, entry, replica.index);
    expectEqual(
      twin.results.map((answer) => answer.results),
      results,
    );
    expectEqual(twin.events, replica.last.events);
    expectEqual(sorted(twin.changes), sorted(replica.last.changes));
    if (replica.index % PICTURE_EVERY === 0) expectEqual(picture(this.#twin), picture(replica.state));
    this.#promises.check(replica);
  }
}

/** Like `toEqual`, which takes several times as long for values that are equal, as they nearly always are. */
function expectEqual(actual: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(actual, expected)) expect(actual).toEqual(expected);
}

/** Above level 1, a command of an unknown kind is one of a newer program, which stops a replica. */
function garbage({ replica }: World, { n, m }: Draw): Command[] {
  const unknown: readonly unknown[] = [false, 7, [], {}, { kind: 'toString' }];
  const malformed: readonly unknown[] = [{ kind: 'submit' }, { kind: 'ended', job: 1 }];
  const values = levelOf(replica.state) === 1 ? [...unknown, ...malformed] : malformed;
  return [pick(values, n), pick(values, m), { kind: 'clock' }] as Command[];
}

function throughBytes(record: StateRecord): StateRecord {
  if (record.value === null) return record;
  const value = decodeRecord(record.table, encodeRecord(record.table, record.value as never));
  return { ...record, value } as StateRecord;
}

function sorted(changes: readonly StateRecord[]): readonly StateRecord[] {
  const keys = changes.map(({ table, key }) => `${table} ${key}`);
  expect(new Set(keys).size).toBe(keys.length);
  return changes.toSorted((a, b) => (`${a.table} ${a.key}` < `${b.table} ${b.key}` ? -1 : 1));
}

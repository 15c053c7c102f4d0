import type { GroupId, Incarnation, NodeId } from '../../../../src/base/ids.ts';
import { type FinalJob, type Job, type LiveJob } from '../../../../src/jobs/job.ts';
import { KEEPS_RESOURCE_GROUP_LABEL } from '../../../../src/jobs/kept-resource-group.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import type { PurgedJob } from '../../../../src/state/commands/purge.ts';
import { isLive } from '../../../../src/state/tables/state.ts';
import { groupId, jobId, submit, TestReplica } from '../../builders.ts';

const KEEPS_RESOURCE_GROUP = { labels: { [KEEPS_RESOURCE_GROUP_LABEL]: 'true' }, retry: { max: 2 } };

/** Numbers that were drawn first and mean something only against the state of the moment. */
export interface Draw {
  readonly n: number;
  readonly m: number;
}

/** A kind of step of a history. */
export interface StepKind {
  readonly by: 'client' | 'cluster';
  /** How often it is drawn, compared with others. */
  readonly weight: number;
  readonly commands: (world: World, draw: Draw) => readonly Command[];
}

export const pick = <Value>(values: readonly Value[], n: number): Value | undefined => values[n % values.length];

export const SPECS: readonly Partial<JobSpec>[] = [
  {},
  { resources: { cpu: 3, custom: { license: 1 } } },
  { priority: 90, project: 'team', constraints: ['zone == a'] },
  { retry: 'never', queue: 'a', project: 'team/a' },
  { queue: 'a', project: 'p' },
  { queue: 'b', resources: { cpu: 0 } },
  { constraints: ['executor == fleet'] },
  { resources: { cpu: 5 }, infeasible: 'refuse' },
  { retry: { max: 2, backoff: { initial: '1s' }, lostMax: 1 }, queueTimeout: '3s' },
];

/** The replica that a history is about, and what its clients, runners and leaders remember. */
export class World {
  readonly replica = TestReplica.founded();
  /** Reports of ends, which runners may send again. */
  readonly ended: Command[] = [];
  /** Final jobs as leaders read them before they purge. */
  readonly read: { readonly job: PurgedJob; readonly at: number }[] = [];
  /** Commands of firings, which late leaders may propose again. */
  readonly firings: Command[] = [];
  /** The groups that were created for pipelines. */
  readonly pipelines: GroupId[] = [];
  /** What drivers have computed, which may arrive late. */
  readonly summaries: Command[] = [];
  #submitted = 0;
  /** How far the clocks of the members are ahead. */
  #aheadMs = 0;
  /** Whether the leader has looked for deadlines that were computed while the time of the log was ahead. */
  deadlines: 'unchecked' | 'checked' = 'unchecked';
  /** The numbers of the groups that histories use at the moment. */
  readonly #groups = [0, 1, 2];

  /** The number of the last job that was submitted. */
  get submitted(): number {
    return this.#submitted;
  }

  /** The number of a new job. Ids are made for one proposal and used in no other. */
  nextJob(): number {
    this.#submitted += 1;
    return this.#submitted;
  }

  /** One that has an attempt; more often one that is being stopped, if there are any. */
  liveJob({ n, m }: Draw): LiveJob | undefined {
    const live = [...this.replica.state.jobs.values()].filter((job) => isLive(job));
    const stopping = live.filter(({ preempt }) => preempt !== undefined);
    return pick(stopping.length > 0 && m % 2 === 0 ? stopping : live, n);
  }

  /** One of three runners. A removed one never comes back: the three move on with each. */
  runner({ n }: Draw): { readonly runner: NodeId; readonly incarnation: Incarnation } {
    const { removed, runners } = this.replica.state;
    const runner = `runner-${(n % 3) + removed.size}` as NodeId;
    return { runner, incarnation: runners.get(runner)?.incarnation ?? ('none' as Incarnation) };
  }

  /** One of two runners that are no members. */
  hosted({ n }: Draw): { readonly runner: NodeId; readonly incarnation: Incarnation } {
    const runner = `hosted-${n % 2}` as NodeId;
    return { runner, incarnation: this.replica.state.runners.get(runner)?.incarnation ?? ('none' as Incarnation) };
  }

  /** One of three groups. */
  group(n: number): GroupId {
    return groupId(this.#groups[n % 3]!);
  }

  /** The number of a new group if the former one has expired, because ids are used once. */
  newGroup(n: number): number {
    const former = this.#groups[n % 3]!;
    const isGone = this.replica.disk.get(`group ${groupId(former)}`)?.value === null;
    return isGone ? (this.#groups[n % 3] = former + 3) : former;
  }

  setClocksAhead(ms: number): void {
    this.#aheadMs += ms;
    this.replica.at += ms;
  }

  correctClocks(): void {
    this.replica.at -= this.#aheadMs;
    this.#aheadMs = 0;
  }

  finalJobs(): FinalJob[] {
    const records = [...this.replica.disk.values()].map(({ value }) => value);
    return records.filter((value): value is FinalJob => value !== null && 'finalAt' in value);
  }

  submit(
    n: number,
    placement: { readonly runner: NodeId; readonly incarnation: Incarnation } | null,
    spec: Partial<JobSpec> | null = null,
  ): Command {
    const number = this.nextJob();
    const idempotency = n % 5 === 1 ? { key: `k${n % 4}`, bodyHash: `h${n % 2}` } : null;
    const written = spec ?? this.#spec(n);
    const command = { ...submit(number, { spec: written, placement, idempotency }), ...this.#outcomes(written) };
    return n % 7 === 2 ? ({ ...command, shareKey: `share${n % 3}` } as Command) : command;
  }

  /** What the proposer of a job read about the jobs that it depends on. */
  #outcomes({ dependsOn = [] }: Partial<JobSpec>): object {
    if (dependsOn.length === 0) return {};
    const ends = this.finalJobs().filter(({ id }) => dependsOn.some(({ job }) => job === id));
    return { outcomes: ends.map(({ id, state }) => ({ job: id, state })) };
  }

  /** Up to five of the jobs that were submitted last. */
  dependencies(n: number): NonNullable<JobSpec['dependsOn']> {
    if (this.#submitted === 0) return [];
    const first = Math.max(1, this.#submitted - 8);
    const numbers = Array.from({ length: 1 + (n % 5) }, (_, i) => first + ((n + i) % (this.#submitted - first + 1)));
    return [...new Set(numbers)].map((number, i) => {
      return { job: jobId(number), on: pick(['finished', 'succeeded', 'finished', 'failed'] as const, (n >> 4) + i)! };
    });
  }

  #spec(n: number): Partial<JobSpec> {
    const near = jobId(1 + (n % Math.max(this.#submitted - 2, 1)));
    const ties: readonly Partial<JobSpec>[] = [
      {},
      {},
      { dependsOn: [{ job: near, on: pick(['succeeded', 'failed', 'finished'] as const, n) ?? 'finished' }] },
      { parent: near, detach: n % 4 === 0, ...(n % 5 === 0 && { awaitedBy: jobId(1 + (n % 3)) }) },
      { group: this.group(n), ...(n % 2 === 0 && { resourceGroup: 'one' }), ...(n % 4 === 0 && KEEPS_RESOURCE_GROUP) },
      { resourceGroup: 'one', priority: n % 100, ...(n % 3 === 0 && KEEPS_RESOURCE_GROUP) },
      { priority: n % 100 },
    ];
    return { ...pick(SPECS, n), ...pick(ties, n >> 3) };
  }
}

export function numberOf(job: Job): number {
  return Number(job.id.slice(-12));
}

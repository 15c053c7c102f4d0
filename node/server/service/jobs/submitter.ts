import { isDeepStrictEqual } from 'node:util';
import type { Identity } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { batchBase, type JobId } from '../../../../src/base/ids.ts';
import { isRefusal, type Refusal, refuse } from '../../../../src/base/refusal.ts';
import { PROTECTED_LABEL } from '../../../../src/jobs/caches.ts';
import { imagesOf, withImageNames } from '../../../../src/jobs/isolation.ts';
import type { Job, Placement } from '../../../../src/jobs/job.ts';
import { planOf } from '../../../../src/jobs/plan.ts';
import { LOCAL_CHANGES_LABEL } from '../../../../src/jobs/ref-trust.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { withDefaultProject } from '../../../../src/projects/project-names.ts';
import { type LoadOf, placeOne } from '../../../../src/scheduling/index.ts';
import {
  type ClusterState,
  type Command,
  type CommandResult,
  type Idempotency,
  identify,
} from '../../../../src/state/index.ts';
import {
  type BatchKey,
  idempotencyKey,
  withoutPartsOfTrust,
  withoutPoolConstraint,
} from '../../../../src/state/member.ts';
import type { ReuseContent } from '../../../blobs/index.ts';
import { newId } from '../../../platform/new-id.ts';
import type { Member } from '../../member/member.ts';
import type { Tracer } from '../../traces/tracer.ts';
import type { HeapRoom } from '../cluster/heap-room.ts';
import { EndedDependencies, type KnownEnds } from './ended-dependencies.ts';
import { InputSelector } from './input-selector.ts';
import type { JobStore } from './job-store.ts';
import { SubmissionRounds } from './submission-rounds.ts';

export type SubmitResult =
  | {
      readonly ok: true;
      readonly id: JobId;
      /** Whether the job comes from an earlier submission under the same key. */
      readonly existed: boolean;
    }
  | Refusal;

export interface SubmitItem {
  /** Set by callers that refer to the job before it exists. It must never have been used for another job. */
  readonly id?: JobId;
  readonly spec: JobSpec;
  readonly idempotency: Idempotency | null;
  /** Set if the key of `idempotency` belongs to the group of the job. Otherwise it belongs to the caller. */
  readonly keyScope?: 'group';
  /** Replaces `idempotency` for a line of a batch that is sent under a key. */
  readonly batch?: BatchKey;
  /**
   * Identifies equal work: if a job with the same key is not final, this submission waits for that job instead of
   * creating one.
   */
  readonly shareKey?: string;
}

/** The most characters of JSON in the submissions that are proposed together. */
const PROPOSAL_CHARACTERS = 1024 * 1024;

/** The items with `inputs.only` applied, or why that has failed. */
type Selected = readonly (SubmitItem | Refusal)[];

export interface SubmitterDependencies {
  readonly jobs: JobStore;
  readonly room: Pick<HeapRoom, 'expectRoom'>;
  /** Returns how much busier a machine is than the state says. */
  readonly loadOf: LoadOf;
  readonly content: Pick<ReuseContent, 'select'>;
  readonly tracer?: Pick<Tracer, 'originOf'> | null;
}

type NewJob = SubmitItem & { readonly id: JobId };

/** Turns submissions into commands of the log. */
export class Submitter {
  readonly #member: Member;
  readonly #dependencies: SubmitterDependencies;
  readonly #rounds = new SubmissionRounds();
  readonly #endedDependencies: EndedDependencies;
  /** The last selection of files that is under way for a request. Later parts of its batch must not overtake it. */
  readonly #selections = new WeakMap<Identity, Promise<Selected>>();

  constructor(member: Member, dependencies: SubmitterDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
    this.#endedDependencies = new EndedDependencies({ replica: member.replica, jobs: dependencies.jobs });
  }

  /**
   * Submits jobs, and resolves with the results in order once a quorum has all of them.
   * @param traceparent the request's header of that name
   */
  submit(identity: Identity, items: readonly SubmitItem[], traceparent?: unknown): Promise<readonly SubmitResult[]> {
    const earlier = this.#selections.get(identity);
    if (earlier === undefined && items.every(({ spec }) => spec.inputs?.only === undefined))
      return this.#submit(identity, items, traceparent);
    const select = (): Promise<Selected> => this.#select(identity, items);
    const selection = earlier?.then(select, select) ?? select();
    this.#selections.set(identity, selection);
    return this.#submitSelected(identity, selection, traceparent);
  }

  async #select(identity: Identity, items: readonly SubmitItem[]): Promise<Selected> {
    const selector = new InputSelector(this.#dependencies.content, identity);
    const selected: (SubmitItem | Refusal)[] = [];
    for (const item of items) {
      const spec = await selector.select(withDefaultProject(identity, item.spec)).catch(refusalOrThrow);
      selected.push(isRefusal(spec) ? spec : { ...item, spec });
    }
    return selected;
  }

  async #submitSelected(
    identity: Identity,
    selection: Promise<Selected>,
    traceparent: unknown,
  ): Promise<readonly SubmitResult[]> {
    let selected: Selected;
    try {
      selected = await selection;
    } finally {
      if (this.#selections.get(identity) === selection) this.#selections.delete(identity);
    }
    const accepted = selected.filter((item): item is SubmitItem => !isRefusal(item));
    const results = (accepted.length === 0 ? [] : await this.#submit(identity, accepted, traceparent)).values();
    return selected.map((item) => (isRefusal(item) ? item : (results.next().value as SubmitResult)));
  }

  #submit(identity: Identity, items: readonly SubmitItem[], traceparent: unknown): Promise<readonly SubmitResult[]> {
    return this.#rounds.run(items.length, async () => {
      const jobs = items.map((item) => this.#complete(identity, item, traceparent));
      this.#dependencies.room.expectRoom(jobs.map(({ spec }) => spec));
      const propose = (some: readonly NewJob[], ends: KnownEnds) => this.#propose(identity, some, ends);
      const results = await this.#endedDependencies.proposeWithEnds(identity, jobs, propose);
      return this.#checkRepeatedBatch(jobs, results);
    });
  }

  /** Adds the id, the project and the trace. A job that another job submits becomes its child. */
  #complete(identity: Identity, item: SubmitItem, traceparent: unknown): NewJob {
    const parent = identity.principal.job?.id;
    const spec = withDefaultProject(identity, parent === undefined ? item.spec : { parent, ...item.spec });
    const origin = this.#dependencies.tracer?.originOf(spec, traceparent);
    return { ...item, id: item.id ?? (newId() as JobId), spec, ...origin };
  }

  async #propose(identity: Identity, jobs: readonly NewJob[], ends: KnownEnds): Promise<readonly SubmitResult[]> {
    const { principal, isLent } = identity;
    const commands = jobs.map((job): Command => {
      const placement = jobs.length === 1 ? this.#suggestPlacement(job.spec) : null;
      const outcomes = job.spec.dependsOn?.flatMap((dependency) => ends.get(dependency.job) ?? []) ?? [];
      const origin = isLent && this.#isForVerifiedGroup(job.spec) && ({ byCluster: true } as const);
      return { kind: 'submit', ...job, placement, ...(outcomes.length > 0 && { outcomes }), ...origin };
    });
    const proposals = splitBySize(commands).map((part) => this.#member.replica.propose(principal, part));
    return (await Promise.all(proposals)).flat().map((result, i) => toSubmitResult(result, jobs[i] as NewJob));
  }

  #isForVerifiedGroup({ group }: JobSpec): boolean {
    return group !== undefined && this.#member.replica.state.groups.get(group)?.trust !== undefined;
  }

  /** Chooses a runner by the state of this node. If it has no room when the command is applied, the job is queued. */
  #suggestPlacement(spec: JobSpec): Placement | null {
    const { replica } = this.#member;
    const { loadOf } = this.#dependencies;
    const plan = planOf(spec);
    if (spec.reuse !== undefined || (plan.notBefore !== null && plan.notBefore > Date.now())) return null;
    return placeOne(replica.state, plan, Math.random, loadOf, spec);
  }

  /** Returns the id from which the ids of the lines of a batch with this idempotency key are derived. */
  async batchBase({ principal }: Identity, key: string): Promise<JobId> {
    await this.#member.replica.barrier();
    const { state } = this.#member.replica;
    const caller = identify(state, principal, state.cluster?.clock ?? 0);
    const known = isRefusal(caller) ? undefined : state.idempotency.get(idempotencyKey(state, caller, key));
    return known !== undefined && 'batch' in known ? known.batch : batchBase(newId() as JobId);
  }

  async #checkRepeatedBatch(
    jobs: readonly NewJob[],
    results: readonly SubmitResult[],
  ): Promise<readonly SubmitResult[]> {
    if (jobs.every(({ batch }) => batch === undefined)) return results;
    return Promise.all(results.map((result, i) => this.#checkRepeatedLine(jobs[i] as NewJob, result)));
  }

  /** Checks that a line which was already accepted under the key of its batch is the same job. */
  async #checkRepeatedLine(item: NewJob, result: SubmitResult): Promise<SubmitResult> {
    if (item.batch === undefined || !result.ok || !result.existed) return result;
    const job = await this.#dependencies.jobs.find(result.id);
    const field = 'Idempotency-Key';
    if (job === null) {
      const message = `the job ${result.id}, which was created from this line with the same key, has ended and was purged`;
      return { ok: false, code: 'gone', message, field };
    }
    // If the job has another id than planned, the ids that it depends on differ as well, so the specs cannot be
    // compared.
    if (result.id !== item.id || isSameSubmission(this.#member.replica.state, job, item.spec)) return result;
    const message = `line ${item.batch.line} differs from the earlier batch with the same key`;
    return { ok: false, code: 'idempotencyConflict', message, field };
  }
}

/** Splits the commands into several proposals of limited size, because an entry of the log is sent as a whole. */
function splitBySize(commands: readonly Command[]): readonly (readonly Command[])[] {
  if (commands.length === 1) return [commands];
  const parts: Command[][] = [];
  let room = 0;
  for (const command of commands) {
    const characters = JSON.stringify(command).length;
    const last = parts.at(-1);
    if (last === undefined || characters > room) {
      parts.push([command]);
      room = PROPOSAL_CHARACTERS - characters;
    } else {
      last.push(command);
      room -= characters;
    }
  }
  return parts;
}

function refusalOrThrow(error: unknown): Refusal {
  if (!(error instanceof Rejection)) throw error;
  return refuse(error.code, error.message, 'inputs.only');
}

function toSubmitResult(result: CommandResult, { id }: NewJob): SubmitResult {
  return result.ok ? { ok: true, id: result.job ?? id, existed: result.existed ?? false } : result;
}

/**
 * Whether a job was created from the spec that was sent. The cluster adds the isolation if the spec has none, and for a
 * token that is limited to projects also the project, the priority and the pools. A child may get the labels of its
 * parent's ref, the limits of that ref's trust, and the digests of its images.
 */
function isSameSubmission(state: ClusterState, job: Job, sent: JobSpec): boolean {
  const { limits } = job;
  const { isolation, network, project, priority, ...stored } = withoutPoolConstraint(job);
  const isLimited = limits !== undefined;
  const chosen = {
    ...(sent.isolation !== undefined && { isolation }),
    ...(sent.network !== undefined && { network }),
    ...((isLimited ? sent.project : project) !== undefined && { project }),
    ...((isLimited ? sent.priority : priority) !== undefined && { priority }),
  };
  const asSent = withoutPoolConstraint({ ...job, spec: sent });
  const images = imagesOf(stored);
  const hasImages = imagesOf(sent).every((name, at) => images[at] === name || images[at]?.startsWith(`${name}@`));
  const comparable = (spec: JobSpec): JobSpec => withoutInherited(withoutPartsOfTrust(state, job, spec));
  return hasImages && isDeepStrictEqual(comparable({ ...stored, ...chosen }), comparable(asSent));
}

function withoutInherited({ labels = {}, ...spec }: JobSpec): JobSpec {
  const { [PROTECTED_LABEL]: _protected, [LOCAL_CHANGES_LABEL]: _changed, ...own } = labels;
  return { ...withImageNames(spec, () => ''), labels: own };
}

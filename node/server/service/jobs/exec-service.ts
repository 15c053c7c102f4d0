import { type Identity, jobPrincipalId, SYSTEM } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { levelNeededFor } from '../../../../src/base/features.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import { toRejection } from '../../../../src/base/refusal.ts';
import { refuseBelowLevel } from '../../../../src/state/tables/cluster-level.ts';
import { isFinal, type Job, type LiveAttempt } from '../../../../src/jobs/job.ts';
import { isWithinReusableJob, resultKeyOf, whyNotReusable } from '../../../../src/jobs/reusable-job.ts';
import { type Command, isLive } from '../../../../src/state/index.ts';
import type { ExecRole, Terminal } from '../../../runner/index.ts';
import { EXEC, type ExecHere, type ProcessChannel, processChannel } from '../../../worker/index.ts';
import type { Member } from '../../member/member.ts';
import type { AccessNotes } from '../../identity/access-notes.ts';
import { throwIfRefused } from '../../replica/state-access.ts';
import type { WorkerAttempts } from '../../workers/worker-attempts.ts';
import { expectMayEnter } from './entering-rights.ts';
import type { JobStore } from './job-store.ts';

export interface ExecServiceDependencies {
  readonly jobs: Pick<JobStore, 'get' | 'find'>;
  readonly here: Pick<ExecHere, 'open'>;
  readonly workers: Pick<WorkerAttempts, 'openExec'>;
  readonly access: Pick<AccessNotes, 'record'>;
}

/** A process to start in a job, or a TCP port of the job to connect to. */
export type ExecTarget =
  | {
      readonly command: readonly string[];
      /** The terminal of the process, or null if it gets three pipes. */
      readonly terminal: Terminal | null;
      readonly role?: ExecRole | undefined;
    }
  | { readonly port: number };

export type ExecCommand = ExecTarget & {
  /**
   * If this is set, the process outlives the channel. `id` resumes a process that the same principal has opened before.
   */
  readonly resumable?: { readonly id: string | undefined; readonly window: number | undefined } | undefined;
};

/**
 * Starts processes in running jobs and connects to their ports, on whichever machine the job runs. Both need the same
 * rights, because a process in the job could connect to the port anyway.
 */
export class ExecService {
  readonly #member: Member;
  readonly #dependencies: ExecServiceDependencies;
  /** When each recent connection to a port was written to the audit log, by its caller and target. Oldest first. */
  readonly #auditedPorts = new Map<string, number>();

  constructor(member: Member, dependencies: ExecServiceDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
  }

  /**
   * Starts a process in a running job or connects to its port, or resumes either.
   * @throws Rejection `notFound`, `alreadyFinal`, `wrongState`, `needsUpgrade`; later errors come from the channel
   */
  async open(identity: Identity, id: JobId, wanted: ExecCommand, signal: AbortSignal): Promise<ProcessChannel> {
    const { self, replica, network } = this.#member;
    const { jobs, here, workers } = this.#dependencies;
    await replica.barrier();
    const job = await jobs.get(id);
    const { job: own } = identity.principal;
    if (own === undefined) expectMayEnter(replica.state, identity, job);
    else await expectDescendant(jobs, own.id, job);
    const resumable = wanted.resumable && { ...wanted.resumable, project: job.plan.project };
    const needed = levelNeededFor(['port' in wanted && 'portForwarding', resumable !== undefined && 'resumableExec']);
    const tooOld = refuseBelowLevel(needed, replica.state);
    if (tooOld) throw toRejection(tooOld);
    const isNew = resumable?.id === undefined;
    const { attempt, runner } = isNew ? currentAttempt(job) : this.#resumedAttempt(job);
    if (replica.state.runners.get(runner)?.hosted !== undefined) {
      throw new Rejection('notSupported', 'this job runs on a hosted runner, which cannot run commands in jobs');
    }
    if (isNew) await Promise.all([this.#audit(identity, job, wanted), this.#taintResults(job, own?.id)]);
    const target = 'port' in wanted ? wanted : { ...wanted, command: [...wanted.command] };
    const request = { ...target, by: identity.principal.id, job: id, attempt, resumable };
    if (replica.state.runners.get(runner)?.worker !== undefined)
      return processChannel(await workers.openExec(runner, request, signal), 'worker');
    const stream =
      runner === self
        ? here.open(request)
        : await network.connect(runner, EXEC.encode({ kind: 'exec', ...request }), signal);
    return processChannel(stream);
  }

  /**
   * Keeps the results of a job and its ancestors from being reused, because a client may change them from inside. What
   * the calling job does to its descendants is a part of its own work.
   */
  async #taintResults(entered: Job, caller: JobId | undefined): Promise<void> {
    const commands: Command[] = [];
    let job: Job | null = entered;
    while (job !== null && job.id !== caller && isWithinReusableJob(job)) {
      if (resultKeyOf(job) !== undefined && whyNotReusable(job) === null)
        commands.push({ kind: 'taintResult', job: job.id });
      job = job.plan.parent === null ? null : await this.#dependencies.jobs.find(job.plan.parent);
    }
    if (commands.length > 0) throwIfRefused(await this.#member.replica.propose(SYSTEM, commands));
  }

  /**
   * Writes an audit entry. Equal connections to a port share one entry for a while, because a browser or a client that
   * polls makes many of them, which would displace other entries.
   */
  async #audit(identity: Identity, job: Job, target: ExecTarget): Promise<void> {
    const { access } = this.#dependencies;
    const { token } = identity.access?.state === 'granted' ? identity.access.submitter : identity.principal;
    const principal = { ...identity.principal, token };
    const noted = { kind: 'job', objects: [job.id], project: job.plan.project };
    // The command itself is not recorded, because it may contain secrets.
    if (!('port' in target)) return await access.record(principal, { action: 'execInJob', ...noted });
    for (const [known, at] of this.#auditedPorts) {
      if (performance.now() - at < LIMITS.portAuditMs) break;
      this.#auditedPorts.delete(known);
    }
    const key = JSON.stringify([principal.id, token, principal.address, job.id, target.port]);
    if (this.#auditedPorts.has(key)) return;
    await access.record(principal, { action: 'connectToJob', ...noted });
    if (!this.#auditedPorts.has(key)) this.#auditedPorts.set(key, performance.now());
  }

  /**
   * Returns the attempt in which a process is resumed. If the job has ended while the client was cut off, its machine
   * still has the last output and the exit.
   */
  #resumedAttempt(job: Job): Pick<LiveAttempt, 'attempt' | 'runner'> {
    if (isLive(job)) return job.current;
    const last = job.past.at(-1);
    const runner = last && this.#member.replica.state.runners.get(last.runner);
    if (last && runner && runner.state !== 'lost' && runner.stopped === undefined) return last;
    throw new Rejection('wrongState', 'the connection to the command was lost, and its machine is gone');
  }
}

/**
 * Checks that a job was submitted with the token of `own` or of one of its descendants. Only such a job is known to
 * have no more rights than `own`, because anyone in a project can name a parent.
 * @throws Rejection `forbidden`
 */
async function expectDescendant(jobs: Pick<JobStore, 'find'>, own: JobId, descendant: Job): Promise<void> {
  let job: Job | null = descendant;
  while (job !== null && job.plan.parent !== null && job.submittedBy === jobPrincipalId(job.plan.parent)) {
    if (job.plan.parent === own) return;
    job = await jobs.find(job.plan.parent);
  }
  throw new Rejection('forbidden', 'a job can run commands only in jobs that it or its descendants have submitted');
}

function currentAttempt(job: Job): LiveAttempt {
  if (isLive(job)) return job.current;
  if (isFinal(job)) throw new Rejection('alreadyFinal', `the job has already ended (${job.state})`);
  throw new Rejection('wrongState', `the job has not started yet: it is ${job.state}`);
}

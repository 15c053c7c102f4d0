import type { Identity } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { areWithin, submissionGrants } from '../../../../src/access/grants.ts';
import type { JobId, NodeId } from '../../../../src/base/ids.ts';
import { isFinal, type Job, type LiveAttempt } from '../../../../src/jobs/job.ts';
import type { ExecRole, Terminal } from '../../../runner/protocol/exec-messages.ts';
import { encodeExec, type ExecHere } from '../../../worker/exec/exec-here.ts';
import { type ProcessChannel, processChannel } from '../../../worker/exec/process-channel.ts';
import type { PeerNetwork } from '../../p2p/network.ts';
import type { Replica } from '../../replica/replica.ts';
import type { AccessNotes } from '../../identity/access-notes.ts';
import type { JobStore } from './job-store.ts';

export interface ExecServiceDependencies {
  readonly self: NodeId;
  readonly replica: Pick<Replica, 'barrier' | 'state'>;
  readonly jobs: Pick<JobStore, 'get'>;
  readonly network: Pick<PeerNetwork, 'connect'>;
  readonly here: Pick<ExecHere, 'open'>;
  readonly access: Pick<AccessNotes, 'record'>;
}

export interface ExecCommand {
  readonly command: readonly string[];
  /** Null: the process gets three pipes. */
  readonly terminal: Terminal | null;
  readonly role?: ExecRole | undefined;
}

/** Starts processes in running jobs, at whichever node these run. */
export class ExecService {
  readonly #parts: ExecServiceDependencies;

  constructor(dependencies: ExecServiceDependencies) {
    this.#parts = dependencies;
  }

  /**
   * Starts a process in a running job. It ends when the channel is closed.
   * @throws Rejection `notFound`, `alreadyFinal`, `wrongState`; later errors come from the channel
   */
  async open(identity: Identity, id: JobId, wanted: ExecCommand, signal: AbortSignal): Promise<ProcessChannel> {
    const { self, replica, jobs, network, here, access } = this.#parts;
    await replica.barrier();
    const job = await jobs.get(id);
    expectWithinLimits(identity, job);
    const { attempt, runner } = currentAttempt(job);
    if (replica.state.runners.get(runner)?.hosted !== undefined) {
      throw new Rejection('notSupported', 'this job runs on a hosted runner, which cannot run commands in jobs');
    }
    // The command itself may contain secrets.
    const noted = { action: 'execInJob', kind: 'job', objects: [id], project: job.plan.project };
    await access.record(identity.principal, noted);
    const { command, terminal, role } = wanted;
    const request = { by: identity.principal.id, job: id, attempt, command: [...command], terminal, role };
    const stream = runner === self ? here.open(request) : await network.connect(runner, encodeExec(request), signal);
    return processChannel(stream);
  }
}

/**
 * A command can do all that its job can, such as submit jobs with the token of the job. So a token that is limited to
 * projects runs commands only in jobs with the same limits or narrower ones.
 * @throws Rejection `forbidden`
 */
function expectWithinLimits(identity: Identity, { limits, plan }: Job): void {
  const grants = submissionGrants(identity, plan.project);
  if (grants === null || (limits !== undefined && grants.some((grant) => areWithin(grant, limits)))) return;
  throw new Rejection(
    'forbidden',
    'this job has more permissions than jobs submitted with this token, so the token cannot run commands in it',
  );
}

function currentAttempt(job: Job): LiveAttempt {
  if ('current' in job) return job.current;
  if (isFinal(job)) throw new Rejection('alreadyFinal', `the job has already ended (${job.state})`);
  throw new Rejection('wrongState', `the job has not started yet: it is ${job.state}`);
}

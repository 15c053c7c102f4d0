import type { Identity } from '../../../../../src/access/auth.ts';
import type { DebugCopyView, DebugRequest } from '../../../../../src/api/endpoints/exec.ts';
import { toJobView } from '../../../../../src/api/views/job-view.ts';
import { assert, Rejection } from '../../../../../src/base/errors.ts';
import { levelNeededFor } from '../../../../../src/base/features.ts';
import type { JobId } from '../../../../../src/base/ids.ts';
import { toRejection } from '../../../../../src/base/refusal.ts';
import { isDebugCopy } from '../../../../../src/jobs/debug-copy.ts';
import { type FinalJob, isFinal } from '../../../../../src/jobs/job.ts';
import { refuseBelowLevel } from '../../../../../src/state/tables/cluster-level.ts';
import { newId } from '../../../../platform/new-id.ts';
import { isReservationJob } from '../../../../platform/reservation-job/reservation-job.ts';
import type { AccessNotes } from '../../../identity/access-notes.ts';
import type { Member } from '../../../member/member.ts';
import { expectMayEnter } from '../entering-rights.ts';
import type { JobStore } from '../job-store.ts';
import type { Submitter } from '../submitter.ts';
import { debugCommandOf, debugCopyOf } from './debug-copy.ts';

const NO_COMMAND =
  'this job has only run the commands of a client, which are not stored: add --before for a shell with its files';

export interface DebugServiceDependencies {
  readonly jobs: Pick<JobStore, 'get' | 'find'>;
  readonly submitter: Pick<Submitter, 'submit'>;
  readonly access: Pick<AccessNotes, 'record'>;
}

/** Submits copies of final jobs for debugging. A copy passes the usual admission as a job of its caller. */
export class DebugService {
  readonly #member: Member;
  readonly #dependencies: DebugServiceDependencies;

  constructor(member: Member, dependencies: DebugServiceDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
  }

  /** @throws Rejection `notFound`, `forbidden`, `wrongState`, `gone`, `needsUpgrade`, and those of a submission */
  async copy(identity: Identity, id: JobId, request: DebugRequest): Promise<DebugCopyView> {
    const { replica } = this.#member;
    const { jobs, submitter, access } = this.#dependencies;
    await replica.barrier();
    const original = await jobs.get(id);
    expectMayEnter(replica.state, identity, original);
    const tooOld = refuseBelowLevel(levelNeededFor(['debugCopies']), replica.state);
    if (tooOld) throw toRejection(tooOld);
    if (!isFinal(original))
      throw new Rejection('wrongState', `the job is ${original.state}: only a finished job can be debugged`);
    if (isDebugCopy(original.spec)) throw new Rejection('wrongState', 'this job is a copy: debug its original');
    if (isReservationJob(original.spec) && request.shell !== 'before') throw new Rejection('wrongState', NO_COMMAND);
    await this.#expectProducers(original);

    const copy = newId() as JobId;
    const pool = replica.state.pools.get(original.past.at(-1)?.pool ?? '');
    const [result] = await submitter.submit(identity, [
      { id: copy, spec: debugCopyOf(original, copy, pool?.settings.lifetimeMs), idempotency: null },
    ]);
    assert(result !== undefined, 'a submission has a result');
    if (!result.ok && result.code === 'unknownSecret')
      throw new Rejection('gone', 'the inputs of the job are gone: one of its secrets was deleted');
    if (!result.ok) throw toRejection(result);
    const { project } = original.plan;
    await access.record(identity.principal, { action: 'debugJob', kind: 'job', objects: [id, copy], project });
    await replica.barrier();
    return { job: toJobView(await jobs.get(copy)), command: debugCommandOf(original, copy, request) };
  }

  async #expectProducers({ spec, past, finalAt }: FinalJob): Promise<void> {
    const inputsAt = past.at(-1)?.assignedAt ?? finalAt;
    for (const { job } of spec.inputs?.outputsOf ?? []) {
      const producer = await this.#dependencies.jobs.find(job);
      if (producer !== null && isFinal(producer) && producer.finalAt <= inputsAt) continue;
      const change = producer === null ? 'was deleted' : 'has run again';
      throw new Rejection('gone', `the inputs of the job are gone: job ${job}, which has made some, ${change}`);
    }
  }
}

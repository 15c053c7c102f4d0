import { unreachable } from '../../src/base/errors.ts';
import type { JobId, NodeId } from '../../src/base/ids.ts';
import type { BlobClient } from './blobs/blob-client.ts';
import { decodeDispatchRequest, encodeDispatchAnswer } from './p2p/dispatch-messages.ts';
import type { InputWaits } from '../worker/files/input-waits.ts';
import type { LevelRequest } from './p2p/member-messages.ts';
import type { StateComparison } from './cluster/state-comparison.ts';
import type { LeaderDuties } from './leader/duties.ts';
import type { Replica } from './replica/replica.ts';

/** Answers the requests of other members on the `dispatch` stream. @throws Rejection `invalidRequest` */
export async function answerDispatch(
  {
    replica,
    duties,
    blobs,
    waits,
    prepareLevel,
    comparison,
    rootJobs,
  }: {
    readonly replica: Replica;
    readonly duties: LeaderDuties;
    readonly blobs: Pick<BlobClient, 'bulkAddresses' | 'handOver'>;
    readonly waits: Pick<InputWaits, 'reasonOf'>;
    readonly prepareLevel: (level: number, mode: LevelRequest) => Promise<string | null>;
    readonly comparison: StateComparison;
    readonly rootJobs: boolean;
  },
  from: NodeId,
  body: Uint8Array,
): Promise<Uint8Array> {
  const request = decodeDispatchRequest(body);
  switch (request.kind) {
    case 'renewLease': {
      const { runner, incarnation, jobs } = request;
      const isHosted = replica.state.runners.get(runner)?.hosted !== undefined;
      return encodeDispatchAnswer(duties.leases.renew(isHosted ? runner : from, incarnation, jobs));
    }
    case 'reportMembers':
      return encodeDispatchAnswer(duties.memberReport());
    case 'getPosition':
      return encodeDispatchAnswer({
        commitIndex: replica.consensus.commitIndex,
        appliedIndex: replica.applier.applied,
        date: Date.now(),
        rootJobs,
      });
    case 'getBulkAddresses':
      return encodeDispatchAnswer(await blobs.bulkAddresses());
    case 'handOverBlobs':
      return encodeDispatchAnswer(await blobs.handOver());
    case 'getAttemptWait': {
      const { job, attempt } = request;
      return encodeDispatchAnswer({ reason: waits.reasonOf({ job: job as JobId, attempt }) });
    }
    case 'prepareLevel':
      return encodeDispatchAnswer({ obstacle: await prepareLevel(request.level, request.mode) });
    case 'raiseLevel':
      await duties.upgrader.raise();
      return encodeDispatchAnswer(null);
    case 'getStateDigest':
      return encodeDispatchAnswer(comparison.digestHere(request.index));
    case 'reportWrongState':
      comparison.reportHere(request.index, request.majority);
      return encodeDispatchAnswer(null);
    default:
      return unreachable(request);
  }
}

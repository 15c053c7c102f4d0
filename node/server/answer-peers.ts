import { unreachable } from '../../src/base/errors.ts';
import type { GroupId, JobId, NodeId } from '../../src/base/ids.ts';
import type { LogReader } from '../runner/index.ts';
import { hasRootJobs } from '../worker/index.ts';
import { answerNonMember } from './cluster/joining.ts';
import { sharedSettings } from './cluster/setting-comparison.ts';
import type { Foundation } from './foundation.ts';
import { readGrowth } from './logs/log-mirror.ts';
import { DISPATCH, type DispatchAnswer, type DispatchRequest } from './p2p/dispatch-messages.ts';
import { encodeLogPiece, OPEN } from './p2p/open-messages.ts';
import type { Replica } from './replica/replica.ts';
import type { Services } from './services.ts';

/** Registers the handlers for every request that other nodes may send to this one, apart from consensus. */
export function answerPeers(member: Foundation, services: Services): void {
  const { replica, network, founding } = member;
  const { membership, logs, execHere, workerAttempts, accessNotes } = services;
  network.handle('dispatch', (from, body) => answerDispatch(member, services, from, body));
  network.handleOpen((_from, body, signal) => answerOpen({ replica, reader: logs.reader }, body, signal));
  network.handleConnect((_from, body, stream) => {
    if (!workerAttempts.answerExec(body, stream)) execHere.answer(body, stream);
  });
  const joining = { replica, network, members: () => membership.members(), accessNotes, keys: founding.keys };
  network.onJoin((from, body) => answerNonMember(joining, from, body));
}

/** Handles a request of another member on the `dispatch` stream. */
export async function answerDispatch(
  member: Foundation,
  services: Services,
  from: NodeId,
  body: Uint8Array,
): Promise<Uint8Array> {
  const request = DISPATCH.decode(body);
  return DISPATCH.encodeAnswer(request.kind, await handleDispatch(member, services, from, request));
}

async function handleDispatch(
  { replica, config, warnings }: Foundation,
  services: Services,
  from: NodeId,
  request: DispatchRequest,
): Promise<DispatchAnswer> {
  const { leader, blobs, storageUse, waits, workerAttempts, upgrades, keys, comparison, pools } = services;
  switch (request.kind) {
    case 'renewLease': {
      const { runner, incarnation, jobs, lostAfterMs } = request;
      const isHosted = replica.state.runners.get(runner)?.hosted !== undefined;
      return leader.leases.renew(isHosted ? runner : from, incarnation, jobs, lostAfterMs);
    }
    case 'renewLeases':
      return leader.leases.renewAll(from, request.renewals);
    case 'renewGroupLease':
      return leader.groupLeases.renew(request.group as GroupId);
    case 'locateSession':
      return leader.leases.memberOf(request.worker);
    case 'reportMembers':
      return leader.memberReport();
    case 'tellPosition':
      return {
        commitIndex: replica.consensus.commitIndex,
        appliedIndex: replica.applier.applied,
        date: Date.now(),
        rootJobs: hasRootJobs(config),
        settings: sharedSettings(config),
        warnings: warnings.list(),
      };
    case 'tellWhereabouts':
      return await blobs.membership.bulkAddresses();
    case 'getStorage':
      return await storageUse.reportHere();
    case 'handOverBlobs':
      return await blobs.membership.handOver();
    case 'getAttemptWait': {
      const attempt = { job: request.job as JobId, attempt: request.attempt };
      const { worker } = request;
      return {
        reason: worker === undefined ? waits.reasonOf(attempt) : await workerAttempts.waitHere(worker, attempt),
      };
    }
    case 'hasSession':
      return workerAttempts.hasSession(request.worker);
    case 'probeWorker':
      return await workerAttempts.livePlaceHere(request.worker);
    case 'checkPool':
      return await pools.checks.checkHere(request);
    case 'prepareLevel':
      return { obstacle: await upgrades.prepareHere(request.level, request.mode) };
    case 'raiseLevel':
      await leader.upgrader.raise();
      return null;
    case 'updateKeys':
      await keys.answer(from, request);
      return null;
    case 'getStateDigest':
      return comparison.digestHere(request.index);
    case 'reportWrongState':
      comparison.reportHere(request.index, request.majority);
      return null;
    default:
      return unreachable(request);
  }
}

/** Responds to a member that opens a stream: with a log, or with a snapshot for a follower. */
export async function* answerOpen(
  parts: { readonly replica: Replica; readonly reader: LogReader },
  body: Uint8Array,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const request = OPEN.decode(body);
  switch (request.kind) {
    case 'snapshot':
      yield* parts.replica.snapshotBytes();
      return;
    case 'log': {
      const { job, attempt, stream, follow, from } = request;
      let bytesLeft = request.maxBytes ?? Infinity;
      for await (const piece of parts.reader.read({ job, attempt }, { stream, follow, tail: null, from }, signal)) {
        yield encodeLogPiece(piece);
        bytesLeft -= piece.data.length;
        if (bytesLeft <= 0) return;
      }
      return;
    }
    case 'logTail': {
      const { job, attempt, lines } = request;
      yield OPEN.encodeAnswer('logTail', await parts.reader.tail({ job, attempt }, lines));
      return;
    }
    case 'logGrowth':
      yield* readGrowth(parts.reader, request.logs, request.maxBytes, signal);
      return;
    default:
      return unreachable(request);
  }
}

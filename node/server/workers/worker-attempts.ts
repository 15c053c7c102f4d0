import type { Duplex } from 'node:stream';
import { z } from 'zod';
import { sleep } from '../../../src/async/sleep.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { levelHas } from '../../../src/base/features.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { levelOfVersion } from '../../../src/state/tables/cluster-level.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { defineStream, nodeId } from '../../platform/messages/declarations.ts';
import { MemberProtocol } from '../../platform/messages/member-protocol.ts';
import { execRequest, type MemberExec, relayExec } from '../../worker/index.ts';
import { attemptWait, exec, probe } from '../../worker/protocol/index.ts';
import type { SessionLocator } from '../leader/session-locator.ts';
import type { Member } from '../member/member.ts';
import { dispatch } from '../p2p/dispatch-messages.ts';
import type { Gateway, WorkerSession } from './gateway.ts';

/** How long `openExec` waits for a worker that is switching members to connect and renew its lease. */
const SEARCH_MS = 10_000;
const SEARCH_PAUSE_MS = 250;
/** How long a worker has to say what an attempt waits for, and a member to pass that on. */
const ANSWER_MS = { worker: 1_000, member: 1_500 } as const;

/** How long a worker has to answer a probe, and a member to pass that on. */
const PROBE_MS = { worker: 3_000, member: 4_000 } as const;

const WORKER_EXEC = new MemberProtocol([defineStream('workerExec', execRequest.and(z.object({ worker: nodeId })))]);

/** Reaches the attempts of a worker through the member that has its session. The caller checks the permissions. */
export class WorkerAttempts {
  readonly #member: Member;
  readonly #locator: Pick<SessionLocator, 'locate'>;
  readonly #searchMs: number;
  #sessions: Pick<Gateway, 'sessionOf'> | null = null;

  constructor(
    member: Member,
    locator: Pick<SessionLocator, 'locate'>,
    { searchMs = SEARCH_MS }: { readonly searchMs?: number } = {},
  ) {
    this.#member = member;
    this.#locator = locator;
    this.#searchMs = searchMs;
  }

  connectSessions(sessions: Pick<Gateway, 'sessionOf'>): void {
    this.#sessions = sessions;
  }

  hasSession(worker: NodeId): boolean {
    return this.#sessionOf(worker) !== undefined;
  }

  /**
   * Opens a stream as `ExecHere.open` does. Its contents are not trusted.
   * @throws Fault `runnerUnavailable`
   */
  async openExec(worker: NodeId, request: MemberExec, signal: AbortSignal): Promise<Duplex> {
    const { network } = this.#member;
    const giveUpAt = performance.now() + this.#searchMs;
    while (!this.hasSession(worker)) {
      const member = await this.#otherMemberOf(worker);
      const hasSession = { kind: 'hasSession', worker } as const;
      // A member that does not answer counts as not having the session, and the search continues.
      if (member !== null && (await dispatch(network, member, hasSession, ANSWER_MS.member).catch(() => false)))
        return await network.connect(member, WORKER_EXEC.encode({ kind: 'workerExec', worker, ...request }), signal);
      if (performance.now() >= giveUpAt) break;
      await sleep(SEARCH_PAUSE_MS, { signal });
    }
    return this.#openHere(worker, request);
  }

  /**
   * Connects a client of another member, as `ExecHere.answer` does. Returns false if the request is not for a worker.
   */
  answerExec(body: Uint8Array, client: Duplex): boolean {
    const relayed = decodeRelayed(body);
    if (relayed === null) return false;
    const { kind: _, worker, ...request } = relayed;
    relayExec(client, () => this.#openHere(worker, request));
    return true;
  }

  /** Returns why an attempt cannot start, or null if there is no reason or the worker does not report one. */
  async waitOf(worker: NodeId, attempt: AttemptKey): Promise<string | null> {
    if (this.hasSession(worker)) return await this.waitHere(worker, attempt);
    const member = await this.#otherMemberOf(worker);
    if (member === null) return null;
    const request = { kind: 'getAttemptWait', ...attempt, worker } as const;
    // The reason is only an addition to an explanation, so a member that does not answer gives none.
    return (await dispatch(this.#member.network, member, request, ANSWER_MS.member).catch(() => null))?.reason ?? null;
  }

  /** Returns what `waitOf` does, for a worker whose session is at this member. */
  async waitHere(worker: NodeId, attempt: AttemptKey): Promise<string | null> {
    const answer = this.#sessionOf(worker)?.connection.call(attemptWait, attempt, { timeoutMs: ANSWER_MS.worker });
    // The reason is only an addition to an explanation, so a worker that does not answer gives none.
    return (await answer?.catch(() => null))?.reason ?? null;
  }

  /**
   * Returns the places (see `WorkerPlaces`) from which this worker answers now. All connected members are asked,
   * because a new leader knows no sessions.
   */
  async livePlaces(worker: NodeId): Promise<readonly string[]> {
    const { network } = this.#member;
    const ask = (member: NodeId) => dispatch(network, member, { kind: 'probeWorker', worker }, PROBE_MS.member);
    const answers = await Promise.allSettled([this.livePlaceHere(worker), ...network.connected().map(ask)]);
    return answers.flatMap((answer) => (answer.status === 'fulfilled' ? (answer.value ?? []) : []));
  }

  /** Returns the worker's place, or null if it has no session at this member or does not answer on it. */
  async livePlaceHere(worker: NodeId): Promise<string | null> {
    const session = this.#sessionOf(worker);
    if (session === undefined) return null;
    return await session.connection.call(probe, {}, { timeoutMs: PROBE_MS.worker }).then(
      () => session.place,
      () => null,
    );
  }

  #openHere(worker: NodeId, request: MemberExec): Duplex {
    const session = this.#sessionOf(worker);
    if (session === undefined)
      throw new Fault('runnerUnavailable', 'the worker of the job is not connected to the cluster; try again');
    const level = levelOfVersion(session.version);
    if ('port' in request && !levelHas(level, 'portForwarding'))
      throw new Rejection('needsUpgrade', 'the worker of the job is too old to connect to its ports');
    if (request.resumable !== undefined && !levelHas(level, 'resumableExec'))
      throw new Rejection('needsUpgrade', 'the worker of the job is too old to resume commands');
    return session.connection.open(exec, request);
  }

  #sessionOf(worker: NodeId): WorkerSession | undefined {
    return this.#sessions?.sessionOf(worker);
  }

  async #otherMemberOf(worker: NodeId): Promise<NodeId | null> {
    const member = await this.#locator.locate(worker);
    return member === this.#member.self ? null : member;
  }
}

/** Decodes a request for a worker, or returns null for any other request. */
function decodeRelayed(body: Uint8Array): ReturnType<typeof WORKER_EXEC.decode> | null {
  try {
    return WORKER_EXEC.decode(body);
  } catch {
    // `ExecHere.answer` handles all other requests, and refuses malformed ones.
    return null;
  }
}

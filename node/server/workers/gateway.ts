import type { WebSocket } from 'ws';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { FEATURES } from '../../../src/base/features.ts';
import type { Incarnation, NodeId } from '../../../src/base/ids.ts';
import { toRejection } from '../../../src/base/refusal.ts';
import { LEVEL_LABEL } from '../../../src/resources/constraint.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import { LATEST_LEVEL, levelOfVersion } from '../../../src/state/tables/cluster-level.ts';
import { every } from '../../platform/every.ts';
import type { CallDeclaration } from '../../platform/messages/declarations.ts';
import { appendLogs, Connection, SessionHandlers } from '../../worker/protocol/index.ts';
import * as core from '../../worker/protocol/core.ts';
import type { WorkerCredentials } from '../identity/worker-credentials.ts';
import type { LeaseBatcher } from '../leader/lease-batcher.ts';
import type { Member } from '../member/member.ts';
import type { QuorumContact } from '../replica/quorum-contact.ts';
import { AssignmentFeed, type FeedDependencies } from './assignment-feed.ts';
import { GatewayMetrics } from './gateway-metrics.ts';
import { ReportBatcher } from './report-batcher.ts';
import { SessionAdmission } from './session-admission.ts';
import type { WorkerLogs } from './worker-logs.ts';
import type { WorkerPlaces } from './worker-places.ts';
import { WorkerReports, type WorkerReportsDependencies } from './worker-reports.ts';
import { type LeaseTiming, workerLease } from './worker-lease.ts';

/** One timer reviews all sessions at this interval. */
const REVIEW_MS = 1_000;
/** A worker has this long for its `hello`, and for the answer to each ping. */
const PING_MS = 20_000;
/** A smaller difference between the clocks of worker and member is not corrected, because it may be network latency. */
const CLOCK_TOLERANCE_MS = 2_000;
/** The most renewals of one session that may wait for the leader. */
const RENEWALS_MAX = 8;

export interface GatewayDependencies
  extends Omit<FeedDependencies, 'replica'>, Required<Pick<WorkerReportsDependencies, 'ends' | 'checkOutputs'>> {
  readonly credentials: Pick<WorkerCredentials, 'authenticate' | 'catchUp'>;
  readonly places: Pick<WorkerPlaces, 'admit'>;
  readonly renewals: Pick<LeaseBatcher, 'renew'>;
  readonly quorum: Pick<QuorumContact, 'loss'>;
  readonly logs: Pick<WorkerLogs, 'append' | 'complete'>;
}

/** A worker that is connected to this member. Nothing that it sends is trusted. */
class Session {
  /** The worker's id as a runner, from its credential. */
  readonly id: NodeId;
  /** The worker's place (see `WorkerPlaces`), or null for a worker before version 0.5. */
  readonly place: string | null;
  readonly connection: Connection<Session>;
  phase: 'new' | 'greeting' | 'open' = 'new';
  clockOffsetMs = 0;
  /** The version of the worker's program, from `hello`. */
  version = '';
  renewing = 0;
  reviewsUntilPing = PING_MS / REVIEW_MS;

  constructor(id: NodeId, place: string | null, connect: (session: Session) => Connection<Session>) {
    this.id = id;
    this.place = place;
    this.connection = connect(this);
  }

  /** The value of the worker's `LEVEL_LABEL`, or null if it supports the latest level. */
  get levelLabel(): string | null {
    const level = Math.max(FEATURES.workers, levelOfVersion(this.version));
    return level < LATEST_LEVEL ? String(level) : null;
  }
}

export type WorkerSession = Readonly<Pick<Session, 'version' | 'place' | 'connection'>>;

/**
 * Holds the sessions of the workers that are connected to this member. No state has to be transferred when a worker
 * moves to another member.
 */
export class Gateway {
  readonly #handlers = new SessionHandlers<Session>();
  readonly #member: Member;
  readonly #dependencies: GatewayDependencies;
  readonly #leaseMs: number;
  readonly #sessions = new Map<NodeId, Session>();
  readonly #admission = new SessionAdmission(() => performance.now());
  readonly #feed: AssignmentFeed;
  readonly #metrics: GatewayMetrics;
  readonly #timer = every(REVIEW_MS, () => this.#review()).unref();
  #stopping: Fault | null = null;

  constructor(member: Member, dependencies: GatewayDependencies, ofMember: LeaseTiming) {
    const timing = workerLease(ofMember);
    const { replica, now } = member;
    const { credentials, logs } = dependencies;
    this.#member = member;
    this.#dependencies = dependencies;
    this.#leaseMs = timing.leaseMs;
    this.#feed = new AssignmentFeed({ ...dependencies, replica });
    this.#metrics = new GatewayMetrics(member, () => this.#sessions.size);
    const reports = new WorkerReports(
      {
        ...dependencies,
        replica,
        now,
        batcher: new ReportBatcher(replica),
        refused: (worker, call, refusal) => this.#metrics.refused(worker, call, toRejection(refusal)),
      },
      timing,
    );
    const noAnswer = () => ({});
    this.#serve(core.hello, (request, session) => this.#hello(request, session));
    this.#serve(core.register, (request, session) => {
      const { levelLabel } = session;
      const labels = levelLabel === null ? request.labels : { ...request.labels, [LEVEL_LABEL]: levelLabel };
      return reports.register(session, { ...request, labels });
    });
    this.#serve(core.started, (request, session) => reports.started(session, request));
    this.#serve(core.ended, (request, session) => reports.ended(session, request));
    this.#serve(core.handBack, (request, session) => reports.handBack(session, request).then(noAnswer));
    this.#serve(core.stop, ({ incarnation }, session) => reports.stop(session, incarnation).then(noAnswer));
    this.#serve(core.leave, (_, session) => reports.leave(session).then(noAnswer));
    this.#serve(core.catchUp, () => credentials.catchUp().then(noAnswer));
    this.#serve(core.renew, ({ incarnation }, session) => this.#renew(session, incarnation));
    this.#handlers.onCall(appendLogs, (sent, session) => logs.append(session, sent));
  }

  sessionOf(worker: NodeId): WorkerSession | undefined {
    const session = this.#sessions.get(worker);
    return session?.phase === 'open' ? session : undefined;
  }

  /**
   * Begins the session of the worker with this token.
   * @param upgrade called once the worker is admitted
   * @param places as in `PLACES_HEADER`
   * @throws Rejection `unauthenticated`, `conflict`, NotAdmitted; Fault
   */
  async accept(
    bearer: string | null,
    upgrade: () => Promise<WebSocket>,
    places: readonly string[] = [],
  ): Promise<void> {
    let id: NodeId | null = null;
    try {
      ({ id } = await this.#dependencies.credentials.authenticate(bearer));
      if (this.#stopping !== null) throw this.#stopping;
      this.#admission.admit(id);
      if (places.length > 0) await this.#dependencies.places.admit(id, places);
      this.#begin(id, places.at(-1) ?? null, await upgrade());
    } catch (error) {
      this.#metrics.refused(id, 'connect', error);
      throw error;
    }
  }

  changed(events: readonly ChangeEvent[]): void {
    if (this.#sessions.size === 0) return;
    this.#feed.changed(events);
    for (const event of events) {
      const session = event.kind === 'runner' && event.runner === null ? this.#sessions.get(event.id) : undefined;
      // The check is deferred, so that `leave` is answered before the session closes.
      if (session !== undefined) setImmediate(() => this.#checkCredential(session));
    }
  }

  restored(): void {
    this.#feed.restored();
  }

  stop(): void {
    this.#timer.stop();
    this.#stopping = new Fault('stopping', 'this node is stopping');
    for (const { connection } of this.#sessions.values()) connection.close(this.#stopping);
  }

  #begin(id: NodeId, place: string | null, socket: WebSocket): void {
    const replaced = new Rejection('conflict', 'a newer session of this worker has replaced this one');
    this.#sessions.get(id)?.connection.close(replaced);
    const session = new Session(id, place, (peer) => this.#connect(peer, socket));
    const { connection } = session;
    this.#sessions.set(id, session);
    connection.signal.addEventListener('abort', () => {
      this.#sessions.delete(id);
      this.#feed.unfollow(id);
      const by = connection.wasClosedByPeer ? 'worker' : 'other';
      this.#metrics.ended(id, connection.signal.reason as Rejection | Fault, by);
    });
    if (this.#stopping !== null) connection.close(this.#stopping);
  }

  #connect(peer: Session, socket: WebSocket): Connection<Session> {
    const admit = (name: string): void => {
      const loss = this.#credentialLoss(peer);
      if (loss !== null) throw loss;
      if (peer.phase === (name === core.hello.name ? 'new' : 'open')) return;
      throw new Rejection('wrongState', 'a session begins with one hello, and waits for its answer');
    };
    const failed = (name: string, error: unknown): void => this.#metrics.refused(peer.id, name, error);
    const throttled = (): void => this.#metrics.throttled(peer.id);
    return new Connection({ socket, handlers: this.#handlers, peer, admit, failed, throttled }, { side: 'member' });
  }

  #serve<Request, Answer>(
    call: CallDeclaration<Request, Answer>,
    handler: (request: Request, session: Session) => Promise<NoInfer<Answer>>,
  ): void {
    this.#handlers.onCall(call, async (request, session) => {
      const answer = await handler(request, session);
      this.#feed.flush(session.id);
      return answer;
    });
  }

  async #hello(
    hello: { readonly protocol: number; readonly version: string; readonly now: number },
    session: Session,
  ): Promise<core.MemberWelcome> {
    const { self, replica, now } = this.#member;
    const { credentials } = this.#dependencies;
    const { id, connection } = session;
    const { oldest, current } = core.PROTOCOL_VERSIONS;
    if (hello.protocol < oldest) {
      const versions = `version ${hello.protocol} of the protocol, and this member needs at least ${oldest}`;
      throw new Rejection('wrongVersion', `the worker speaks ${versions}: upgrade the worker`);
    }
    session.phase = 'greeting';
    session.version = hello.version;
    const offsetMs = now() - hello.now;
    if (Math.abs(offsetMs) > CLOCK_TOLERANCE_MS) {
      session.clockOffsetMs = offsetMs;
      this.#metrics.wrongClock(id, offsetMs);
    }
    // Catch up, so that this replica knows every attempt that the worker has heard of and can safely refuse reports on
    // unknown ones.
    await credentials.catchUp();
    this.#checkCredential(session);
    connection.signal.throwIfAborted();
    session.phase = 'open';
    this.#feed.follow(id, {
      send: (update) => connection.notify(core.assignments, update),
      failed: (error) => {
        this.#metrics.refused(id, core.assignments.name, error);
        connection.close(new Fault('peerUnreachable', 'the member could not send the assignments'));
      },
    });
    // Renew the lease now, because the renewal shows the leader which member has the session.
    const known = replica.state.runners.get(id);
    if (known !== undefined) void this.#renew(session, known.incarnation);
    return { protocol: Math.min(hello.protocol, current), member: self, leaseMs: this.#leaseMs, now: now() };
  }

  async #renew(session: Session, incarnation: Incarnation): Promise<'renewed' | 'unknown' | 'unreachable'> {
    if (session.renewing >= RENEWALS_MAX) return 'unreachable';
    session.renewing++;
    const answer = await this.#dependencies.renewals.renew({ runner: session.id, incarnation });
    session.renewing--;
    // If the level label is missing, we answer `unknown`, which makes the worker register again without losing its
    // jobs.
    return answer === 'renewed' && this.#lacksLevelLabel(session) ? 'unknown' : answer;
  }

  /**
   * Whether the worker's record lacks its level label. A worker does not register when it reconnects, so its record may
   * have been written by an older member, which added no label.
   */
  #lacksLevelLabel({ id, levelLabel }: Session): boolean {
    const runner = this.#member.replica.state.runners.get(id);
    return levelLabel !== null && runner !== undefined && runner.labels[LEVEL_LABEL] !== levelLabel;
  }

  #review(): void {
    const loss = this.#dependencies.quorum.loss();
    if (loss !== null) for (const { connection } of this.#sessions.values()) connection.close(loss);
    for (const session of this.#sessions.values()) {
      this.#checkCredential(session);
      if (--session.reviewsUntilPing > 0) continue;
      session.reviewsUntilPing = PING_MS / REVIEW_MS;
      if (session.phase === 'open') session.connection.ping();
      else session.connection.close(new Fault('timedOut', 'the session did not begin in time'));
    }
  }

  /** Returns why the session may no longer use its credential, or null if it may. */
  #credentialLoss({ id, place }: Session): Rejection | null {
    const credential = this.#member.replica.state.workerCredentials.get(id);
    if (credential === undefined)
      return new Rejection('unauthenticated', 'this worker has left, was lost for too long, or its token was revoked');
    if (place === null || (credential.place ?? place) === place) return null;
    return new Rejection('conflict', 'a copy of the data folder has replaced this worker while it did not answer');
  }

  #checkCredential(session: Session): void {
    const loss = this.#credentialLoss(session);
    if (loss !== null) session.connection.close(loss);
  }
}

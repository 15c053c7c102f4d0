import type { Logger } from 'pino';
import { TIMED_OUT, withTimeout } from '../../../../src/async/with-timeout.ts';
import { backoffMs } from '../../../../src/base/backoff.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { VERSION } from '../../../platform/version.ts';
import { Connection, type SessionFailure } from '../../protocol/connection.ts';
import { hello, PROTOCOL_VERSIONS, type MemberWelcome } from '../../protocol/core.ts';
import { SessionHandlers } from '../../protocol/handlers.ts';
import { Dialer, openSocket } from './dialer.ts';
import type { MemberAddress, MemberAddresses } from './member-addresses.ts';

/** A connection that ends sooner counts as a failed attempt. */
const STABLE_MS = 2_000;
/**
 * The number of times in a row that a session must be replaced before a copy of the worker is assumed. A late request
 * of the worker itself can replace its session once.
 */
const REPLACEMENTS_MAX = 3;
/**
 * The time limits of `hello`. A member that is cut off accepts a connection, but does not answer. While a lease runs
 * out, the wait is short at first, and doubles in case all members are slow. Two greetings must not overlap, because
 * each starts a feed of assignments.
 */
const HELLO = { minMs: 750, maxMs: 10_000 };
const WAIT_MS = 10_000;
/** The time between pings, for a worker that sends no renewals. Renewals find a dead connection sooner. */
const PING_MS = 20_000;

export interface MemberSessionDependencies {
  readonly addresses: MemberAddresses;
  readonly logger: Logger;
  /** Returns the highest log index of the assignments that the worker has seen. */
  readonly index: () => number;
}

export interface SessionOptions {
  /** The worker's own credential. */
  readonly token: string;
  /** The worker's places, as in `PLACES_HEADER`. If absent, the cluster does not check for copies. */
  readonly places?: readonly string[];
  /** The session ends after this time without a connection. */
  readonly unreachableMs: number;
}

/**
 * Keeps a worker connected to one of the members. After a connection has ended, the next may lead to another member.
 * Calls and streams fail with their connection, and their callers decide whether to repeat them.
 */
export class MemberSession {
  /** The handlers for the messages of every connection. */
  readonly handlers = new SessionHandlers<null>();
  readonly #dependencies: MemberSessionDependencies;
  readonly #options: SessionOptions;
  readonly #over = new AbortController();
  readonly #ended = Promise.withResolvers<SessionFailure>();
  readonly #welcome = Promise.withResolvers<MemberWelcome>();
  #next = Promise.withResolvers<Connection>();
  /** The latest connection, even if `hello` has not been answered on it yet. */
  #open: Connection | null = null;
  #current: Connection | null = null;
  #isRemoved = false;
  #lastFailure = '';
  #connectedAt = performance.now();
  #unansweredHellos = 0;

  constructor(dependencies: MemberSessionDependencies, options: SessionOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /**
   * Resolves with Rejection `unauthenticated` or `conflict`, Fault `peerUnreachable`, or the reason that `close` was
   * given.
   */
  get ended(): Promise<SessionFailure> {
    return this.#ended.promise;
  }

  /**
   * Whether the latest answer of a member is that the credential has ended. `ended` waits until a new connection
   * confirms that.
   */
  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** The connection in use, or null between two connections. */
  get current(): Connection | null {
    return this.#current?.signal.aborted === false ? this.#current : null;
  }

  /**
   * Starts the session, and resolves with the first member's welcome.
   * @throws what `ended` resolves with
   */
  async start(): Promise<MemberWelcome> {
    void this.#run();
    const first = await Promise.race([this.#welcome.promise, this.ended]);
    if (first instanceof Error) throw first;
    return first;
  }

  /**
   * Returns the connection, and waits for a limited time if there is none.
   * @throws Fault `peerUnreachable`, `stopping`; the reason of the signal
   */
  async connection(signal?: AbortSignal): Promise<Connection> {
    const { current } = this;
    if (current !== null) return current;
    const over = this.#over.signal;
    const next = await withTimeout(this.#next.promise, WAIT_MS, AbortSignal.any(signal ? [signal, over] : [over]));
    if (next !== TIMED_OUT) return next;
    signal?.throwIfAborted();
    if (over.aborted) throw new Fault('stopping', 'the worker is stopping');
    throw new Fault('peerUnreachable', `the worker has no connection to a member: ${this.#lastFailure}`);
  }

  /** Ends the session permanently. */
  close(reason: SessionFailure = new Fault('stopping', 'the worker is stopping')): void {
    this.#over.abort(reason);
    this.#ended.resolve(reason);
    this.#open?.close(reason);
  }

  async #run(): Promise<void> {
    const { addresses, logger } = this.#dependencies;
    const { signal } = this.#over;
    const dialer = new Dialer({
      addresses,
      signal,
      open: (address) => this.#dial(address),
      failed: (error) => this.#failed(error),
    });
    let replacements = 0;
    while ((this.#open = await dialer.next()) !== null) {
      const connection = this.#open;
      const url = addresses.current.base;
      try {
        await this.#greet(connection, url);
        this.#isRemoved = false;
        const since = performance.now();
        const { code, message } = await this.#serve(connection);
        this.#isRemoved = code === 'unauthenticated';
        replacements = code === 'conflict' && !dialer.hasOthers ? replacements + 1 : 0;
        if (replacements === REPLACEMENTS_MAX)
          this.close(new Rejection('conflict', 'another worker uses a copy of this data folder'));
        this.#connectedAt = performance.now();
        if (this.#connectedAt - since >= STABLE_MS) dialer.reset();
        this.#lastFailure = message;
        if (!signal.aborted) logger.info({ url, reason: message }, 'the connection has ended');
      } catch (error) {
        if (!(error instanceof Rejection || error instanceof Fault)) throw error;
        // A member that is catching up may know only an outdated place (see `PLACES_HEADER`), so a conflict is not
        // final here. The next connection gets a current verdict.
        const failure = error.code === 'conflict' ? new Fault('peerUnreachable', error.message) : error;
        if (!signal.aborted) this.#failed(failure);
      }
    }
  }

  #failed(error: SessionFailure): void {
    // The failure is irrelevant if another attempt has succeeded meanwhile.
    if (this.#open?.signal.aborted === false) return;
    const { unreachableMs } = this.#options;
    const withoutMemberMs = performance.now() - this.#connectedAt;
    if (error.code === 'unauthenticated') {
      this.#isRemoved = true;
      return this.close(error);
    }
    if (error.code === 'conflict') return this.close(error);
    if (withoutMemberMs >= unreachableMs) {
      const time = `${Math.round(withoutMemberMs / 1000)}s`;
      return this.close(
        new Fault('peerUnreachable', `no member has accepted this worker for ${time}: ${error.message}`),
      );
    }
    if (error.message !== this.#lastFailure)
      this.#dependencies.logger.warn({ reason: error.message }, 'could not connect to a member; trying again');
    this.#lastFailure = error.message;
  }

  #dial(address: MemberAddress): Promise<Connection> {
    const { logger } = this.#dependencies;
    const failed = (name: string, err: unknown): void => {
      const isExpected = err instanceof Rejection || err instanceof Fault;
      logger[isExpected ? 'debug' : 'error']({ name, err }, 'a message of a member could not be handled');
    };
    const { token, places = [] } = this.#options;
    return openSocket(
      address,
      { token, places: this.#current === null ? places : places.slice(-1), signal: this.#over.signal },
      (socket) => new Connection({ socket, handlers: this.handlers, peer: null, failed }, { side: 'worker' }),
    );
  }

  async #greet(connection: Connection, url: string): Promise<void> {
    const { logger, index } = this.#dependencies;
    try {
      this.#over.signal.throwIfAborted();
      const greeting = { protocol: PROTOCOL_VERSIONS.current, version: VERSION, index: index(), now: Date.now() };
      const timeoutMs = this.#current === null ? HELLO.maxMs : backoffMs(this.#unansweredHellos++, HELLO);
      const welcome = await connection.call(hello, greeting, { timeoutMs });
      this.#unansweredHellos = 0;
      logger.info({ url, member: welcome.member }, 'connected to a member');
      this.#welcome.resolve(welcome);
    } catch (error) {
      connection.close(new Fault('peerUnreachable', 'the worker tries another member'));
      throw error;
    }
  }

  async #serve(connection: Connection): Promise<SessionFailure> {
    this.#current = connection;
    this.#next.resolve(connection);
    this.#next = Promise.withResolvers();
    const pings = setInterval(() => connection.silentMs > PING_MS && connection.ping(), PING_MS);
    return connection.closed.finally(() => clearInterval(pings));
  }
}

import { WebSocket } from 'ws';
import { withTimeout } from '../../../../src/async/with-timeout.ts';
import { Backoff, withJitter } from '../../../../src/base/backoff.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { VERSION } from '../../../platform/version.ts';
import {
  type Connection,
  type SessionFailure,
  MESSAGE_BYTES_MAX,
  SESSION_PATH,
  SESSION_PROTOCOL,
} from '../../protocol/connection.ts';
import { PLACES_HEADER } from '../../protocol/places.ts';
import { answerError, ProxyRefusal } from './answer-error.ts';
import type { MemberAddress, MemberAddresses } from './member-addresses.ts';

export const RECONNECT_BACKOFF = { minMs: 250, maxMs: 3_000 } as const;
/**
 * The first attempts to reconnect. A silent connection is given up 4 s before a lease of the default length ends, and
 * these attempts fit into that time.
 */
const QUICK = { attempts: 8, everyMs: 500 } as const;
/** How long an opened connection is kept as a spare before it is closed unused. */
const SPARE_MS = 2_000;

export interface DialerDependencies<Opened> {
  readonly addresses: Pick<MemberAddresses, 'current' | 'failed' | 'use'>;
  /** Opens a connection. The call must end within a limited time, and when the signal aborts. */
  readonly open: (address: MemberAddress) => Promise<Opened>;
  readonly failed: (error: SessionFailure) => void;
  readonly signal: AbortSignal;
}

/**
 * Opens the connections of a session. An attempt does not wait for the previous attempt, which a load balancer may have
 * routed to a dead member. Attempts that lose the race are not cancelled: if the winner's member is slow, a later
 * connection replaces it.
 */
export class Dialer<Opened extends Pick<Connection, 'signal' | 'close'>> {
  readonly #dependencies: DialerDependencies<Opened>;
  readonly #backoff = new Backoff(Math.random, RECONNECT_BACKOFF);
  readonly #unused = new Map<Opened, MemberAddress>();
  #opened = Promise.withResolvers<void>();
  #last: MemberAddress | null = null;
  #pending = 0;
  #attempts = 0;
  #attemptAt = 0;

  constructor(dependencies: DialerDependencies<Opened>) {
    this.#dependencies = dependencies;
    dependencies.signal.addEventListener('abort', () => this.#unused.keys().forEach((one) => this.#discard(one)));
  }

  /** Whether a member may have another connection of this worker than the one in use. */
  get hasOthers(): boolean {
    return this.#pending + this.#unused.size > 0;
  }

  /**
   * Resets the backoff after a connection that has worked. The next attempt comes at a random time, so that the workers
   * of a failed member do not return together.
   */
  reset(): void {
    this.#backoff.reset();
    this.#attempts = 0;
    this.#attemptAt = performance.now() + Math.random() * QUICK.everyMs;
  }

  /**
   * Returns the next connection that opens, and makes its address the current one. Returns null once the signal has
   * aborted.
   */
  async next(): Promise<Opened | null> {
    const { addresses, signal } = this.#dependencies;
    while (!signal.aborted) {
      for (const [connection, address] of this.#unused) {
        this.#unused.delete(connection);
        if (connection.signal.aborted) continue;
        this.#last = address;
        addresses.use(address);
        return connection;
      }
      this.#opened = Promise.withResolvers();
      if (performance.now() >= this.#attemptAt) void this.#attempt();
      await withTimeout(this.#opened.promise, Math.max(1, this.#attemptAt - performance.now()), signal);
    }
    return null;
  }

  async #attempt(): Promise<void> {
    const { addresses, open, failed, signal } = this.#dependencies;
    const isQuick = ++this.#attempts < QUICK.attempts;
    this.#attemptAt =
      performance.now() + (isQuick ? withJitter(QUICK.everyMs, Math.random) : this.#backoff.nextDelayMs());
    if (this.#last !== null) addresses.failed(this.#last);
    const address = addresses.current;
    this.#last = address;
    this.#pending += 1;
    try {
      const connection = await open(address);
      this.#unused.set(connection, address);
      setTimeout(() => this.#discard(connection), SPARE_MS).unref();
      this.#opened.resolve();
    } catch (error) {
      if (!(error instanceof Rejection || error instanceof Fault)) throw error;
      if (error instanceof MemberBusy) this.#attemptAt = performance.now() + error.retryAfterMs;
      if (!signal.aborted) failed(error);
    } finally {
      this.#pending -= 1;
    }
  }

  #discard(connection: Opened): void {
    if (this.#unused.delete(connection)) connection.close(new Fault('stopping', 'the worker uses another connection'));
  }
}

const HANDSHAKE_MS = 10_000;
/** The longest pause after a busy answer. A proxy may ask for one that is longer than a lease. */
const RETURN_MS_MAX = 4_000;

/** The member admits no further session now, and has said when to return. */
export class MemberBusy extends Fault {
  readonly retryAfterMs: number;

  constructor(message: string, seconds: number) {
    super('overloaded', message);
    // The header is rounded up to whole seconds, and the workers that got the same value must not return together.
    this.retryAfterMs = Math.min((seconds - Math.random()) * 1000, RETURN_MS_MAX);
  }
}

/**
 * Opens the WebSocket of a session.
 * @param use is called before the first message is read
 * @throws Rejection from the member; Fault `peerUnreachable`, also when the signal aborts
 */
export async function openSocket<Result>(
  address: MemberAddress,
  {
    token,
    places,
    signal,
  }: { readonly token: string; readonly places: readonly string[]; readonly signal: AbortSignal },
  use: (socket: WebSocket) => Result,
): Promise<Result> {
  const { promise, resolve, reject } = Promise.withResolvers<Result>();
  const socket = new WebSocket(`${address.base.replace(/^http/, 'ws')}${SESSION_PATH}`, SESSION_PROTOCOL, {
    agent: address.agent,
    headers: {
      authorization: `Bearer ${token}`,
      'user-agent': `quorate/${VERSION}`,
      [PLACES_HEADER]: places.join(','),
    },
    maxPayload: MESSAGE_BYTES_MAX.worker,
    perMessageDeflate: false,
  });
  const fail = (cause: unknown): void => reject(address.unreachable(cause));
  const abort = (): void => fail(signal.reason);
  const timer = setTimeout(() => fail(new Error('no session in time')), HANDSHAKE_MS);
  signal.addEventListener('abort', abort);
  socket.on('error', fail);
  socket.once('unexpected-response', (_, message) => {
    const seconds = message.statusCode === 429 ? Number(message.headers['retry-after']) : 0;
    const answer = address.toAnswer(message);
    void answerError(answer).then((error) => {
      if (seconds >= 1) return reject(new MemberBusy(error.message, seconds));
      // A member finds the request invalid if a proxy has removed the headers of the upgrade.
      const isBlocked =
        error.code === 'invalidRequest' || (error instanceof ProxyRefusal && !answer.isTemporaryFailure);
      const advice = `a proxy at ${answer.url.host} must pass on WebSockets`;
      return reject(isBlocked ? new Fault('peerUnreachable', `${advice}: ${error.message}`) : error);
    });
  });
  socket.once('open', () => resolve(use(socket)));
  try {
    return await promise;
  } catch (error) {
    socket.terminate();
    throw error;
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', abort);
  }
}

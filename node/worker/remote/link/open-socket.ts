import { WebSocket } from 'ws';
import { Fault } from '../../../../src/base/errors.ts';
import { VERSION } from '../../../platform/version.ts';
import { MESSAGE_BYTES_MAX, SESSION_PATH, SESSION_PROTOCOL } from '../../protocol/connection.ts';
import { answerError, ProxyRefusal } from './answer-error.ts';
import type { MemberAddress } from './member-addresses.ts';

const HANDSHAKE_MS = 10_000;
/** A proxy may ask for a pause that is longer than a lease. */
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
  { token, signal }: { readonly token: string; readonly signal: AbortSignal },
  use: (socket: WebSocket) => Result,
): Promise<Result> {
  const { promise, resolve, reject } = Promise.withResolvers<Result>();
  const socket = new WebSocket(`${address.base.replace(/^http/, 'ws')}${SESSION_PATH}`, SESSION_PROTOCOL, {
    agent: address.agent,
    headers: { authorization: `Bearer ${token}`, 'user-agent': `quorate/${VERSION}` },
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
    const answer = address.answerOf(message);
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

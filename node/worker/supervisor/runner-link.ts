import { connect } from 'node:net';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { Fault, unreachable } from '../../../src/base/errors.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import {
  type AttemptEvent,
  createFrameDecoder,
  encodeFrame,
  type FromRunner,
  type OfferedIsolations,
  type ToRunner,
} from '../../runner/index.ts';

export type RunnerWelcome = Extract<FromRunner, { kind: 'welcome' }>;

export interface LinkListener {
  event(event: AttemptEvent): void;
  /** The runner process has determined which isolations its machine supports. */
  offers(offered: OfferedIsolations): void;
  withdrawn(key: AttemptKey): void;
  terminated(): void;
  /** Called once, after the last event. `replaced`: another node process has taken over the runner. */
  closed(why: 'broken' | 'replaced'): void;
}

/** A connection to a runner process that has answered. */
export interface RunnerLink {
  readonly welcome: RunnerWelcome;
  send(message: ToRunner): void;
  /**
   * Sets the listener. Events that arrived earlier are buffered and delivered first, so that no event comes before the
   * caller knows the connection.
   */
  listen(listener: LinkListener): void;
  /** Closes the connection after all pending messages are sent. */
  close(): Promise<void>;
}

export type LinkResult =
  | { readonly kind: 'linked'; readonly link: RunnerLink }
  /** No process listens: the runner is still starting or has exited. */
  | { readonly kind: 'unreachable' }
  | { readonly kind: 'silent' }
  | { readonly kind: 'otherVersion' };

export function openLink(path: string, { timeoutMs }: { readonly timeoutMs: number }): Promise<LinkResult> {
  const { promise, resolve } = Promise.withResolvers<LinkResult>();
  const socket = connect(path);
  const decoder = createFrameDecoder<FromRunner>();
  const early: ((to: LinkListener) => void)[] = [];
  let offered: OfferedIsolations | null = null;
  let listener: LinkListener | null = null;
  const unsent: Buffer[] = [];
  let isLinked = false;
  let closedWhy: 'broken' | 'replaced' = 'broken';

  const closed = new Promise<void>((done) => socket.once('close', () => done()));
  const timer = setTimeout(() => fail({ kind: 'silent' }), timeoutMs);

  function fail(result: LinkResult): void {
    clearTimeout(timer);
    resolve(result);
    socket.destroy();
  }

  /** Messages sent in the same turn of the event loop are combined into one write. */
  function send(message: ToRunner): void {
    if (!socket.writable) return;
    unsent.push(encodeFrame(message));
    if (unsent.length === 1) setImmediate(flush);
  }

  function flush(): void {
    const frames = unsent.splice(0);
    if (frames.length > 0 && socket.writable) socket.write(Buffer.concat(frames));
  }

  function listen(to: LinkListener): void {
    listener = to;
    for (const deliver of early.splice(0)) deliver(to);
    if (offered !== null) to.offers(offered);
    void closed.then(() => to.closed(closedWhy));
  }

  async function close(): Promise<void> {
    flush();
    socket.end();
    if ((await withTimeout(closed, timeoutMs)) === TIMED_OUT) socket.destroy();
    await closed;
  }

  function welcomed(message: RunnerWelcome): void {
    if (!isLinked) {
      isLinked = true;
      clearTimeout(timer);
      return resolve({ kind: 'linked', link: { welcome: message, send, listen, close } });
    }
    if (message.terminated === true) return listener?.terminated();
    offered = offeredBy(message);
    listener?.offers(offered);
  }

  function whenListening(deliver: (to: LinkListener) => void): void {
    if (listener === null) early.push(deliver);
    else deliver(listener);
  }

  function receive(message: FromRunner): void {
    switch (message.kind) {
      case 'welcome':
        return welcomed(message);
      case 'event':
        return whenListening((to) => to.event(message.event));
      case 'withdrawn':
        return whenListening((to) => to.withdrawn(message.key));
      case 'replaced':
        closedWhy = 'replaced';
        return;
      case 'refused':
        return fail({ kind: 'otherVersion' });
      default:
        unreachable(message);
    }
  }

  socket.on('connect', () => send({ kind: 'hello' }));
  socket.on('data', (chunk: Buffer) => {
    try {
      for (const decoded of decoder.push(chunk)) {
        if (decoded.kind === 'message') receive(decoded.message);
        else fail({ kind: 'otherVersion' });
      }
    } catch (error) {
      if (!(error instanceof Fault)) throw error;
      socket.destroy();
    }
  });
  // An error is followed by `close`, which reports it.
  socket.on('error', () => {});
  socket.on('close', () => fail({ kind: 'unreachable' }));
  return promise;
}

export function offeredBy({
  isolations = ['process'],
  missing = {},
  unenforced,
  heldAndroid,
}: RunnerWelcome): OfferedIsolations {
  return {
    isolations,
    missing,
    ...(unenforced !== undefined && { unenforced }),
    ...(heldAndroid && { heldAndroid }),
  };
}

import { encodeFrame } from '../protocol/frames.ts';
import { attemptName } from '../../platform/attempts/attempt-layout.ts';
import type { AttemptEvent, FromRunner } from '../protocol/messages.ts';

/** Combines the messages to the node into fewer writes. */
export interface RunnerOutbox {
  /**
   * Sends a message to the node.
   * @param reserve for an end, the number of attempts that wait in this process. The node supplies further attempts
   * when it learns of ends, so ends are batched until there are this many, or for `END_WAIT_MS`. With the default of 0,
   * any message but a start is sent at once.
   */
  send(message: FromRunner, reserve?: number): void;
}

/**
 * A start is sent together with the next message, or after this delay. The start of a shorter job is not sent at all,
 * since its end contains the start time.
 */
const START_WAIT_MS = 5;
/** The longest time for which ends are collected. If each is sent at once, 9–14 % fewer `true` jobs run per second. */
const END_WAIT_MS = 20;

export function createOutbox(write: (frames: Buffer) => void): RunnerOutbox {
  let frames: (Buffer | AttemptEvent)[] = [];
  /** The positions of the starts in `frames`. */
  const starts = new Map<string, number>();
  let timer: NodeJS.Timeout | null = null;
  let isDue = false;
  let collected = 0;

  function flush(): void {
    if (timer !== null) clearTimeout(timer);
    timer = null;
    isDue = false;
    collected = 0;
    const due = frames.flatMap((frame, at) => {
      if (Buffer.isBuffer(frame)) return [frame];
      return starts.get(attemptName(frame)) === at ? [encodeFrame({ kind: 'event', event: frame })] : [];
    });
    frames = [];
    starts.clear();
    if (due.length > 0) write(due.length === 1 && due[0] !== undefined ? due[0] : Buffer.concat(due));
  }

  return {
    send(message, reserve = 0) {
      const event = message.kind === 'event' ? message.event : null;
      if (event?.kind === 'started') {
        starts.set(attemptName(event), frames.length);
        frames.push(event);
        timer ??= setTimeout(flush, START_WAIT_MS);
        return;
      }
      if (event !== null) starts.delete(attemptName(event));
      frames.push(encodeFrame(message));
      if (isDue) return;
      collected += 1;
      if (collected < reserve) {
        if (collected > 1) return;
        if (timer !== null) clearTimeout(timer);
        timer = setTimeout(flush, END_WAIT_MS);
        return;
      }
      isDue = true;
      process.nextTick(flush);
    },
  };
}

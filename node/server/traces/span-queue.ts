import { setImmediate } from 'node:timers/promises';
import { Counter, type Registry } from 'prom-client';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import { Backoff } from '../../../src/base/backoff.ts';
import type { Member } from '../member/member.ts';
import type { CollectorLink, Delivery } from './collector-link.ts';
import type { TraceSpan } from './span.ts';
import type { SpanBatching } from './trace-settings.ts';

/**
 * The most characters of names and attributes in a batch and in the queue. A batch stays below the 4 MiB that
 * collectors accept by default.
 */
export const CHARACTERS_MAX = { batch: 512 * 1024, queue: 32 * 1024 * 1024 } as const;
const RETRY = { minMs: 1000, maxMs: 30_000 } as const;
/** The longest pause that a collector can ask for, so that one wrong answer does not end the export. */
const THROTTLE_MAX_MS = 60 * 60_000;
/** How long a node that stops waits for the collector. */
const STOP_MS = 2000;

export function createSpanCounter(registry: Registry): Counter<'result'> {
  const counter = new Counter({
    name: 'quorate_trace_spans_total',
    help: 'Spans that this node has `exported`, or `dropped` because its queue was full or the collector refused them. Only with traces.',
    labelNames: ['result'],
    registers: [registry],
  });
  for (const result of ['exported', 'dropped']) counter.inc({ result }, 0);
  return counter;
}

/** Sends spans in batches, one at a time. Nothing waits for the collector: what does not fit is dropped. */
export class SpanQueue {
  readonly #member: Member;
  readonly #link: CollectorLink;
  readonly #batching: SpanBatching;
  readonly #counter: Counter<'result'>;
  /** The queued spans, including those that are being sent. */
  readonly #spans: { readonly span: TraceSpan; readonly characters: number }[] = [];
  readonly #backoff = new Backoff(Math.random, RETRY);
  readonly #stopping = new AbortController();
  readonly #stopped = new AbortController();
  #characters = 0;
  #overflow = 0;
  /** Aborting this ends the wait for more spans. */
  #due = new AbortController();
  #sending: Promise<void> | null = null;

  constructor(member: Member, link: CollectorLink, batching: SpanBatching) {
    this.#member = member;
    this.#link = link;
    this.#batching = batching;
    this.#counter = createSpanCounter(member.registry);
  }

  get #isFull(): boolean {
    return this.#spans.length >= this.#batching.queueSpans || this.#characters >= CHARACTERS_MAX.queue;
  }

  add(span: TraceSpan): void {
    if (this.#isFull || this.#stopped.signal.aborted) {
      this.#overflow += 1;
      return this.#counter.inc({ result: 'dropped' });
    }
    const characters = charactersOf(span);
    this.#spans.push({ span, characters });
    this.#characters += characters;
    this.#sending ??= this.#sendAll();
    if (this.#hasBatch()) this.#due.abort();
  }

  /**
   * Ends the export warning if no spans are queued. Otherwise only a later batch would end it, and a member that no
   * longer leads sends none.
   */
  endWarningIfEmpty(): void {
    if (this.#spans.length === 0) this.#member.warnings.set('tracesNotExported', null);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#due.abort();
    if (this.#sending !== null) await withTimeout(this.#sending, STOP_MS);
    this.#stopped.abort();
    this.#link.close();
  }

  #hasBatch(): boolean {
    return this.#spans.length >= this.#batching.batchSpans || this.#characters >= CHARACTERS_MAX.batch;
  }

  async #sendAll(): Promise<void> {
    const { signal } = this.#stopped;
    do {
      const isDue = this.#hasBatch() || this.#stopping.signal.aborted || this.#backoff.failures > 0;
      if (!isDue) {
        this.#due = new AbortController();
        await sleepOrAbort(this.#batching.delayMs, { signal: this.#due.signal });
      }
      // Consensus waits for the caller of `add`, so a batch is encoded in a later turn of the event loop.
      await setImmediate();
      const afterMs = await this.#sendBatch();
      if (afterMs === null) continue;
      if (this.#stopping.signal.aborted) break;
      const throttleMs = Math.min(afterMs, THROTTLE_MAX_MS);
      const backoffMs = this.#backoff.nextDelayMs();
      // A stopping node cuts its own backoff short, but still honours the delay that the collector asked for.
      if (throttleMs > 0) await sleepOrAbort(throttleMs, { signal });
      if (backoffMs > throttleMs) await sleepOrAbort(backoffMs - throttleMs, { signal: this.#stopping.signal });
    } while (this.#spans.length > 0 && !signal.aborted);
    this.#sending = null;
  }

  /**
   * Sends the next batch. Returns the least time until it may be sent again, or null if it was delivered or dropped.
   */
  async #sendBatch(): Promise<number | null> {
    const { warnings } = this.#member;
    const warn = (problem: string | null): void =>
      warnings.set('tracesNotExported', problem && `${problem}; see docs/operations/traces.md`);
    const batch = this.#nextBatch();
    const delivery = await this.#link
      .send(batch, this.#stopped.signal)
      .catch((error: unknown): Delivery => ({ kind: 'refused', problem: String(error) }));
    if (delivery.kind === 'unavailable') {
      warn(`${delivery.problem}; ${this.#isFull ? 'new spans are dropped' : 'spans are kept and sent again'}`);
      return delivery.afterMs ?? 0;
    }
    this.#backoff.reset();
    for (const { characters } of this.#spans.splice(0, batch.length)) this.#characters -= characters;
    const dropped = delivery.kind === 'refused' ? batch.length : Math.min(delivery.rejected, batch.length);
    this.#counter.inc({ result: 'exported' }, batch.length - dropped);
    this.#counter.inc({ result: 'dropped' }, dropped);
    if (delivery.kind === 'refused') warn(`${delivery.problem}, so spans are dropped`);
    else if (dropped > 0) warn('the collector rejects some spans');
    else warn(this.#overflow > 0 ? 'spans were dropped because the queue was full (OTEL_BSP_MAX_QUEUE_SIZE)' : null);
    if (this.#spans.length === 0) this.#overflow = 0;
    return null;
  }

  #nextBatch(): readonly TraceSpan[] {
    const batch: TraceSpan[] = [];
    let room: number = CHARACTERS_MAX.batch;
    for (const { span, characters } of this.#spans) {
      if (batch.length === this.#batching.batchSpans || room <= 0) break;
      batch.push(span);
      room -= characters;
    }
    return batch;
  }
}

function charactersOf({ name, error = '', attributes = {} }: TraceSpan): number {
  let characters = name.length + error.length;
  for (const key in attributes) characters += key.length + String(attributes[key]).length;
  return characters;
}

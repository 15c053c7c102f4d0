import type { Timestamp } from '../../../src/base/time.ts';
import type { SpanContext } from '../../../src/jobs/traceparent.ts';

/** The attributes of a span or resource. Numbers are sent as integers, and attributes without a value are left out. */
export type SpanAttributes = Readonly<Record<string, string | number | null | undefined>>;

export interface TraceSpan {
  readonly traceId: string;
  readonly spanId: string;
  /** Null for the root of a trace. */
  readonly parentSpanId: string | null;
  readonly name: string;
  readonly start: Timestamp;
  readonly end: Timestamp;
  readonly attributes?: SpanAttributes;
  readonly links?: readonly SpanContext[];
  /** What went wrong, if anything did. */
  readonly error?: string;
}

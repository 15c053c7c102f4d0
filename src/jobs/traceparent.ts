/** A span as W3C Trace Context names it. The ids are hexadecimal, in lower case. */
export interface SpanContext {
  readonly traceId: string;
  readonly spanId: string;
  readonly isSampled: boolean;
}

const TRACEPARENT = /^(?!ff)([0-9a-f]{2})-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})(-|$)/;

/** Parses a `traceparent` header. Returns null for an invalid value, which the standard says to ignore. */
export function parseTraceparent(value: unknown): SpanContext | null {
  const match = typeof value === 'string' ? TRACEPARENT.exec(value) : null;
  if (match === null) return null;
  const [, version, traceId = '', spanId = '', flags = '', more] = match;
  // Only later versions may have further fields.
  if (version === '00' && more !== '') return null;
  return { traceId, spanId, isSampled: Number.parseInt(flags, 16) % 2 === 1 };
}

export function formatTraceparent({ traceId, spanId, isSampled }: SpanContext): string {
  return `00-${traceId}-${spanId}-${isSampled ? '01' : '00'}`;
}

/** Whether the value is a `traceparent` in exactly the form that `formatTraceparent` returns. */
export function isTraceparent(value: unknown): value is string {
  const context = parseTraceparent(value);
  return context !== null && formatTraceparent(context) === value;
}

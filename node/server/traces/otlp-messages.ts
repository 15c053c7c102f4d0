import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { Timestamp } from '../../../src/base/time.ts';
import type { SpanAttributes, TraceSpan } from './span.ts';

// This file encodes `ExportTraceServiceRequest` and reads its response, with the names and numbers of
// opentelemetry-proto 1.

const SCOPE = { name: 'quorate' };
const SPAN_KIND_INTERNAL = 1;
const STATUS_CODE_ERROR = 2;

export function encodeJson(resource: SpanAttributes, spans: readonly TraceSpan[]): Buffer {
  const attributesOf = (attributes: SpanAttributes = {}) =>
    valuesOf(attributes).map(([key, value]) => ({
      key,
      value: typeof value === 'string' ? { stringValue: value } : { intValue: String(value) },
    }));
  const spanOf = (span: TraceSpan) => ({
    traceId: span.traceId,
    spanId: span.spanId,
    ...(span.parentSpanId !== null && { parentSpanId: span.parentSpanId }),
    name: span.name.toWellFormed(),
    kind: SPAN_KIND_INTERNAL,
    startTimeUnixNano: String(startOf(span)),
    endTimeUnixNano: String(nanosOf(span.end)),
    attributes: attributesOf(span.attributes),
    links: (span.links ?? []).map(({ traceId, spanId }) => ({ traceId, spanId })),
    ...(span.error !== undefined && { status: { message: span.error.toWellFormed(), code: STATUS_CODE_ERROR } }),
  });
  const scopeSpans = [{ scope: SCOPE, spans: spans.map(spanOf) }];
  const resourceSpans = [{ resource: { attributes: attributesOf(resource) }, scopeSpans }];
  return Buffer.from(JSON.stringify({ resourceSpans }));
}

export function encodeProtobuf(resource: SpanAttributes, spans: readonly TraceSpan[]): Buffer {
  const writer = new BinaryWriter();
  const field = (number: number): BinaryWriter => writer.tag(number, WireType.LengthDelimited);
  const id = (number: number, hex: string): BinaryWriter => field(number).bytes(Buffer.from(hex, 'hex'));
  const message = (number: number, write: () => unknown): void => {
    field(number).fork();
    write();
    writer.join();
  };
  const writeAttributes = (number: number, attributes: SpanAttributes = {}): void => {
    for (const [key, value] of valuesOf(attributes)) {
      message(number, () => {
        field(1).string(key);
        message(2, () =>
          typeof value === 'string' ? field(1).string(value) : writer.tag(3, WireType.Varint).int64(value),
        );
      });
    }
  };
  const writeSpan = (span: TraceSpan): void => {
    const { parentSpanId, links = [], error } = span;
    id(1, span.traceId);
    id(2, span.spanId);
    if (parentSpanId !== null) id(4, parentSpanId);
    field(5).string(span.name);
    writer.tag(6, WireType.Varint).int32(SPAN_KIND_INTERNAL);
    writer.tag(7, WireType.Bit64).fixed64(startOf(span));
    writer.tag(8, WireType.Bit64).fixed64(nanosOf(span.end));
    writeAttributes(9, span.attributes);
    for (const { traceId, spanId } of links) message(13, () => [id(1, traceId), id(2, spanId)]);
    if (error !== undefined) message(15, () => field(2).string(error).tag(3, WireType.Varint).int32(STATUS_CODE_ERROR));
  };
  message(1, () => {
    message(1, () => writeAttributes(1, resource));
    message(2, () => {
      message(1, () => field(1).string(SCOPE.name));
      for (const span of spans) message(2, () => writeSpan(span));
    });
  });
  return Buffer.from(writer.finish());
}

/** Returns `partial_success.rejected_spans` of a JSON response, or null if the bytes are not such a response. */
export function rejectedInJson(response: Uint8Array): number | null {
  if (response.length === 0) return 0;
  try {
    const { partialSuccess } = JSON.parse(Buffer.from(response).toString()) as {
      readonly partialSuccess?: { readonly rejectedSpans?: unknown };
    };
    const count = Number(partialSuccess?.rejectedSpans ?? 0);
    return Number.isInteger(count) && count >= 0 ? count : null;
  } catch {
    // The body is not a JSON object, so it is not from a collector.
    return null;
  }
}

/** Returns `partial_success.rejected_spans` of a Protobuf response, or null if the bytes are not such a response. */
export function rejectedInProtobuf(response: Uint8Array): number | null {
  try {
    const count = integerAt(bytesAt(response, 1), 1);
    return count >= 0 ? count : null;
  } catch {
    // The body is not valid Protobuf, so it is not from a collector.
    return null;
  }
}

/** Returns the delay of the `RetryInfo` among the details of a `google.rpc.Status`, or null if there is none. */
export function retryDelayMs(status: Uint8Array): number | null {
  try {
    for (const field of fieldsAt(status, 3, WireType.LengthDelimited)) {
      const detail = field.bytes();
      if (!Buffer.from(bytesAt(detail, 1)).toString().endsWith('/google.rpc.RetryInfo')) continue;
      const duration = bytesAt(bytesAt(detail, 2), 1);
      return Math.max(0, integerAt(duration, 1) * 1000 + Math.ceil(integerAt(duration, 2) / 1e6));
    }
    return null;
  } catch {
    // The details are optional, so malformed ones count as absent.
    return null;
  }
}

function bytesAt(message: Uint8Array, number: number): Uint8Array {
  const [field] = fieldsAt(message, number, WireType.LengthDelimited);
  return field?.bytes() ?? new Uint8Array(0);
}

function integerAt(message: Uint8Array, number: number): number {
  const [field] = fieldsAt(message, number, WireType.Varint);
  return Number(field?.int64() ?? 0);
}

/** Yields the reader at each field with this number and type. The caller must read each value before it continues. */
function* fieldsAt(message: Uint8Array, wanted: number, wantedType: WireType): Generator<BinaryReader, void> {
  const reader = new BinaryReader(message);
  while (reader.pos < reader.len) {
    const [number, type] = reader.tag();
    if (number === wanted && type === wantedType) yield reader;
    // Protobuf requires readers to ignore fields that they do not know.
    else reader.skip(type, number);
  }
}

/**
 * Returns the attributes as well-formed strings and safe integers. Workers report some of these values, and a single
 * invalid value would make a collector reject the whole batch.
 */
function valuesOf(attributes: SpanAttributes): readonly (readonly [string, string | number])[] {
  return Object.entries(attributes).flatMap<readonly [string, string | number]>(([key, value]) => {
    if (typeof value === 'string') return [[key, value.toWellFormed()]];
    return typeof value === 'number' && Number.isSafeInteger(Math.round(value)) ? [[key, Math.round(value)]] : [];
  });
}

/** Returns the start of a span, but no later than its end, because the two times may be from different clocks. */
function startOf({ start, end }: TraceSpan): bigint {
  return nanosOf(Math.min(start, end));
}

/** The last millisecond whose nanoseconds fit into 63 bits. */
const TIME_MAX = 9_223_372_036_854;

function nanosOf(at: Timestamp): bigint {
  return BigInt(Math.round(Math.min(Math.max(at, 0), TIME_MAX))) * 1_000_000n;
}

import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { errorMessage } from '../../../src/base/errors.ts';
import { HttpClient } from '../../platform/http/http-client.ts';
import { encodeJson, encodeProtobuf, rejectedInJson, rejectedInProtobuf, retryDelayMs } from './otlp-messages.ts';
import type { SpanAttributes, TraceSpan } from './span.ts';
import type { Collector } from './trace-settings.ts';

/**
 * The result of sending spans. A `problem` never quotes the collector, which may repeat the credentials that it got.
 */
export type Delivery =
  | { readonly kind: 'accepted'; readonly rejected: number }
  | { readonly kind: 'refused'; readonly problem: string }
  /** The same request may succeed later. */
  | { readonly kind: 'unavailable'; readonly problem: string; readonly afterMs?: number };

export interface CollectorLink {
  send(spans: readonly TraceSpan[], signal: AbortSignal): Promise<Delivery>;
  close(): void;
}

const RESPONSE_BYTES_MAX = 64 * 1024;
/** The statuses after which a request is retried, as the OTLP specification lists them. */
const RETRIED_HTTP: ReadonlySet<number> = new Set([429, 502, 503, 504]);
const RETRIED_GRPC = /^(CANCELLED|DEADLINE_EXCEEDED|ABORTED|OUT_OF_RANGE|UNAVAILABLE|DATA_LOSS)$/;
const GRPC_METHOD = '/opentelemetry.proto.collector.trace.v1.TraceService/Export';

export async function openCollectorLink(collector: Collector, resource: SpanAttributes): Promise<CollectorLink> {
  return collector.protocol === 'grpc' ? await grpcLink(collector, resource) : httpLink(collector, resource);
}

function httpLink(collector: Collector, resource: SpanAttributes): CollectorLink {
  const { url, timeoutMs, ca, clientCertificate, compression } = collector;
  const client = new HttpClient({ trusts: () => true, stallMs: timeoutMs, ca, clientCertificate });
  const isJson = collector.protocol === 'http/json';
  const headers = {
    ...collector.headers,
    'content-type': isJson ? 'application/json' : 'application/x-protobuf',
    ...(compression === 'gzip' && { 'content-encoding': 'gzip' }),
  };
  return {
    async send(spans, stopped) {
      const plain = (isJson ? encodeJson : encodeProtobuf)(resource, spans);
      const body = compression === 'gzip' ? await promisify(gzip)(plain) : plain;
      const signal = AbortSignal.any([stopped, AbortSignal.timeout(timeoutMs)]);
      try {
        const answer = await client.send(url, { method: 'POST', headers, body, signal });
        if (answer.status < 300) {
          // A body that cannot be read is reported as an answer that is not from a collector.
          const response = await answer.bytes(RESPONSE_BYTES_MAX).catch(() => null);
          const isJsonResponse = answer.headers['content-type']?.includes('json') ?? isJson;
          return accepted(url, response && (isJsonResponse ? rejectedInJson : rejectedInProtobuf)(response));
        }
        answer.discard();
        if (!RETRIED_HTTP.has(answer.status)) return { kind: 'refused', problem: answer.summary };
        const afterMs = answer.retryAfterMs;
        return { kind: 'unavailable', problem: answer.summary, ...(afterMs > 0 && { afterMs }) };
      } catch (error) {
        return { kind: 'unavailable', problem: errorMessage(error) };
      }
    },
    close() {},
  };
}

async function grpcLink(collector: Collector, resource: SpanAttributes): Promise<CollectorLink> {
  const { Client, compressionAlgorithms, credentials, Metadata, status } = await import('@grpc/grpc-js');
  const { url, timeoutMs, ca, clientCertificate, compression } = collector;
  const isSecure = url.protocol === 'https:';
  const pems = [ca, clientCertificate?.key, clientCertificate?.cert].map((pem) => (pem ? Buffer.from(pem) : null));
  const client = new Client(
    `dns:${url.hostname}:${url.port || (isSecure ? 443 : 80)}`,
    isSecure ? credentials.createSsl(pems[0], pems[1], pems[2]) : credentials.createInsecure(),
    {
      'grpc.default_compression_algorithm': compressionAlgorithms[compression === 'gzip' ? 'gzip' : 'identity'],
      'grpc.max_receive_message_length': RESPONSE_BYTES_MAX,
      'grpc.service_config_disable_resolution': 1,
    },
  );
  const same = (bytes: Buffer): Buffer => bytes;
  return {
    async send(spans, signal) {
      const { promise, resolve } = Promise.withResolvers<Delivery>();
      const request = encodeProtobuf(resource, spans);
      const metadata = Metadata.fromHttp2Headers(collector.headers);
      const options = { deadline: Date.now() + timeoutMs };
      const call = client.makeUnaryRequest(GRPC_METHOD, same, same, request, metadata, options, (error, response) => {
        signal.removeEventListener('abort', cancel);
        if (!error) return resolve(accepted(url, rejectedInProtobuf(response ?? Buffer.alloc(0))));
        const code = status[error.code];
        const problem = `the gRPC call to ${url.host} ended with ${code}`;
        const [details] = error.metadata.get('grpc-status-details-bin');
        const afterMs = details instanceof Uint8Array ? retryDelayMs(details) : null;
        const mayPass = RETRIED_GRPC.test(code) || (code === 'RESOURCE_EXHAUSTED' && afterMs !== null);
        if (!mayPass) return resolve({ kind: 'refused', problem });
        resolve({ kind: 'unavailable', problem, ...(afterMs !== null && { afterMs }) });
      });
      const cancel = (): void => call.cancel();
      signal.addEventListener('abort', cancel);
      return await promise;
    },
    close: () => client.close(),
  };
}

function accepted({ host }: URL, rejected: number | null): Delivery {
  if (rejected !== null) return { kind: 'accepted', rejected };
  return { kind: 'refused', problem: `the answer of ${host} is not that of an OTLP collector` };
}

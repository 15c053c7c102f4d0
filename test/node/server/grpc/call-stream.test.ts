import { once } from 'node:events';
import { type ClientHttp2Stream, connect, constants, type OutgoingHttpHeaders } from 'node:http2';
import { connect as connectSocket } from 'node:net';
import { deflateSync, gzipSync } from 'node:zlib';
import { create, toBinary } from '@bufbuild/protobuf';
import { status as libraryStatus } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  ByteStream,
  ReadResponseSchema,
  WriteRequestSchema,
} from '../../../../layers/bazel/grpc/protocol/gen/google/bytestream/bytestream_pb.js';
import { GRPC_LIMITS } from '../../../../node/server/grpc/limits.ts';
import { messageWriter } from '../../../../node/server/grpc/message-frames.ts';
import { startGrpcServer } from '../../../../node/server/grpc/server.ts';
import { registration } from '../../../../node/server/grpc/service-registration.ts';
import type { GrpcHandlers } from '../../../../node/server/grpc/service.ts';
import { status } from '../../../../node/server/grpc/status.ts';
import { tokenIdentity } from '../../../support/roles.ts';

type Service = GrpcHandlers<typeof ByteStream.method>;

const { messageBytes, windowBytes } = GRPC_LIMITS;
const FOREVER = new Promise<never>(() => {});

function framed(bytes: Uint8Array, isCompressed = 0, length = bytes.length): Buffer {
  const prefix = Buffer.alloc(5, isCompressed);
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, bytes]);
}

function part(text: string): Uint8Array {
  return toBinary(WriteRequestSchema, create(WriteRequestSchema, { data: Buffer.from(text) }));
}

/** The status, from the trailers or from the only headers. */
async function codeOf(stream: ClientHttp2Stream): Promise<number> {
  return await new Promise((resolve) => {
    const look = ({ 'grpc-status': code }: OutgoingHttpHeaders) => code !== undefined && resolve(Number(code));
    stream.on('response', look).on('trailers', look).resume();
  });
}

/** A server and a client that speaks plain HTTP/2. By default an upload keeps the text of its messages. */
async function setUp(handlers: Partial<Service> = {}) {
  const received: string[] = [];
  const service = registration({
    service: ByteStream,
    scopes: { read: 'blobs:read', write: 'blobs:write', queryWriteStatus: 'blobs:write' },
    handlers: {
      async *read() {},
      async write(requests) {
        for await (const { data } of requests) received.push(Buffer.from(data).toString());
        return {};
      },
      queryWriteStatus: async () => ({}),
      ...handlers,
    },
  });
  const guard = async () => tokenIdentity('admin');
  const server = await startGrpcServer(
    { registrations: [service], guard, logger: { info() {} }, reportCertificate() {} },
    { listen: { host: '127.0.0.1', port: 0 }, tls: null },
  );
  const session = connect(`http://127.0.0.1:${server.port}`).on('error', () => {});
  onTestFinished(async () => {
    session.destroy();
    await server.close();
  });
  const open = (method: string, headers: OutgoingHttpHeaders = {}, signal?: AbortSignal): ClientHttp2Stream => {
    const own = { ':method': 'POST', ':path': `/${ByteStream.typeName}/${method}`, 'content-type': 'application/grpc' };
    return session.request({ ...own, ...headers }, signal && { signal }).on('error', () => {});
  };
  /** What was sent before has arrived when the answer to a later call has. */
  const roundTrips = async (count: number): Promise<void> => {
    for (let done = 0; done < count; done++) await codeOf(open('QueryWriteStatus').end(framed(Buffer.alloc(0))));
  };
  return { open, received, server, session, roundTrips };
}

it('the status codes are those of gRPC', () => {
  expect(libraryStatus).toMatchObject(status);
});

it.each([1, 3, 7, 1000])('messages are found in a body that arrives in parts of %i bytes', async (size) => {
  const { open, received } = await setUp();
  const texts = ['first', '', 'the third one'];
  const body = Buffer.concat(texts.map((text) => framed(part(text))));
  const call = open('Write');
  for (let at = 0; at < body.length; at += size) {
    await new Promise((resolve) => call.write(body.subarray(at, at + size), resolve));
  }
  expect(await codeOf(call.end())).toBe(status.OK);
  expect(received).toEqual(texts);
});

it.each([
  ['gzip', gzipSync],
  ['deflate', deflateSync],
])('each message may be compressed with %s', async (encoding, compress) => {
  const { open, received } = await setUp();
  const body = Buffer.concat([framed(compress(part('packed')), 1), framed(part('plain'))]);
  expect(await codeOf(open('Write', { 'grpc-encoding': encoding }).end(body))).toBe(status.OK);
  expect(received).toEqual(['packed', 'plain']);
});

const ONE = framed(part('one'));
const NONE = Buffer.alloc(0);
const GZIP = { 'grpc-encoding': 'gzip' };

it.each([
  ['an unknown method', 'Other', {}, ONE, status.UNIMPLEMENTED],
  ['no message', 'QueryWriteStatus', {}, NONE, status.UNIMPLEMENTED],
  ['a second message', 'Read', {}, Buffer.concat([ONE, ONE]), status.UNIMPLEMENTED],
  ['half a prefix', 'Write', {}, Buffer.concat([ONE, ONE.subarray(0, 2)]), status.INTERNAL],
  ['half a message', 'Write', {}, Buffer.concat([ONE, ONE.subarray(0, 7)]), status.INTERNAL],
  ['a message that is no protobuf', 'Write', {}, framed(Uint8Array.of(255)), status.INTERNAL],
  ['a length over the limit', 'Write', {}, framed(NONE, 0, messageBytes + 1), status.RESOURCE_EXHAUSTED],
  ['too much gzip', 'Write', GZIP, framed(gzipSync(Buffer.alloc(messageBytes + 1)), 1), status.RESOURCE_EXHAUSTED],
  ['damaged gzip', 'Write', GZIP, framed(part('one'), 1), status.INTERNAL],
  ['an unknown encoding', 'Write', { 'grpc-encoding': 'snappy' }, framed(part('one'), 1), status.UNIMPLEMENTED],
  ['an invalid timeout', 'Write', { 'grpc-timeout': 'soon' }, ONE, status.INTERNAL],
])('a request with %s is refused, and the connection stays usable', async (_, method, headers, body, code) => {
  const { open } = await setUp();
  expect(await codeOf(open(method, headers).end(body))).toBe(code);
  expect(await codeOf(open('Write', { 'grpc-timeout': '99999999H' }).end(ONE))).toBe(status.OK);
});

it('a request that is not gRPC gets an error of HTTP', async () => {
  const { open } = await setUp();
  const [headers] = await once(open('Read', { 'content-type': 'text/plain' }).end(), 'response');
  expect(headers).toMatchObject({ ':status': 415 });
});

it('an answer over the limit ends the call, also after earlier ones', async () => {
  const { open } = await setUp({
    async *read() {
      yield { data: new Uint8Array(1) };
      yield { data: new Uint8Array(messageBytes) };
    },
  });
  expect(await codeOf(open('Read').end(ONE))).toBe(status.RESOURCE_EXHAUSTED);
});

it('a deadline ends a call whose client sends nothing', async () => {
  const { open } = await setUp();
  expect(await codeOf(open('Write', { 'grpc-timeout': '5000u' }))).toBe(status.DEADLINE_EXCEEDED);
});

it.each(['the call', 'the connection'])('an upload does not look complete when the client ends %s', async (what) => {
  const entered = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<unknown>();
  const { open, session } = await setUp({
    async write(requests, { signal }) {
      const reading = Array.fromAsync(requests, () => entered.resolve());
      ended.resolve(await reading.catch(() => ({ aborted: signal.aborted })));
      return {};
    },
  });
  const cancel = new AbortController();
  open('Write', {}, cancel.signal).write(ONE);
  await entered.promise;
  if (what === 'the call') cancel.abort();
  else session.destroy();
  expect(await ended.promise).toEqual({ aborted: true });
});

it('a download waits for its client, and its handler ends when the client leaves', async () => {
  const ended = Promise.withResolvers<void>();
  let made = 0;
  const { open, roundTrips } = await setUp({
    async *read() {
      try {
        for (; made < 100; made++) yield { data: new Uint8Array(4 * windowBytes) };
      } finally {
        ended.resolve();
      }
    },
  });
  const call = open('Read').end(ONE);
  await roundTrips(20);
  call.close(constants.NGHTTP2_CANCEL);
  await ended.promise;
  expect(made).toBeLessThan(4);
});

it('an upload waits for its handler, and other calls do not', async () => {
  const { open, roundTrips } = await setUp({
    async write(requests) {
      for await (const _ of requests) await FOREVER;
      return {};
    },
  });
  const call = open('Write');
  const message = framed(part('x'.repeat(windowBytes / 4)));
  let sent = 0;
  const more = (error?: Error | null): void => {
    if (!error && ++sent < 100) call.write(message, more);
  };
  more();
  await roundTrips(50);
  expect(sent).toBeLessThan(10);
});

it('an upload that was answered early can be sent to its end', async () => {
  const { open } = await setUp({ write: async () => ({}) });
  const call = open('Write').end(framed(Buffer.alloc(3 * windowBytes)));
  expect(await Promise.all([codeOf(call), once(call, 'close')])).toContain(status.OK);
});

it('binary headers reach the handler as bytes', async () => {
  const seen: unknown[] = [];
  const { open } = await setUp({
    async write(_, { metadata }) {
      seen.push(metadata.get('some-bin'), metadata.get('text'), metadata.get('absent'));
      return {};
    },
  });
  await codeOf(open('Write', { 'some-bin': ['YQ', 'YmM='], text: 'a' }).end());
  expect(seen).toEqual([[Buffer.from('a'), Buffer.from('bc')], ['a'], []]);
});

it('the server closes although a call never ends and a client sends nothing', async () => {
  const { open, server, roundTrips } = await setUp({ write: () => FOREVER });
  const silent = connectSocket({ host: '127.0.0.1', port: server.port, allowHalfOpen: true }).on('error', () => {});
  onTestFinished(() => void silent.destroy());
  await once(silent, 'readable');
  const call = open('Write').resume();
  const ended = new Promise((resolve) => call.on('close', resolve));
  await roundTrips(1);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const closed = server.close();
  vi.runAllTimers();
  vi.useRealTimers();
  await Promise.all([closed, ended]);
  expect(call.destroyed).toBe(true);
});

describe('costs', () => {
  it('a client may send a whole window without waiting for the server', async () => {
    const { session, roundTrips } = await setUp();
    await roundTrips(2);
    expect(session.remoteSettings.initialWindowSize).toBe(windowBytes);
    expect(session.state.remoteWindowSize).toBeGreaterThan(windowBytes);
  });

  it.each([0, 1, 127, 128, 300_000])('%i bytes of a download are not copied', (length) => {
    const data = new Uint8Array(length).fill(7);
    const parts = messageWriter(ReadResponseSchema)({ data });
    const expected = framed(toBinary(ReadResponseSchema, create(ReadResponseSchema, { data })));
    expect(Buffer.concat(parts).equals(expected)).toBe(true);
    expect(parts.includes(data)).toBe(length > 0);
  });
});

import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import type { Logger } from 'pino';
import type { MemberAddresses } from './link/member-addresses.ts';

export interface JobApiRelay extends Disposable {
  readonly port: number;
  readonly url: string;
}

const HOST = '127.0.0.1';
/** The limit on connections, each of which needs two descriptors of the worker. Further ones are closed at once. */
const CONNECTIONS_MAX = 1_000;
const CONNECTION_HEADERS = /^(?:host|connection|keep-alive|proxy-.*|te|expect)$/;

/**
 * Serves the API to the jobs of a worker as a member does: without TLS, on the loopback interface, which sandboxes can
 * reach. So jobs need neither the worker's proxy nor its certificates, and fail over to another member with the worker.
 * The relay adds no credential.
 * @param preferredPort the port that running jobs already use; 0 for any
 */
export async function openJobApiRelay(
  { addresses, logger }: { readonly addresses: Pick<MemberAddresses, 'current'>; readonly logger: Logger },
  preferredPort: number,
): Promise<JobApiRelay> {
  // No timeout is set, because the member limits the duration of requests.
  const server = createServer({ requestTimeout: 0 });
  server.maxConnections = CONNECTIONS_MAX;
  try {
    await once(server.listen(preferredPort, HOST), 'listening');
  } catch (err) {
    if (preferredPort === 0) throw err;
    logger.warn({ err }, 'jobs that were started before the restart cannot reach the API');
    await once(server.listen(0, HOST), 'listening');
  }
  const { port } = server.address() as AddressInfo;
  // The Host header is checked, so that a web page cannot reach the cluster by DNS rebinding.
  const isForApi = ({ url = '', headers: { host } }: IncomingMessage) =>
    url.startsWith('/') && (host === `${HOST}:${port}` || host === `localhost:${port}`);
  server.on('error', (err) => logger.warn({ err }, 'jobs cannot reach the API'));
  server.on('request', (request, response) => {
    if (isForApi(request)) relayRequest(addresses, request, response);
    else refuse(response, 403, 'forbidden', 'the Host header names a host that this worker does not serve');
  });
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    socket.on('error', () => socket.destroy());
    if (isForApi(request)) relayUpgrade(addresses, request, socket, head);
    else socket.destroy();
  });
  return { port, url: `http://${HOST}:${port}`, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

function relayRequest(
  { current: address }: Pick<MemberAddresses, 'current'>,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  const upstream = address.open(request.url ?? '/', { method: request.method, headers: passedOn(request.headers) });
  upstream.on('error', (cause) => {
    if (!response.headersSent) refuse(response, 503, 'peerUnreachable', address.unreachable(cause).message);
    request.resume();
  });
  upstream.once('response', (answer) => {
    response.writeHead(answer.statusCode ?? 502, passedOn(answer.headers)).flushHeaders();
    // A failure destroys both streams, so the job sees that the answer is incomplete.
    pipeline(answer, response, () => {});
  });
  response.once('close', () => upstream.destroy());
  request.pipe(upstream);
}

function relayUpgrade(
  { current: address }: Pick<MemberAddresses, 'current'>,
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): void {
  const headers = { ...passedOn(request.headers), connection: 'upgrade' };
  const upstream = address.open(request.url ?? '/', { method: request.method, headers });
  upstream.on('error', () => socket.destroy());
  socket.once('close', () => upstream.destroy());
  upstream.once('response', (answer) => {
    const { 'transfer-encoding': _, ...rest } = passedOn(answer.headers);
    socket.write(headOf(answer, { ...rest, connection: 'close' }));
    pipeline(answer, socket, () => {});
  });
  upstream.once('upgrade', (answer, member, first) => {
    socket.write(Buffer.concat([headOf(answer, answer.headers), first]));
    member.setTimeout(0).write(head);
    pipeline(socket, member, () => {});
    pipeline(member, socket, () => {});
  });
  upstream.end();
}

function passedOn(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !CONNECTION_HEADERS.test(name)));
}

function headOf({ statusCode, statusMessage }: IncomingMessage, headers: IncomingHttpHeaders): Buffer {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
  return Buffer.from(`HTTP/1.1 ${statusCode} ${statusMessage}\r\n${lines.join('')}\r\n`, 'latin1');
}

function refuse(response: ServerResponse, status: 403 | 503, code: string, detail: string): void {
  response.writeHead(status, { 'content-type': 'application/problem+json', connection: 'close' });
  response.end(JSON.stringify({ status, code, title: detail, detail, retryable: status === 503 }));
}

import { connect, constants, createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';

export interface GrpcProxy {
  readonly address: string;
  close(): void;
}

export interface ProxyTarget {
  readonly address: string;
  readonly token: string;
}

/** In front of nodes, as a load balancer that also puts in the token: each call goes where `target` says then. */
export async function startGrpcProxy(target: () => ProxyTarget): Promise<GrpcProxy> {
  const server = createServer();
  server.on('stream', (stream, headers) => forward(stream as ServerHttp2Stream, headers, target()));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  return { address: `127.0.0.1:${port}`, close: () => void server.close() };
}

function forward(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, { address, token }: ProxyTarget): void {
  const session = connect(`http://${address}`);
  const upstream = session.request({ ...headers, ':authority': address, authorization: `Bearer ${token}` });
  let trailers: IncomingHttpHeaders | null = null;
  const cut = (): void => {
    if (trailers === null && !stream.destroyed) stream.close(constants.NGHTTP2_REFUSED_STREAM);
  };
  session.on('error', cut);
  upstream.on('error', cut);
  upstream.on('trailers', (received) => (trailers = received));
  upstream.on('response', (received) => {
    // An error may come as headers alone.
    if (received['grpc-status'] !== undefined) trailers = received;
    stream.respond(received, trailers === null ? { waitForTrailers: true } : { endStream: true });
    if (trailers === null) upstream.on('data', (bytes: Buffer) => stream.write(bytes));
  });
  upstream.on('end', () => (trailers === null ? cut() : stream.end()));
  upstream.on('close', () => {
    cut();
    session.close();
  });
  stream.on('wantTrailers', () => stream.sendTrailers(trailers ?? {}));
  stream.on('error', () => upstream.close(constants.NGHTTP2_CANCEL));
  stream.on('close', () => upstream.close(constants.NGHTTP2_CANCEL));
  stream.pipe(upstream);
}

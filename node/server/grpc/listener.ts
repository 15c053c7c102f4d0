import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import {
  createSecureServer,
  createServer,
  type Http2SecureServer,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { type Address, formatAddress, plainAddress } from '../../platform/net/address.ts';
import { CertificateWatch, type CertificateWatchDependencies } from '../../platform/net/certificate-watch.ts';
import { listenError } from '../../platform/net/listen-error.ts';
import type { TlsConfig } from '../../platform/net/tls-config.ts';
import { GRPC_LIMITS } from './limits.ts';

export interface ListenerDependencies extends Pick<CertificateWatchDependencies, 'logger' | 'reportCertificate'> {
  /** @param address the address of the client, or null if it is unknown */
  readonly onRequest: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, address: string | null) => void;
}

const CLOSE_GRACE_MS = 2_000;

const OPTIONS = {
  settings: { maxConcurrentStreams: GRPC_LIMITS.streams, initialWindowSize: GRPC_LIMITS.windowBytes },
  // By default, Node refuses new streams while a connection has more than 10 MB to send. A few downloads reach that, so
  // we lift the limit.
  maxSessionMemory: Number.MAX_SAFE_INTEGER,
};

/** The HTTP/2 connections of the gRPC server. With TLS, it reloads the certificate when its files change. */
export class GrpcListener {
  readonly #dependencies: ListenerDependencies;
  readonly #servers: (Http2Server | Http2SecureServer)[] = [];
  readonly #sessions = new Set<ServerHttp2Session>();
  /** All open sockets, including those that have not finished the handshake and so have no session. */
  readonly #sockets = new Set<Socket>();
  readonly #tls: TlsConfig | null;
  #watch: CertificateWatch | null = null;

  constructor(dependencies: ListenerDependencies, tls: TlsConfig | null) {
    this.#dependencies = dependencies;
    this.#tls = tls;
  }

  /**
   * Listens on each address of the host that can be bound.
   * @returns the port
   * @throws as `listenError`
   */
  async listen(address: Address): Promise<number> {
    let { port } = address;
    const errors: unknown[] = [];
    const note = (error: unknown): [] => {
      errors.push(error);
      return [];
    };
    for (const { address: host } of await lookup(address.host, { all: true }).catch(note)) {
      const server = this.#createServer();
      try {
        await once(server.listen({ host, port }), 'listening');
      } catch (error) {
        note(error);
        continue;
      }
      // An error only means that one connection could not be accepted. Its client can reconnect, so ignore it.
      server.on('error', ignore);
      this.#servers.push(server);
      ({ port } = server.address() as AddressInfo);
    }
    if (this.#servers.length === 0) throw listenError('gRPC', formatAddress(address), errors[0]);
    if (this.#tls !== null) this.#followCertificate(this.#tls);
    return port;
  }

  /** Lets running calls finish for a short time, then aborts them. */
  async close(): Promise<void> {
    this.#watch?.stop();
    const closed = this.#servers.map((server) => new Promise((resolve) => server.close(resolve)));
    for (const session of this.#sessions) session.close();
    const force = setTimeout(() => {
      for (const session of this.#sessions) session.destroy();
      for (const socket of this.#sockets) socket.destroy();
    }, CLOSE_GRACE_MS);
    await Promise.all(closed);
    clearTimeout(force);
  }

  #createServer(): Http2Server | Http2SecureServer {
    const tls = this.#tls;
    const server =
      tls === null ? createServer(OPTIONS) : createSecureServer({ ...OPTIONS, cert: tls.certificate, key: tls.key });
    server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
    server.on('secureConnection', (socket: Socket) => socket.on('error', ignore));
    server.on('session', (session: ServerHttp2Session) => this.#serve(session));
    return server;
  }

  #serve(session: ServerHttp2Session): void {
    const { remoteAddress } = session.socket;
    const address = remoteAddress === undefined ? null : plainAddress(remoteAddress);
    this.#sessions.add(session);
    session.on('close', () => this.#sessions.delete(session));
    session.once('remoteSettings', () => {
      if (!session.destroyed) session.setLocalWindowSize(GRPC_LIMITS.connectionWindowBytes);
    });
    session.on('stream', (stream, headers) => {
      // The stream closes after an error, which ends its call.
      stream.on('error', ignore);
      this.#dependencies.onRequest(stream, headers, address);
    });
  }

  #followCertificate(tls: TlsConfig): void {
    const onRenewed = ({ certificate, key }: TlsConfig): void => {
      for (const server of this.#servers) (server as Http2SecureServer).setSecureContext({ cert: certificate, key });
    };
    this.#watch = new CertificateWatch({ ...this.#dependencies, now: Date.now, onRenewed }, tls);
    this.#watch.start();
  }
}

function ignore(): void {}

import { X509Certificate } from 'node:crypto';
import type { Server } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { createServer, type Server as TlsServer, TLSSocket } from 'node:tls';
import { assert } from '../../../../src/base/errors.ts';
import { isLoopbackAddress } from '../../../platform/net/address.ts';
import { CertificateWatch, type CertificateWatchDependencies } from '../../../platform/net/certificate-watch.ts';
import type { TlsConfig } from '../../../platform/net/tls-config.ts';

/** The first byte of a TLS handshake (RFC 8446, 5.1). No HTTP request begins with it. */
const HANDSHAKE = 0x16;

/**
 * Makes an HTTP server accept HTTPS, and reloads the certificate when its files change. The same port still accepts
 * plain HTTP, so that local programs, above all jobs, need not trust the certificate. Remote clients that use plain
 * HTTP get an error that asks them to use HTTPS.
 */
export class SecureConnections {
  readonly #tls: TlsServer;
  readonly #watch: CertificateWatch;
  readonly #open = new Set<Socket>();
  readonly #timeoutMs: number;
  #certificate: X509Certificate;

  /** @param timeoutMs how long a client may take until its first byte, and then for the handshake */
  constructor(
    dependencies: Pick<CertificateWatchDependencies, 'logger' | 'reportCertificate'>,
    { tls, timeoutMs }: { readonly tls: TlsConfig; readonly timeoutMs: number },
  ) {
    const { certificate: cert, key } = tls;
    this.#timeoutMs = timeoutMs;
    this.#certificate = new X509Certificate(cert);
    this.#tls = createServer({ cert, key, ALPNProtocols: ['http/1.1'], handshakeTimeout: timeoutMs });
    this.#watch = new CertificateWatch(
      { ...dependencies, now: Date.now, onRenewed: (renewed) => this.#renew(renewed) },
      tls,
    );
    this.#watch.start();
  }

  /** Whether clients accept the certificate for this name or address. */
  isValidFor(host: string): boolean {
    const found = isIP(host) === 0 ? this.#certificate.checkHost(host) : this.#certificate.checkIP(host);
    return found !== undefined;
  }

  /** Makes the server accept HTTPS. Call it once, before the server listens. */
  serve(server: Server): void {
    const [serveHttp] = server.listeners('connection');
    assert(serveHttp !== undefined, 'an HTTP server serves its connections by a listener');
    server.removeAllListeners('connection');
    server.on('connection', (socket) => this.#accept(socket, () => serveHttp.call(server, socket)));
    this.#tls.on('secureConnection', (socket) => serveHttp.call(server, socket));
  }

  /** Reads the files of the certificate again now. */
  review(): Promise<void> {
    return this.#watch.review();
  }

  /** Ends every connection, also those that have not sent a request yet, which the HTTP server does not know. */
  close(): void {
    this.#watch.stop();
    for (const socket of this.#open) socket.destroy();
  }

  #accept(socket: Socket, serveHttp: () => void): void {
    this.#open.add(socket);
    const timer = setTimeout(() => socket.destroy(), this.#timeoutMs);
    socket.once('close', () => {
      clearTimeout(timer);
      this.#open.delete(socket);
    });
    socket.on('error', () => socket.destroy());
    socket.once('readable', () => {
      clearTimeout(timer);
      const first = socket.read(1) as Buffer | null;
      if (first === null) {
        socket.destroy();
        return;
      }
      socket.unshift(first);
      if (first[0] !== HANDSHAKE) {
        serveHttp();
        return;
      }
      // An HTTP server allows half-open sockets. Under TLS nothing would close such a socket, so turn that off.
      socket.allowHalfOpen = false;
      this.#tls.emit('connection', socket);
    });
  }

  #renew({ certificate, key }: TlsConfig): void {
    this.#certificate = new X509Certificate(certificate);
    this.#tls.setSecureContext({ cert: certificate, key });
  }
}

/** Whether what is sent over a connection can be read on the network. */
export function crossesNetworkInClear(socket: Socket): boolean {
  const { remoteAddress = '', localAddress } = socket;
  return !(socket instanceof TLSSocket) && remoteAddress !== localAddress && !isLoopbackAddress(remoteAddress);
}

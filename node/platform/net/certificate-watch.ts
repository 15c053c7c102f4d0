import type { Logger } from 'pino';
import { readTlsFiles, type TlsConfig } from './tls-config.ts';

export interface CertificateWatchDependencies {
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  /** Called with a renewed certificate and its key, for new connections. */
  readonly onRenewed: (tls: TlsConfig) => void;
}

const REVIEW_MS = 10_000;

/**
 * Reads the certificate and the key of a server again at intervals. Comparing the contents, unlike watching the files,
 * notices every way to replace them: renamed files, switched links, volumes of Kubernetes.
 */
export class CertificateWatch {
  readonly #dependencies: CertificateWatchDependencies;
  #used: TlsConfig;
  /** Why the files could not be used at the last review. */
  #unusable: { readonly reason: string; readonly logged: boolean } | null = null;
  #timer: NodeJS.Timeout | null = null;

  constructor(dependencies: CertificateWatchDependencies, used: TlsConfig) {
    this.#dependencies = dependencies;
    this.#used = used;
  }

  start(): void {
    this.#timer ??= setInterval(() => void this.review(), REVIEW_MS).unref();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }

  /** Never rejects. While the files cannot be used, the last usable certificate stays in use. */
  async review(): Promise<void> {
    const { logger, onRenewed } = this.#dependencies;
    const { certificateFile } = this.#used;
    const reading = await readTlsFiles(this.#used);
    if (reading.kind === 'unusable') {
      this.#onUnusable(reading.reason);
      return;
    }
    this.#unusable = null;
    const { certificate, key } = reading.tls;
    if (certificate === this.#used.certificate && key === this.#used.key) return;
    this.#used = reading.tls;
    onRenewed(reading.tls);
    logger.info({ certificateFile }, 'new connections use the renewed certificate');
  }

  /** The two files are not replaced in the same instant, so only a problem that lasts until the next review is logged. */
  #onUnusable(reason: string): void {
    const known = this.#unusable?.reason === reason ? this.#unusable : null;
    if (known !== null && !known.logged) {
      const { certificateFile } = this.#used;
      this.#dependencies.logger.warn(
        { certificateFile, reason },
        'the renewed certificate cannot be used, so the previous one stays in use: correct the files',
      );
    }
    this.#unusable = { reason, logged: known !== null };
  }
}

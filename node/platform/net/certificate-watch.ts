import type { Logger } from 'pino';
import { expiryOf, readTlsFiles, type TlsConfig, validityOf } from './tls-config.ts';

/**
 * Called after each review of the certificate.
 * @param problem what the operator must know about the certificate, or null if all is well
 * @param expiresAt when the certificate in use expires, in milliseconds since the epoch
 */
export type ReportCertificate = (problem: string | null, expiresAt: number) => void;

export interface CertificateWatchDependencies {
  readonly logger: Pick<Logger, 'info'>;
  readonly reportCertificate: ReportCertificate;
  /** Called with a renewed certificate and its key, for new connections. */
  readonly onRenewed: (tls: TlsConfig) => void;
  readonly now: () => number;
}

const REVIEW_MS = 10_000;

/**
 * Reads the certificate and the key of a server again at intervals. Comparing the contents, unlike watching the files,
 * notices every way to replace them: renamed files, switched links, volumes of Kubernetes.
 */
export class CertificateWatch {
  readonly #dependencies: CertificateWatchDependencies;
  #used: TlsConfig;
  /** Why the files could not be read as a pair at the last review. */
  #unusable: string | null = null;
  #timer: NodeJS.Timeout | null = null;

  constructor(dependencies: CertificateWatchDependencies, used: TlsConfig) {
    this.#dependencies = dependencies;
    this.#used = used;
  }

  start(): void {
    this.#timer ??= setInterval(() => void this.review(), REVIEW_MS).unref();
    this.#report(null);
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }

  /**
   * Reads the files again and reports the outcome. It never rejects. A certificate that clients refuse never replaces
   * one that they accept.
   */
  async review(): Promise<void> {
    const reading = await readTlsFiles(this.#used);
    // The two files are not replaced in the same instant, so only a problem that lasts until the next review counts.
    const isLasting = this.#unusable !== null;
    this.#unusable = reading.kind === 'unusable' ? reading.reason : null;
    if (reading.kind === 'usable') this.#report(this.#renew(reading.tls));
    else if (isLasting) this.#report(reading.reason);
  }

  /** Switches to the certificate that was found. Returns why it is not used, or null if it is. */
  #renew(found: TlsConfig): string | null {
    const { logger, onRenewed, now } = this.#dependencies;
    const { certificateFile, certificate, key } = this.#used;
    if (found.certificate === certificate && found.key === key) return null;
    const validity = validityOf(found.certificate, now());
    if (validity.kind === 'refused' && validityOf(certificate, now()).kind !== 'refused') {
      return `the new certificate in ${certificateFile} ${validity.reason}`;
    }
    this.#used = found;
    onRenewed(found);
    logger.info({ certificateFile }, 'new connections use the renewed certificate');
    return null;
  }

  #report(notUsed: string | null): void {
    const { reportCertificate, now } = this.#dependencies;
    const validity = validityOf(this.#used.certificate, now());
    const problems = [
      ...(validity.kind === 'valid' ? [] : [`the certificate in use ${validity.reason}`]),
      ...(notUsed === null ? [] : [`the previous certificate stays in use, because ${notUsed}`]),
    ];
    const next = `put a valid certificate into ${this.#used.certificateFile}`;
    reportCertificate(problems.length === 0 ? null : [...problems, next].join('; '), expiryOf(this.#used.certificate));
  }
}

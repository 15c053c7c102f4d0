import { AwsV4Signer } from 'aws4fetch';
import type { HttpAnswer } from '../http/http-answer.ts';
import type { S3Credentials } from './s3-credentials.ts';

/**
 * The maximum number of cached signing keys. The signer derives one for each secret and day, which is most of the work
 * of a signature.
 */
const SIGNING_KEYS_MAX = 8;
/** By how much the time of a signature may differ from that of S3. */
const TOLERANCE_MS = 15 * 60_000;

type Headers = Readonly<Record<string, string>>;

export interface SigningScope {
  readonly credentials: S3Credentials;
  readonly region: string;
}

/** Signs requests with the time of the service, which refuses a signature whose time is some minutes off. */
export class S3Signer {
  readonly #signingKeys = new Map<string, ArrayBuffer>();
  #clockOffsetMs = 0;

  /** How far the clock of the service is ahead of this machine's, according to its latest answer. */
  get clockOffsetMs(): number {
    return this.#clockOffsetMs;
  }

  adjustClock({ status, headers }: Pick<HttpAnswer, 'status' | 'headers'>): void {
    const offsetMs = Date.parse(headers['date'] ?? '') - Date.now();
    // An answer with `Age` comes from a cache, and has the time of an earlier request.
    if (Number.isNaN(offsetMs) || headers['age'] !== undefined) return;
    // If the service has accepted our time, a very different one is that of a proxy.
    const mayRefuseTime = status >= 400 && status <= 403;
    if (mayRefuseTime || Math.abs(offsetMs - this.#clockOffsetMs) < TOLERANCE_MS) this.#clockOffsetMs = offsetMs;
  }

  resetClock(): void {
    this.#clockOffsetMs = 0;
  }

  /** Returns the headers of a request together with those of its signature. */
  async signHeaders(method: string, url: URL, headers: Headers, scope: SigningScope): Promise<Headers> {
    const signed = await new AwsV4Signer({ ...this.#parameters(scope), method, url: url.href, headers }).sign();
    return Object.fromEntries(signed.headers);
  }

  /** Returns the URL of a GET with a signature in its query, which also covers the headers. */
  async signUrl(url: URL, headers: Headers, scope: SigningScope): Promise<string> {
    // Without `allHeaders`, the signer would not sign `Range`.
    const request = { url: url.href, headers, signQuery: true, allHeaders: true };
    return (await new AwsV4Signer({ ...this.#parameters(scope), ...request }).sign()).url.href;
  }

  #parameters({ credentials, region }: SigningScope): Omit<ConstructorParameters<typeof AwsV4Signer>[0], 'url'> {
    if (this.#signingKeys.size >= SIGNING_KEYS_MAX) this.#signingKeys.clear();
    const datetime = new Date(Date.now() + this.#clockOffsetMs).toISOString().replaceAll(/[:-]|\.\d+/g, '');
    return { ...credentials, service: 's3', region, datetime, cache: this.#signingKeys };
  }
}

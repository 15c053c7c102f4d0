import { hash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { retry } from '../../../src/async/retry.ts';
import type { S3Address } from '../../../src/backups/s3-address.ts';
import { backoffMs, type BackoffLimits, withJitter } from '../../../src/base/backoff.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { shorten } from '../../../src/base/text.ts';
import { awsHost, readXmlRoot, textAt, type XmlElement } from '../http/aws-protocol.ts';
import type { HttpAnswer } from '../http/http-answer.ts';
import { HttpClient } from '../http/http-client.ts';
import type { S3Location } from './s3-location.ts';
import type { S3Settings } from './s3-settings.ts';
import { S3Signer, type SigningScope } from './s3-signer.ts';

const STALL_MS = 60_000;
/**
 * The number of retries for a service that has never answered. Its address is probably wrong, which should be reported
 * soon.
 */
const FIRST_RETRIES = 3;
const DOCUMENT_BYTES = 16 * 1024 * 1024;
/** The most that `Retry-After` adds to a delay, as in AWS's SDK. */
const RETRY_AFTER_MAX_MS = 5000;
/** The error of a clock that can explain a refusal, as in AWS's SDK. */
const CLOCK_SKEW_MS = 4 * 60_000;
/** How often a refused request is signed again: once for the clock, and once for the credentials. */
const CORRECTIONS_MAX = 2;
/** The codes with which a service asks for fewer requests. */
const THROTTLED = new Set([
  'BandwidthLimitExceeded',
  'KMS.ThrottlingException',
  'LimitExceededException',
  'RequestLimitExceeded',
  'RequestThrottled',
  'RequestThrottledException',
  'SlowDown',
  'ThrottledException',
  'Throttling',
  'ThrottlingException',
  'TooManyRequestsException',
]);
/** The number of keys for which such an answer is remembered. */
const THROTTLED_KEYS = 4096;
/** The codes of errors that may pass whatever their status is, which can be 200, 400, 403 or 409. */
const TEMPORARY = new Set([
  ...THROTTLED,
  'BadDigest',
  'ConditionalRequestConflict',
  'InternalError',
  'OperationAborted',
  'PriorRequestNotComplete',
  'RequestTimeout',
  'RequestTimeoutException',
  'ServiceUnavailable',
]);
/** The codes with which S3 refuses a session token, with the status 400. */
const BAD_TOKEN = /^(ExpiredToken|ExpiredTokenException|InvalidToken|TokenRefreshRequired)$/;
/** The codes with which services refuse a region. Some use `SignatureDoesNotMatch` instead. */
const WRONG_REGION = /Region|Redirect|LocationConstraint|AuthorizationHeaderMalformed/;

type Bucket = Pick<S3Address, 'bucket' | 'addressing'>;

export interface S3Retries extends BackoffLimits {
  readonly count: number;
}

/** The default retries, which last for about a minute. */
export const S3_RETRIES: S3Retries = { count: 8, minMs: 250, maxMs: 30_000 };

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** The key of an object, or an empty string for the bucket itself. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal: AbortSignal;
}

/** A refusal that repeating the request does not change. */
export class S3Refusal extends Rejection {
  readonly status: number;
  /** The error code of S3, such as `NoSuchKey`. */
  readonly reason: string;

  constructor(status: number, reason: string, message: string) {
    super(status === 401 || status === 403 ? 'forbidden' : 'invalidRequest', message);
    this.status = status;
    this.reason = reason;
  }
}

/** An answer that reports a temporary failure. */
class S3Failure extends Fault {
  /** The pause that the service asks for, or 0. */
  readonly retryAfterMs: number;

  constructor(message: string, answer: HttpAnswer) {
    super('peerUnreachable', message);
    this.retryAfterMs = answer.retryAfterMs || Number(answer.headers['x-amz-retry-after']) || 0;
  }
}

/** A successful answer, with the region and the credentials of its request. */
interface Exchange {
  readonly answer: HttpAnswer;
  readonly scope: SigningScope;
}

/**
 * Sends signed requests to one bucket. A request passes through three loops, from the outside in:
 *
 * 1. `#repeat` waits and tries again after a temporary failure.
 * 2. `#sendToAnyRegion` tries the candidates for the region, until the service has accepted one.
 * 3. `#sendWithCorrections` signs the request again if the clock was wrong or the credentials have been replaced.
 */
export class S3Api {
  readonly #settings: S3Settings;
  readonly #http: HttpClient;
  readonly #signer = new S3Signer();
  readonly #address: Bucket;
  readonly #retries: S3Retries;
  readonly #throttled = new LRUCache<string, true>({ max: THROTTLED_KEYS });
  #regions: S3Location['regions'];
  #hasAnswered = false;

  /** @throws the errors of `bucketUrl` */
  constructor(settings: S3Settings, { retries, ...address }: Bucket & { readonly retries: S3Retries }) {
    this.#settings = settings;
    this.#http = new HttpClient({ trusts: () => true, stallMs: STALL_MS, ca: settings.ca, env: settings.env });
    this.#address = address;
    this.#retries = retries;
    this.#regions = settings.regions;
    // An address that has no URL is refused before the first request.
    this.#urlOf({ key: '' }, settings.regions[0]);
  }

  /** Returns whether the latest answer for a key has asked for fewer requests. */
  wasThrottled(key: string): boolean {
    return this.#throttled.has(key);
  }

  /**
   * Sends a request, and returns its successful answer, which the caller must read or discard.
   * @throws S3Refusal, Fault `peerUnreachable`
   */
  send(request: S3Request): Promise<HttpAnswer> {
    return this.#repeat(request.signal, async () => (await this.#sendToAnyRegion(request)).answer);
  }

  /**
   * Sends a request, and returns the root element of its answer, which must be complete and have this name.
   * @throws the errors of `send`
   */
  document(name: string, request: S3Request): Promise<XmlElement> {
    return this.#repeat(request.signal, async () => {
      const { answer, scope } = await this.#sendToAnyRegion(request);
      const root = await readDocument(answer);
      if (root?.name === name) return root;
      if (root?.name === 'Error') throw this.#errorOf(request, answer, root, scope);
      throw new Fault('peerUnreachable', `${answer.summary}, but not as S3 does`);
    });
  }

  /**
   * Returns the URL of a GET whose signature is in its query. The URL contains the id of the key and any session token,
   * but not the secret. It expires before `lifetimeMs` if the credentials do.
   * @param headers further headers to sign, which a request must then have
   * @throws Rejection `unauthenticated`
   */
  async presign(key: string, lifetimeMs: number, headers: Readonly<Record<string, string>> = {}): Promise<string> {
    const [region] = this.#regions;
    const url = this.#urlOf({ key, query: { 'X-Amz-Expires': String(Math.ceil(lifetimeMs / 1000)) } }, region);
    return await this.#signer.signUrl(url, headers, { region, credentials: await this.#settings.credentials.find() });
  }

  /**
   * Sends one GET to a result of `presign`, discards the body, and returns the status.
   * @throws Fault `peerUnreachable`
   */
  async statusAt(address: string, headers: Readonly<Record<string, string>>, signal: AbortSignal): Promise<number> {
    const answer = await this.#http.send(new URL(address), { headers, signal });
    answer.discard();
    return answer.status;
  }

  /** Returns how long to wait before another attempt, or null to give up. */
  delayMs(error: unknown, retries: number): number | null {
    if (!(error instanceof Fault) || retries >= this.#retries.count) return null;
    if (!this.#hasAnswered && retries >= FIRST_RETRIES) return null;
    const backoff = withJitter(backoffMs(retries, this.#retries), Math.random);
    const wanted = error instanceof S3Failure ? error.retryAfterMs : 0;
    return Math.max(backoff, Math.min(wanted, backoff + RETRY_AFTER_MAX_MS));
  }

  #repeat<Result>(signal: AbortSignal, step: () => Promise<Result>): Promise<Result> {
    return retry(step, {
      signal,
      delayMs: (error, retries) => {
        signal.throwIfAborted();
        return this.delayMs(error, retries);
      },
    });
  }

  async #sendToAnyRegion(request: S3Request): Promise<Exchange> {
    const errors: unknown[] = [];
    for (const region of this.#regions) {
      try {
        const exchange = await this.#sendWithCorrections(request, region);
        this.#regions = [region];
        return exchange;
      } catch (error) {
        if (!this.#mayDependOnRegion(error)) throw error;
        errors.push(error);
      }
    }
    // One of the regions is wrong anyway, so any other error says more.
    throw errors.find(isRefusalInAnyRegion) ?? errors.find((error) => error instanceof Fault) ?? errors[0];
  }

  #mayDependOnRegion(error: unknown): boolean {
    if (error instanceof S3Refusal) return error.status <= 403;
    // At AWS the region is a part of the host name, so a wrong one may get no answer.
    return this.#settings.endpoint === null && error instanceof Fault && !(error instanceof S3Failure);
  }

  async #sendWithCorrections(request: S3Request, region: string): Promise<Exchange> {
    const { credentials } = this.#settings;
    for (let corrections = 0; ; corrections += 1) {
      request.signal.throwIfAborted();
      const scope = { region, credentials: await credentials.find() };
      const signedOffsetMs = this.#signer.clockOffsetMs;
      const answer = await this.#sendOnce(request, scope);
      if (answer.status >= 200 && answer.status < 300) return { answer, scope };
      const error = this.#errorOf(request, answer, await readDocument(answer), scope);
      if (!(error instanceof S3Refusal) || error.status > 403 || corrections === CORRECTIONS_MAX) throw error;
      if (Math.abs(this.#signer.clockOffsetMs - signedOffsetMs) >= CLOCK_SKEW_MS) continue;
      // The service refuses the time of its own answers, so a proxy has written that.
      if (error.reason === 'RequestTimeTooSkewed' && Math.abs(signedOffsetMs) >= CLOCK_SKEW_MS) {
        this.#signer.resetClock();
        continue;
      }
      const blamesCredentials = error.code === 'forbidden' || BAD_TOKEN.test(error.reason);
      if (!blamesCredentials || !(await credentials.replace(scope.credentials))) throw error;
    }
  }

  async #sendOnce(request: S3Request, scope: SigningScope): Promise<HttpAnswer> {
    const { method, body, signal } = request;
    const url = this.#urlOf(request, scope.region);
    const unsigned = {
      ...request.headers,
      'x-amz-content-sha256': hash('sha256', body ?? ''),
      // Some services verify only this checksum.
      ...(body !== undefined && { 'content-md5': hash('md5', body, 'base64') }),
    };
    const signed = { method, headers: await this.#signer.signHeaders(method, url, unsigned, scope), signal };
    const answer = await this.#http.send(url, body === undefined ? signed : { ...signed, body });
    this.#hasAnswered = true;
    this.#throttled.delete(request.key);
    this.#signer.adjustClock(answer);
    return answer;
  }

  #urlOf({ key, query = {} }: Pick<S3Request, 'key' | 'query'>, region: string): URL {
    const bucket = bucketUrl({ endpoint: this.#settings.endpoint, region }, this.#address);
    const search = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    const path = key === '' ? '' : `/${key.split('/').map(encodeURIComponent).join('/')}`;
    return new URL(`${bucket}${path}${search.length === 0 ? '' : `?${search.join('&')}`}`);
  }

  #errorOf(request: S3Request, answer: HttpAnswer, root: XmlElement | undefined, scope: SigningScope): Error {
    const { method, key } = request;
    const reason = textAt(root, 'Code') ?? '';
    const region = answer.headers['x-amz-bucket-region'] ?? scope.region;
    const isElsewhere = region !== scope.region && answer.status <= 400;
    const said = isElsewhere ? `the bucket is in another region: set AWS_REGION=${region}` : textAt(root, 'Message');
    // The service's message may quote the request, so the credentials are masked.
    const detail = [reason, said ?? '']
      .filter(Boolean)
      .join(': ')
      .replaceAll(scope.credentials.sessionToken ?? scope.credentials.secretAccessKey, '***');
    const message = `${method} s3://${this.#address.bucket}/${key}: ${answer.summary}${detail && ` (${shorten(detail)})`}`;
    if (answer.status === 429 || THROTTLED.has(reason)) this.#throttled.set(key, true);
    const mayPass = (answer.isTemporaryFailure && answer.status !== 501) || TEMPORARY.has(reason);
    return mayPass
      ? new S3Failure(message, answer)
      : new S3Refusal(answer.status, reason, message + adviceFor(request, reason));
  }
}

/**
 * Returns the URL of a bucket, without a slash at its end.
 * @throws Rejection `invalidRequest`
 */
export function bucketUrl(
  { endpoint, region }: { readonly endpoint: string | null; readonly region: string },
  { bucket, addressing }: Bucket,
): string {
  const service = endpoint ?? `https://${awsHost('s3', region)}`;
  // The wildcard certificate of AWS does not cover bucket names with dots, so these use path-style addressing.
  const usual = endpoint === null && /^[a-z0-9-]+$/.test(bucket) ? 'virtual' : 'path';
  if ((addressing ?? usual) === 'path') return `${service}/${encodeURIComponent(bucket)}`;
  const url = service.replace('://', `://${bucket}.`);
  if (/^[a-z0-9.-]+$/.test(bucket) && URL.canParse(url)) return url;
  throw new Rejection(
    'invalidRequest',
    'addressing=virtual needs an endpoint with a host name, and a bucket without capitals, _ or :',
  );
}

function isRefusalInAnyRegion(error: unknown): boolean {
  return error instanceof S3Refusal && error.status >= 400 && !WRONG_REGION.test(error.reason);
}

function adviceFor({ method, headers = {}, query }: S3Request, reason: string): string {
  if (/^(SecondLevel|PathStyle)DomainForbidden$/.test(reason)) return '; add ?addressing=virtual to the target';
  if (/Quota|StorageFull/.test(reason))
    return '; raise the quota or, in a target of backups, see quorate backup prune --help';
  const isPlainWrite = method === 'PUT' && query === undefined && !('x-amz-server-side-encryption' in headers);
  if (reason !== 'AccessDenied' || !isPlainWrite) return '';
  return '; if the bucket requires encryption, add ?sse=AES256 or ?sse=aws:kms to the target';
}

async function readDocument(answer: HttpAnswer): Promise<XmlElement | undefined> {
  return readXmlRoot((await answer.bytes(DOCUMENT_BYTES)).toString());
}

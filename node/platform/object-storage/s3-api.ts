import { hash } from 'node:crypto';
import { AwsV4Signer } from 'aws4fetch';
import { retry } from '../../../src/async/retry.ts';
import type { S3Address } from '../../../src/backups/s3-address.ts';
import { backoffMs, type BackoffLimits, withJitter } from '../../../src/base/backoff.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { shorten } from '../../../src/base/text.ts';
import { awsHost, readXmlRoot, textAt, type XmlElement } from '../http/aws-protocol.ts';
import type { HttpAnswer } from '../http/http-answer.ts';
import { HttpClient } from '../http/http-client.ts';
import type { S3Credentials, S3Settings } from './s3-settings.ts';

const STALL_MS = 60_000;
/**
 * The number of retries for a service that has never answered. Its address is probably wrong, which should be reported
 * soon.
 */
const FIRST_RETRIES = 3;
const DOCUMENT_BYTES = 16 * 1024 * 1024;
/**
 * The maximum number of cached signing keys. The signer derives one for each secret and day, which is most of the work
 * of a signature.
 */
const SIGNING_KEYS_MAX = 8;
/** The codes of temporary errors that S3 reports with the status 400, 409 or 200. */
const TEMPORARY = /^(RequestTimeout|ConditionalRequestConflict|OperationAborted|InternalError|SlowDown|BadDigest)$/;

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

/** Sends signed requests to one bucket, and repeats them after temporary failures. */
export class S3Api {
  readonly #settings: S3Settings;
  readonly #http: HttpClient;
  readonly #bucket: string;
  readonly #url: string;
  readonly #retries: S3Retries;
  readonly #signingKeys = new Map<string, ArrayBuffer>();
  #hasAnswered = false;

  constructor(settings: S3Settings, { retries, ...address }: Bucket & { readonly retries: S3Retries }) {
    this.#settings = settings;
    this.#http = new HttpClient({ trusts: () => true, stallMs: STALL_MS, ca: settings.ca, env: settings.env });
    this.#bucket = address.bucket;
    this.#url = bucketUrl(settings, address);
    this.#retries = retries;
  }

  /**
   * Sends a request, and returns its successful answer, which the caller must read or discard.
   * @throws S3Refusal, Fault `peerUnreachable`
   */
  send(request: S3Request): Promise<HttpAnswer> {
    return this.#repeat(request.signal, () => this.#sendOnce(request));
  }

  /**
   * Sends a request, and returns the root element of its answer, which must be complete and have this name.
   * @throws the errors of `send`
   */
  document(name: string, request: S3Request): Promise<XmlElement> {
    return this.#repeat(request.signal, async () => {
      const answer = await this.#sendOnce(request);
      const root = await readDocument(answer);
      if (root?.name === name) return root;
      if (root?.name === 'Error') throw this.#errorOf(request, answer, root, await this.#settings.findCredentials());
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
    if (this.#signingKeys.size >= SIGNING_KEYS_MAX) this.#signingKeys.clear();
    const { url } = await new AwsV4Signer({
      ...(await this.#settings.findCredentials()),
      service: 's3',
      region: this.#settings.region,
      url: this.#urlOf({ key, query: { 'X-Amz-Expires': String(Math.ceil(lifetimeMs / 1000)) } }).href,
      signQuery: true,
      headers,
      // Without this option, the signer would not sign `Range`.
      allHeaders: true,
      cache: this.#signingKeys,
    }).sign();
    return url.href;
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
    return withJitter(backoffMs(retries, this.#retries), Math.random);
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

  async #sendOnce(request: S3Request): Promise<HttpAnswer> {
    const { method, body, signal } = request;
    signal.throwIfAborted();
    const credentials = await this.#settings.findCredentials();
    const url = this.#urlOf(request);
    const { headers } = await new AwsV4Signer({
      ...credentials,
      service: 's3',
      region: this.#settings.region,
      method,
      url: url.href,
      headers: {
        ...request.headers,
        'x-amz-content-sha256': hash('sha256', body ?? ''),
        // Some services verify only this checksum.
        ...(body !== undefined && { 'content-md5': hash('md5', body, 'base64') }),
      },
    }).sign();
    const signed = { method, headers: Object.fromEntries(headers), signal };
    const answer = await this.#http.send(url, body === undefined ? signed : { ...signed, body });
    this.#hasAnswered = true;
    if (answer.status >= 200 && answer.status < 300) return answer;
    throw this.#errorOf(request, answer, await readDocument(answer), credentials);
  }

  #urlOf({ key, query = {} }: Pick<S3Request, 'key' | 'query'>): URL {
    const search = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    const path = key === '' ? '' : `/${key.split('/').map(encodeURIComponent).join('/')}`;
    return new URL(`${this.#url}${path}${search.length === 0 ? '' : `?${search.join('&')}`}`);
  }

  #errorOf(request: S3Request, answer: HttpAnswer, root: XmlElement | undefined, used: S3Credentials): Error {
    const { method, key } = request;
    const reason = textAt(root, 'Code') ?? '';
    const region = answer.headers['x-amz-bucket-region'] ?? this.#settings.region;
    const isElsewhere = region !== this.#settings.region && answer.status <= 400;
    const said = isElsewhere ? `the bucket is in another region: set AWS_REGION=${region}` : textAt(root, 'Message');
    // The service's message may quote the request, so the credentials are masked.
    const detail = [reason, said ?? '']
      .filter(Boolean)
      .join(': ')
      .replaceAll(used.sessionToken ?? used.secretAccessKey, '***');
    const message = `${method} s3://${this.#bucket}/${key}: ${answer.summary}${detail && ` (${shorten(detail)})`}`;
    const mayPass = (answer.isTemporaryFailure && answer.status !== 501) || TEMPORARY.test(reason);
    return mayPass
      ? new Fault('peerUnreachable', message)
      : new S3Refusal(answer.status, reason, message + adviceFor(request, reason));
  }
}

/**
 * Returns the URL of a bucket, without a slash at its end.
 * @throws Rejection `invalidRequest`
 */
export function bucketUrl(
  { endpoint, region }: Pick<S3Settings, 'endpoint' | 'region'>,
  { bucket, addressing }: Bucket,
): string {
  const service = endpoint ?? `https://${awsHost('s3', region)}`;
  // The wildcard certificate of AWS does not cover bucket names with dots, so these use path-style addressing.
  const usual = endpoint === null && /^[a-z0-9-]+$/.test(bucket) ? 'virtual' : 'path';
  if ((addressing ?? usual) === 'path') return `${service}/${bucket}`;
  const url = service.replace('://', `://${bucket}.`);
  if (/^[a-z0-9.-]+$/.test(bucket) && URL.canParse(url)) return url;
  throw new Rejection(
    'invalidRequest',
    'addressing=virtual needs an endpoint with a host name, and a bucket without capitals or _',
  );
}

function adviceFor({ method, headers = {}, query }: S3Request, reason: string): string {
  if (/^(SecondLevel|PathStyle)DomainForbidden$/.test(reason)) return '; add ?addressing=virtual to the target';
  if (/Quota|StorageFull/.test(reason)) return '; to make room, see quorate backup prune --help';
  const isPlainWrite = method === 'PUT' && query === undefined && !('x-amz-server-side-encryption' in headers);
  if (reason !== 'AccessDenied' || !isPlainWrite) return '';
  return '; if the bucket requires encryption, add ?sse=AES256 or ?sse=aws:kms to the target';
}

async function readDocument(answer: HttpAnswer): Promise<XmlElement | undefined> {
  return readXmlRoot((await answer.bytes(DOCUMENT_BYTES)).toString());
}

import { Rejection } from '../base/errors.ts';

const OPTIONS = {
  addressing: /^(path|virtual)$/,
  /** The endpoint comes from the AWS profile of the machine, unless its variables name one. */
  endpoint: /^profile$/,
  /** Any algorithm name is accepted, because services other than AWS have algorithms of their own. */
  sse: /^[\w:/]+$/,
  'sse-kms-key-id': /^[\w:/.-]+$/,
};

/** The options that follow the question mark in an address. */
export type S3Options = { readonly [Name in keyof typeof OPTIONS]?: string };

export interface S3Address extends S3Options {
  readonly bucket: string;
  /** The prefix of all keys. It is empty or ends with a slash. */
  readonly prefix: string;
}

/** A permanent key that the cluster stores, with the region and endpoint at which it is valid. */
export interface StoredCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly region?: string | undefined;
  readonly endpoint?: string | undefined;
  /** The certificates of further authorities to trust, in PEM. Version 0.5.0 ignores them. */
  readonly caBundle?: string | undefined;
}

const START = 's3://';
/**
 * A valid bucket name or component of a prefix. Characters that need escaping in URLs are excluded, because S3
 * services disagree on how to escape them.
 */
const NAME = /^\w[\w.-]*$/;
/** The tenant in Ceph's `TENANT:BUCKET`. A number after the colon is the port of a mistyped endpoint instead. */
const TENANT = /^\w+:(?!\d+$)/;

/**
 * Parses the target of a backup, and returns null if it is a folder.
 * @throws Rejection `invalidRequest`, whose message does not repeat the text, because that may contain a password
 */
export function parseS3Address(target: string): S3Address | null {
  if (!target.startsWith(START)) {
    if (target !== '' && !/^(\w+:\/\/|s3:)/i.test(target)) return null;
    throw new Rejection('invalidRequest', 'the target of a backup is a folder or s3://BUCKET/PREFIX');
  }
  const [path = '', ...query] = target.slice(START.length).split('?');
  const options = query.length === 0 ? {} : parseOptions(query.join('?'));
  const [bucket = '', ...names] = path.split('/');
  if (names.at(-1) === '') names.pop();
  if ([bucket.replace(TENANT, ''), ...names].every((name) => NAME.test(name)))
    return { bucket, prefix: names.map((name) => `${name}/`).join(''), ...options };
  throw new Rejection('invalidRequest', 'the names in s3://BUCKET/PREFIX consist of letters, digits and ._-');
}

/**
 * Returns `s3://BUCKET/PREFIX` without options or a final slash, so that two addresses of the same objects compare
 * equal.
 */
export function locationOf(address: string): string {
  return address.replace(/\/?(\?.*)?$/, '');
}

/** Returns the address with these options added or replaced. An option whose value is undefined is removed. */
export function withOptions(
  address: string,
  changes: { readonly [Name in keyof S3Options]: string | undefined },
): string {
  const [path = '', query] = address.split('?');
  const options = Object.entries({ ...(query !== undefined && parseOptions(query)), ...changes });
  const pairs = options.flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
  return pairs.length === 0 ? path : `${path}?${pairs.join('&')}`;
}

/** Returns whether a valid target uses anything that the feature `s3Settings` has introduced. */
export function needsS3Settings(target: string, credentials: StoredCredentials | undefined): boolean {
  const address = parseS3Address(target);
  if (address === null) return false;
  return TENANT.test(address.bucket) || address.endpoint !== undefined || credentials?.caBundle !== undefined;
}

function parseOptions(query: string): S3Options {
  const options: Record<string, string> = {};
  for (const pair of query.split('&')) {
    const [name = '', pattern] = Object.entries(OPTIONS).find(([known]) => pair.startsWith(`${known}=`)) ?? [];
    const value = pair.slice(name.length + 1);
    if (pattern?.test(value) !== true || name in options) {
      const known = 'addressing=path or virtual, endpoint=profile, sse=ALGORITHM and sse-kms-key-id=KEY';
      throw new Rejection('invalidRequest', `the options of a target in S3 are ${known}, each once and joined by &`);
    }
    options[name] = value;
  }
  if ('sse-kms-key-id' in options && !('sse' in options))
    throw new Rejection('invalidRequest', 'sse-kms-key-id needs an algorithm, such as sse=aws:kms');
  return options;
}

/** Validates the URL of an S3 endpoint, and returns it without a final slash. */
export function checkEndpoint(endpoint: string): string {
  const isPlain = /^https?:\/\/[\w.:[\]-]+(\/[\w./-]*)?$/.test(endpoint) && URL.canParse(endpoint);
  if (isPlain) return endpoint.replace(/\/$/, '');
  throw new Rejection('invalidRequest', 'the endpoint of S3 must be a URL such as https://s3.example.com:9000');
}

export function isRegion(text: string): boolean {
  return /^[\w-]+$/.test(text);
}

export function checkRegion(region: string): string {
  if (isRegion(region)) return region;
  throw new Rejection('invalidRequest', 'the region of S3 must be a name such as eu-north-1');
}

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createSecureContext } from 'node:tls';
import { decodeText } from '../../../src/base/decode-text.ts';
import { errorMessage } from '../../../src/base/errors.ts';

export interface TlsFiles {
  readonly certificateFile: string;
  readonly keyFile: string;
}

/** A certificate and its private key, both in PEM, and the files that they were read from. */
export interface TlsConfig extends TlsFiles {
  /** The certificate, followed by the intermediate certificates up to one that clients trust. */
  readonly certificate: string;
  readonly key: string;
}

export type TlsReading =
  | { readonly kind: 'usable'; readonly tls: TlsConfig }
  /** `file` is the one at fault, or the key when the two do not belong together. */
  | { readonly kind: 'unusable'; readonly file: keyof TlsFiles; readonly reason: string };

/** Reads both files and checks that a server can use them. */
export async function readTlsFiles({ certificateFile, keyFile }: TlsFiles): Promise<TlsReading> {
  const texts = { certificateFile: '', keyFile: '' };
  for (const [file, path] of [['certificateFile', certificateFile] as const, ['keyFile', keyFile] as const]) {
    try {
      texts[file] = decodePem(await readFile(path), path);
    } catch (error) {
      return { kind: 'unusable', file, reason: `${path} cannot be read: ${errorMessage(error)}` };
    }
  }
  const pair = { certificate: texts.certificateFile, key: texts.keyFile };
  try {
    expectPair(pair);
  } catch (error) {
    const reason = `${certificateFile} and ${keyFile} are not a certificate and its key: ${errorMessage(error)}`;
    return { kind: 'unusable', file: 'keyFile', reason };
  }
  return { kind: 'usable', tls: { certificateFile, keyFile, ...pair } };
}

/** Decodes a PEM file. PEM itself is ASCII, but tools put comments of any encoding around it. */
function decodePem(bytes: Buffer, path: string): string {
  try {
    return decodeText(bytes, `${path}, which must be in PEM,`);
  } catch (error) {
    const text = bytes.toString('latin1');
    if (text.includes('-----BEGIN ')) return text;
    throw error;
  }
}

/**
 * Throws unless the key belongs to the certificate and the chain is well-formed. Both checks are needed:
 * `createSecureContext` accepts empty texts, and `checkPrivateKey` ignores the rest of the chain.
 */
function expectPair({ certificate, key }: Pick<TlsConfig, 'certificate' | 'key'>): void {
  if (!new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key))) {
    throw new Error('the key belongs to another certificate');
  }
  createSecureContext({ cert: certificate, key });
}

const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
/** Extended key usages of RFC 5280, 4.2.1.12: id-kp-serverAuth and anyExtendedKeyUsage. */
const FOR_SERVERS = new Set(['1.3.6.1.5.5.7.3.1', '2.5.29.37.0']);
/**
 * A certificate expires soon in the last fifth of its life, but no earlier than two weeks before. Tools usually renew
 * it when a third is left.
 */
const SOON = { share: 1 / 5, mostMs: 14 * 24 * 60 * 60 * 1000 };

/** Whether clients accept a certificate. `reason` completes a sentence that begins with "the certificate". */
export type CertificateValidity =
  | { readonly kind: 'valid' }
  | { readonly kind: 'expiresSoon' | 'refused'; readonly reason: string };

/**
 * Returns whether clients accept a certificate at this time, as far as that depends neither on whom they trust nor on
 * the name that they use.
 * @param chain the certificates in PEM, as `readTlsFiles` has accepted them
 */
export function validityOf(chain: string, now: number): CertificateValidity {
  const own = new X509Certificate(chain);
  const usages: readonly string[] | undefined = own.keyUsage;
  if (usages?.some((usage) => FOR_SERVERS.has(usage)) === false) {
    return { kind: 'refused', reason: 'is not for servers: its extended key usage lacks serverAuth' };
  }
  const all = [
    periodOf(own, now, ''),
    ...intermediatesOf(chain).map((intermediate) =>
      periodOf(intermediate, now, 'has an intermediate certificate that '),
    ),
  ];
  return all.find(({ kind }) => kind === 'refused') ?? all.find(({ kind }) => kind !== 'valid') ?? { kind: 'valid' };
}

/** Returns the earliest time at which a certificate of the chain expires, in milliseconds since the epoch. */
export function expiryOf(chain: string): number {
  const all = [new X509Certificate(chain), ...intermediatesOf(chain)];
  return Math.min(...all.map(({ validToDate }) => validToDate.getTime()));
}

function intermediatesOf(chain: string): readonly X509Certificate[] {
  const further = (chain.match(PEM) ?? []).slice(1).map((pem) => new X509Certificate(pem));
  // A root in the chain is ignored, because clients use their own copy of it.
  return further.filter(({ subject, issuer }) => subject !== issuer);
}

function periodOf(
  { validFromDate: from, validToDate: to }: X509Certificate,
  now: number,
  prefix: string,
): CertificateValidity {
  if (now < from.getTime()) return { kind: 'refused', reason: `${prefix}is not valid before ${from.toISOString()}` };
  if (now > to.getTime()) return { kind: 'refused', reason: `${prefix}expired at ${to.toISOString()}` };
  const soonMs = Math.min(SOON.mostMs, SOON.share * (to.getTime() - from.getTime()));
  if (now > to.getTime() - soonMs) return { kind: 'expiresSoon', reason: `${prefix}expires at ${to.toISOString()}` };
  return { kind: 'valid' };
}

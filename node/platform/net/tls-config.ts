import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createSecureContext } from 'node:tls';
import { decodeText } from '../../../src/base/decode-text.ts';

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
  /** `file`: the one at fault, or the key when the two do not belong together. */
  | { readonly kind: 'unusable'; readonly file: keyof TlsFiles; readonly reason: string };

/** Reads both files and checks that a server can use them. */
export async function readTlsFiles({ certificateFile, keyFile }: TlsFiles): Promise<TlsReading> {
  const texts = { certificateFile: '', keyFile: '' };
  for (const [file, path] of [['certificateFile', certificateFile] as const, ['keyFile', keyFile] as const]) {
    try {
      texts[file] = decodePem(await readFile(path), path);
    } catch (error) {
      return { kind: 'unusable', file, reason: `${path} cannot be read: ${messageOf(error)}` };
    }
  }
  const pair = { certificate: texts.certificateFile, key: texts.keyFile };
  try {
    expectPair(pair);
  } catch (error) {
    const reason = `${certificateFile} and ${keyFile} are not a certificate and its key: ${messageOf(error)}`;
    return { kind: 'unusable', file: 'keyFile', reason };
  }
  return { kind: 'usable', tls: { certificateFile, keyFile, ...pair } };
}

/** PEM is ASCII, but tools put comments of any encoding around it. */
function decodePem(bytes: Buffer, path: string): string {
  try {
    return decodeText(bytes, `${path}, which must be in PEM,`);
  } catch (error) {
    const text = bytes.toString('latin1');
    if (text.includes('-----BEGIN ')) return text;
    throw error;
  }
}

/** A secure context accepts empty texts, and only it checks the further certificates of the chain. */
function expectPair({ certificate, key }: Pick<TlsConfig, 'certificate' | 'key'>): void {
  if (!new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key))) {
    throw new Error('the key belongs to another certificate');
  }
  createSecureContext({ cert: certificate, key });
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

import { generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { join } from 'node:path';
import type { TlsConfig } from '../../node/platform/net/tls-config.ts';

export interface CertificateOptions {
  /** Names and IPv4 addresses that it is valid for. */
  readonly hosts?: readonly string[];
  readonly validity?: 'valid' | 'expired';
  /** The number of days before the certificate becomes valid. */
  readonly startsInDays?: number;
  readonly usage?: 'serverAuth' | 'clientAuth';
  /** The common name of its subject. */
  readonly name?: string;
  /** The issuer that signs the certificate. By default, the certificate is self-signed. */
  readonly issuer?: Pick<TlsConfig, 'certificateFile' | 'keyFile'>;
}

const DAY_MS = 24 * 60 * 60_000;

/** A value in DER: its tag, its length and its content. */
function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const size = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...size]), content]);
}

const sequence = (...parts: readonly Uint8Array[]) => der(0x30, ...parts);
const oid = (hex: string) => der(0x06, Buffer.from(hex, 'hex'));
const commonName = (name: string) => sequence(der(0x31, sequence(oid('550403'), der(0x0c, Buffer.from(name)))));
const extension = (id: string, ...items: readonly Uint8Array[]) => sequence(oid(id), der(0x04, sequence(...items)));
const hostName = (host: string) =>
  isIPv4(host) ? der(0x87, Buffer.from(host.split('.').map(Number))) : der(0x82, Buffer.from(host));

function inDays(days: number): Buffer {
  const time = new Date(Date.now() + days * DAY_MS).toISOString();
  return der(0x17, Buffer.from(time.slice(2).replaceAll(/[-:T]|\.\d+/g, '')));
}

const ECDSA_WITH_SHA256 = sequence(oid('2a8648ce3d040302'));
const VERSION_3 = der(0xa0, der(0x02, Buffer.of(2)));
const IS_AUTHORITY = extension('551d13', der(0x01, Buffer.of(0xff)));
const USAGES = { serverAuth: '2b06010505070301', clientAuth: '2b06010505070302' };

/**
 * Makes a certificate (RFC 5280) as `cert.pem` and `key.pem` in the folder, without the program openssl. Earlier files
 * are replaced by new ones, as programs that renew certificates do.
 */
export function makeCertificate(folder: string, options: CertificateOptions = {}): TlsConfig {
  const {
    hosts = ['localhost', '127.0.0.1'],
    name = 'quorate.test',
    validity,
    usage,
    startsInDays = 0,
    issuer,
  } = options;
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const issuerName = issuer && new X509Certificate(readFileSync(issuer.certificateFile)).subject.replace('CN=', '');
  const usages = usage === undefined ? [] : [extension('551d25', oid(USAGES[usage]))];
  const content = sequence(
    VERSION_3,
    der(0x02, Buffer.of(1), randomBytes(8)),
    ECDSA_WITH_SHA256,
    commonName(issuerName ?? name),
    sequence(inDays(startsInDays), inDays(validity === 'expired' ? -1 : 30)),
    commonName(name),
    publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(extension('551d11', ...hosts.map(hostName)), IS_AUTHORITY, ...usages)),
  );
  const signature = sign('sha256', content, issuer ? readFileSync(issuer.keyFile) : privateKey);
  const certificate = new X509Certificate(
    sequence(content, ECDSA_WITH_SHA256, der(0x03, Buffer.of(0), signature)),
  ).toString();
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' });
  const certificateFile = join(folder, 'cert.pem');
  const keyFile = join(folder, 'key.pem');
  writeFileSync(`${certificateFile}.new`, certificate);
  writeFileSync(`${keyFile}.new`, key, { mode: 0o600 });
  for (const file of [certificateFile, keyFile]) renameSync(`${file}.new`, file);
  return { certificateFile, keyFile, certificate, key };
}

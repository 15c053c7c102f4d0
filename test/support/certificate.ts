import { execFileSync } from 'node:child_process';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { TlsConfig } from '../../node/platform/net/tls-config.ts';

export interface CertificateOptions {
  /** Names and addresses that it is valid for. */
  readonly hosts?: readonly string[];
  readonly validity?: 'valid' | 'expired';
}

/**
 * Makes a certificate that signs itself, as `cert.pem` and `key.pem` in the folder. Files of before are replaced by new
 * ones, as programs that renew certificates do.
 */
export function makeCertificate(
  folder: string,
  { hosts = ['localhost', '127.0.0.1'], validity = 'valid' }: CertificateOptions = {},
): TlsConfig {
  const files = { certificateFile: join(folder, 'cert.pem'), keyFile: join(folder, 'key.pem') };
  const [certificate, key, request] = ['cert.new', 'key.new', 'request.new'].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ];
  const names = hosts.map((host) => `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`).join(',');
  const curve = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
  openssl('req', ...curve, '-subj', '/CN=quorate.test', '-keyout', key, '-out', request);
  const extensions = join(folder, 'extensions.new');
  writeFileSync(extensions, `subjectAltName=${names}\nbasicConstraints=critical,CA:TRUE\n`);
  const days = validity === 'valid' ? '30' : '-1';
  openssl('x509', '-req', '-in', request, '-signkey', key, '-extfile', extensions, '-days', days, '-out', certificate);
  renameSync(certificate, files.certificateFile);
  renameSync(key, files.keyFile);
  return {
    ...files,
    certificate: readFileSync(files.certificateFile, 'utf8'),
    key: readFileSync(files.keyFile, 'utf8'),
  };
}

function openssl(...args: readonly string[]): void {
  execFileSync('openssl', args, { stdio: ['ignore', 'ignore', 'pipe'] });
}

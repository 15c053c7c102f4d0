import { execFileSync } from 'node:child_process';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { TlsConfig } from '../../node/platform/net/tls-config.ts';

export interface CertificateOptions {
  /** Names and addresses that it is valid for. */
  readonly hosts?: readonly string[];
  readonly validity?: 'valid' | 'expired';
  /** It is not valid before this many days have passed. */
  readonly startsInDays?: number;
  readonly usage?: 'serverAuth' | 'clientAuth';
  /** The common name of its subject. */
  readonly name?: string;
  /** Signs it. Absent: it signs itself. */
  readonly issuer?: Pick<TlsConfig, 'certificateFile' | 'keyFile'>;
}

/**
 * Makes a certificate as `cert.pem` and `key.pem` in the folder. Files of before are replaced by new
 * ones, as programs that renew certificates do.
 */
export function makeCertificate(folder: string, options: CertificateOptions = {}): TlsConfig {
  const { hosts = ['localhost', '127.0.0.1'], validity = 'valid', usage, startsInDays, issuer } = options;
  const files = { certificateFile: join(folder, 'cert.pem'), keyFile: join(folder, 'key.pem') };
  const [certificate, key, request] = ['cert.new', 'key.new', 'request.new'].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ];
  const names = hosts.map((host) => `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`).join(',');
  const curve = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
  openssl('req', ...curve, '-subj', `/CN=${options.name ?? 'quorate.test'}`, '-keyout', key, '-out', request);
  const extensions = join(folder, 'extensions.new');
  const extended = usage === undefined ? '' : `extendedKeyUsage=${usage}\n`;
  writeFileSync(extensions, `subjectAltName=${names}\nbasicConstraints=critical,CA:TRUE\n${extended}`);
  const days = validity === 'valid' ? '30' : '-1';
  const common = ['-in', request, '-extfile', extensions, '-days', days, '-out', certificate];
  const signer =
    issuer === undefined
      ? ['-signkey', key]
      : ['-CA', issuer.certificateFile, '-CAkey', issuer.keyFile, '-set_serial', '1'];
  if (startsInDays === undefined) openssl('x509', '-req', ...signer, ...common);
  else openssl('ca', '-selfsign', '-keyfile', key, ...laterStart(folder, startsInDays), ...common);
  renameSync(certificate, files.certificateFile);
  renameSync(key, files.keyFile);
  return {
    ...files,
    certificate: readFileSync(files.certificateFile, 'utf8'),
    key: readFileSync(files.keyFile, 'utf8'),
  };
}

/** Before OpenSSL 3.4 only `openssl ca` can set the start, and it needs a configuration and a database. */
function laterStart(folder: string, days: number): readonly string[] {
  const [config, database] = [join(folder, 'ca.conf'), join(folder, 'ca.index')];
  const authority = `database=${database}\nserial=${database}.serial\npolicy=names\n[names]\ncommonName=supplied`;
  writeFileSync(config, `[ca]\ndefault_ca=own\n[own]\n${authority}\n`);
  writeFileSync(database, '');
  const start = new Date(Date.now() + days * 24 * 60 * 60 * 1000).toISOString().replaceAll(/[-:T]|\.\d+/g, '');
  const quiet = ['-batch', '-notext', '-rand_serial', '-md', 'sha256'];
  return [...quiet, '-config', config, '-outdir', folder, '-startdate', start];
}

function openssl(...args: readonly string[]): void {
  execFileSync('openssl', args, { stdio: ['ignore', 'ignore', 'pipe'] });
}

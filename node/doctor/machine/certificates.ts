import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { hostOf, isLoopback } from '../../platform/net/address.ts';
import { type TlsConfig, validityOf } from '../../platform/net/tls-config.ts';
import type { NodeConfig } from '../../server/config/config.ts';
import {
  type Finding,
  okFinding,
  problemFinding,
  type SuggestedRepair,
  repair,
  skippedFinding,
  warningFinding,
  shellWord,
} from '../report/finding.ts';

export function checkCertificates(
  { http, httpUrl, httpTls, grpcTls }: Pick<NodeConfig, 'http' | 'httpUrl' | 'httpTls' | 'grpcTls'>,
  now: number,
): readonly Finding[] {
  const host = httpUrl?.startsWith('https:') === true ? hostOf(new URL(httpUrl)) : null;
  const found = [
    ...(httpTls === null ? [] : [certificateFinding('HTTPS', httpTls, host, now)]),
    ...(grpcTls === null ? [] : [certificateFinding('gRPC', grpcTls, null, now)]),
  ];
  // A node that advertises an HTTPS address without a certificate gets no warning, because a proxy then terminates TLS.
  if (httpTls === null && host === null && !isLoopback(http.host)) {
    const remedy = repair('serve HTTPS', 'quorate up … --http-tls-cert CERTIFICATE --http-tls-key KEY');
    found.push(
      warningFinding('certificate', 'the HTTP API is not encrypted, so others on the network can read tokens', remedy),
    );
  }
  return found.length > 0 ? found : [skippedFinding('certificate', 'this node has none')];
}

/**
 * Checks the validity and the name of a certificate.
 * @param host the name that clients use, if it is known
 */
function certificateFinding(service: string, tls: TlsConfig, host: string | null, now: number): Finding {
  const subject = `the certificate of ${service}, ${tls.certificateFile},`;
  const validity = validityOf(tls.certificate, now);
  if (validity.kind === 'refused') return problemFinding('certificate', `${subject} ${validity.reason}`, replace(tls));
  const own = new X509Certificate(tls.certificate);
  if (host !== null && (isIP(host) === 0 ? own.checkHost(host) : own.checkIP(host)) === undefined) {
    const detail = `${subject} is for ${own.subjectAltName ?? own.subject}, not for ${host} of --advertise-url`;
    return problemFinding('certificate', detail, replace(tls));
  }
  if (validity.kind === 'expiresSoon')
    return warningFinding('certificate', `${subject} ${validity.reason}`, replace(tls));
  return okFinding('certificate', `${subject} is valid until ${own.validToDate.toISOString()}`);
}

function replace({ certificateFile, keyFile }: TlsConfig): SuggestedRepair {
  return repair(
    'get a new certificate from your authority; a running node uses it within ten seconds',
    `cp NEW_KEY ${shellWord(keyFile)}`,
    `cp NEW_CERTIFICATE ${shellWord(certificateFile)}`,
  );
}

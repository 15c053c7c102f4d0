import { experimental, ServerCredentials } from '@grpc/grpc-js';
import { CertificateWatch, type CertificateWatchDependencies } from '../../platform/net/certificate-watch.ts';
import type { TlsConfig } from '../../platform/net/tls-config.ts';

/** Credentials that follow the files of the certificate while the server listens. */
export function credentialsOf(
  tls: TlsConfig | null,
  dependencies: Pick<CertificateWatchDependencies, 'logger' | 'reportCertificate'>,
): ServerCredentials {
  if (tls === null) return ServerCredentials.createInsecure();
  let current = tls;
  const listeners = new Set<experimental.IdentityCertificateUpdateListener>();
  const onRenewed = (renewed: TlsConfig): void => {
    current = renewed;
    for (const listener of listeners) listener(updateOf(renewed));
  };
  const watch = new CertificateWatch({ ...dependencies, now: Date.now, onRenewed }, tls);
  const provider: experimental.CertificateProvider = {
    addIdentityCertificateListener(listener) {
      listeners.add(listener);
      watch.start();
      // The server follows its credentials only after this call has returned.
      queueMicrotask(() => listener(updateOf(current)));
    },
    removeIdentityCertificateListener(listener) {
      listeners.delete(listener);
      if (listeners.size === 0) watch.stop();
    },
    addCaCertificateListener() {},
    removeCaCertificateListener() {},
  };
  return experimental.createCertificateProviderServerCredentials(provider, null, false);
}

function updateOf({ certificate, key }: TlsConfig): experimental.IdentityCertificateUpdate {
  return { certificate: Buffer.from(certificate), privateKey: Buffer.from(key) };
}

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import type { KubernetesOptions } from '../../../src/pools/driver-settings.ts';
import { type DriverContext, EngineError } from '../driver.ts';
import type { KubernetesEngine } from '../engines.ts';

const SERVICE_ACCOUNT_FOLDER = '/var/run/secrets/kubernetes.io/serviceaccount';

/** Where an API server is, and how to authenticate there. */
export interface ApiServerAccess {
  readonly server: string;
  readonly ca?: string | undefined;
  readonly token?: string | undefined;
  readonly clientCertificate?: { readonly cert: string; readonly key: string } | undefined;
  /** The namespace for pools that name none. */
  readonly namespace?: string | undefined;
  /** Whether the proxy of the member's environment must not be used. */
  readonly isDirect?: true;
}

/** A source of credentials. It is read for each request, because tokens and certificates are rotated. */
export interface AccessSource {
  read(signal: AbortSignal): Promise<ApiServerAccess>;
  /** Discards cached credentials after the server has refused them. */
  forget?(): void;
}

/**
 * Returns the access to the server that a pool names, or null if it names none. That server gets only the pool's token,
 * never the credentials of the member.
 */
export function accessOfPool(context: DriverContext<KubernetesOptions, KubernetesEngine>): AccessSource | null {
  const { server, serverCa, tokenSecret } = context.options;
  if (server === undefined || tokenSecret === undefined) return null;
  return { read: async () => ({ server, ca: serverCa, token: (await context.secret(tokenSecret)).trim() }) };
}

/** Returns the access of the service account of the Pod that this member runs in. */
export function accessOfServiceAccount(env: NodeJS.ProcessEnv, folder = SERVICE_ACCOUNT_FOLDER): AccessSource {
  const read = (name: string): Promise<string> => readCredentialFile(join(folder, name));
  return {
    async read() {
      const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = env;
      if (host === undefined) {
        throw new EngineError(
          'refused',
          'this member does not run in Kubernetes: give its engine a kubeconfig, or the pool a server and a tokenSecret',
        );
      }
      return {
        server: `https://${host.includes(':') ? `[${host}]` : host}:${port}`,
        token: (await read('token')).trim(),
        ca: await read('ca.crt'),
        namespace: (await read('namespace')).trim(),
        isDirect: true,
      };
    },
  };
}

export async function readCredentialFile(path: string): Promise<string> {
  try {
    return await readFile(path, 'utf8');
  } catch (cause) {
    throw new EngineError('refused', `cannot read ${path}: ${errorCode(cause)}`, { cause });
  }
}

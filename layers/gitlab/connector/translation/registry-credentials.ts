import { z } from 'zod';
import { parseJsonOrNull } from '../../../../src/base/parse-json.ts';
import type { ReceivedJob } from './received-job.ts';

const dockerConfig = z.object({
  auths: z
    .record(
      z.string(),
      z.object({ auth: z.string().optional(), username: z.string().optional(), password: z.string().optional() }),
    )
    .default({}),
  credHelpers: z.unknown().optional(),
  credsStore: z.unknown().optional(),
});

const DOCKER_HUB = 'docker.io';

export interface RegistryCredentials {
  /** The logins as `USER:PASSWORD`, by the host of the registry. */
  readonly logins: ReadonlyMap<string, string>;
  readonly warnings: readonly string[];
}

/** Returns the logins that the server sends, and those in `DOCKER_AUTH_CONFIG`, which override them. */
export function credentialsOf({ credentials, variables }: ReceivedJob): RegistryCredentials {
  const logins = new Map(
    credentials
      .filter(({ type }) => type === 'registry')
      .map(({ url, username, password }) => [hostOf(url), `${username}:${password}`]),
  );
  const written = variables.findLast(({ key }) => key === 'DOCKER_AUTH_CONFIG')?.value ?? '';
  if (written === '') return { logins, warnings: [] };
  const config = dockerConfig.safeParse(parseJsonOrNull(written)).data ?? null;
  if (config === null) return { logins, warnings: ["DOCKER_AUTH_CONFIG is ignored: it is not Docker's config.json"] };
  for (const [url, { auth, username, password }] of Object.entries(config.auths)) {
    if (auth) logins.set(hostOf(url), Buffer.from(auth, 'base64').toString());
    else if (username) logins.set(hostOf(url), `${username}:${password ?? ''}`);
  }
  const hasHelpers = config.credHelpers !== undefined || config.credsStore !== undefined;
  return { logins, warnings: hasHelpers ? ['credHelpers and credsStore in DOCKER_AUTH_CONFIG are ignored'] : [] };
}

/**
 * Returns the host of an image's registry. As in Docker, a first part without a dot or a port is a user of Docker Hub.
 */
export function registryOf(image: string): string {
  const first = image.slice(0, Math.max(image.indexOf('/'), 0));
  return /[.:]|^localhost$/.test(first) ? hostOf(first) : DOCKER_HUB;
}

function hostOf(url: string): string {
  const [host = ''] = url
    .toLowerCase()
    .replace(/^https?:\/\//, '')
    .split('/');
  return host.endsWith(`.${DOCKER_HUB}`) ? DOCKER_HUB : host;
}

import type { IncomingMessage } from 'node:http';
import { isDenial } from '../../../../src/access/audit/entry.ts';
import type { Principal } from '../../../../src/access/auth.ts';
import type { Refusal } from '../../../../src/base/refusal.ts';
import { isPrivileged } from '../../../../src/jobs/isolation.ts';
import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { plainAddress } from '../../../platform/net/address.ts';
import type { RefusedRequest } from '../../identity/access-notes.ts';
import type { HttpRoute } from './route.ts';

/** Returns the audit entry for a failed request, or null unless it was refused for lack of permission. */
export function refusedRequest(
  error: unknown,
  { method, path, name }: Pick<HttpRoute, 'method' | 'path' | 'name'>,
  {
    raw,
    params,
    principal,
  }: { readonly raw: IncomingMessage; readonly params: unknown; readonly principal: Principal | null },
): RefusedRequest | null {
  if (!isDenial(error)) return null;
  const [object = null] = Object.values((params ?? {}) as Readonly<Record<string, string>>);
  return {
    principal,
    address: plainAddress(raw.socket.remoteAddress),
    action: name ?? `${method} ${path}`,
    kind: kindIn(path),
    object,
    code: error.code,
  };
}

/**
 * Returns the additional audit entry for a job that its caller could have submitted without privileges, or null for
 * other refusals.
 */
export function refusedPrivileges(
  { code, field }: Refusal,
  spec: JobSpec,
  principal: Principal,
): RefusedRequest | null {
  if (code !== 'forbidden' || field !== 'services' || !isPrivileged(spec)) return null;
  const { name: object = null, project = DEFAULT_NAME } = spec;
  // The project that a job names may not have been checked yet, so it is left out for job tokens.
  const what = { action: 'runPrivileged', kind: 'job', object, ...(principal.job === undefined && { project }) };
  return { principal, address: principal.address ?? null, ...what, code };
}

/**
 * Returns the singular of the word before the first parameter, or of the first word, such as `job` for
 * `/v1/jobs/:id/logs`. A path that has only parameters after its prefix gets `*`.
 */
function kindIn(path: string): string {
  const [, , ...words] = path.split('/');
  const at = words.findIndex((word) => word.startsWith(':') || word === '*');
  if (at === 0) return '*';
  return (words[Math.max(at - 1, 0)] ?? '').replace(/s$/, '');
}

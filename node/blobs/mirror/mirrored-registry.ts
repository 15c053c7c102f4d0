import { isLoopback } from '../../platform/net/address.ts';
import type { MirroredRegistry } from '../api/registry-mirror.ts';

/** Docker Hub does not answer under the name that its images have. */
const ADDRESSES: Readonly<Record<string, string>> = { 'docker.io': 'registry-1.docker.io' };
const FORM = /^(?:(https?):\/\/)?(([a-z0-9]+(?:[.-]+[a-z0-9]+)*)(?::\d{1,5})?)$/;

/**
 * Reads `HOST`, `HOST:PORT` or either with `http://` for a registry without encryption. As for docker, that is the default
 * for a registry on this machine. Null: it is none of these, or no name of an image could begin so.
 */
export function parseMirroredRegistry(text: string): MirroredRegistry | null {
  const [, given, name = '', host = ''] = FORM.exec(text) ?? [];
  if (!/[.:]/.test(name)) return null;
  const scheme = given ?? (isLoopback(host) ? 'http' : 'https');
  const url = URL.parse(`${scheme}://${ADDRESSES[name] ?? name}`);
  return url === null ? null : { name, origin: url.origin };
}

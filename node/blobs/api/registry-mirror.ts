import type { NodeId } from '../../../src/base/ids.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import { isLoopback } from '../../platform/net/address.ts';
import type { ByteRange } from '../bytes/blob-bytes.ts';

/** A registry whose content this cluster may fetch and keep. */
export interface MirroredRegistry {
  /** As names of images begin: `docker.io`, `registry.example:5000`. */
  readonly name: string;
  readonly origin: string;
}

export interface MirroredContent {
  readonly repository: MirroredRepository;
  /** Registries serve the two under different paths. */
  readonly kind: 'manifest' | 'blob';
  readonly name: BlobName;
}

/** Content that a member is still fetching. */
export interface Arrival {
  readonly content: MirroredContent;
  readonly at: NodeId;
  /** Null if the registry did not name it. */
  readonly size: number | null;
}

/**
 * Fetches content of other registries into the cluster. The methods throw Rejection `notFound` and `forbidden` as the
 * registry answers, `notSupported` for one that this node does not mirror; Fault `peerUnreachable`.
 */
export interface RegistryMirror {
  /** The manifest that a tag has now, from the registry. */
  resolveTag(repository: MirroredRepository, tag: string): Promise<BlobName>;
  /**
   * Resolves once a member has the content.
   * @param project whose share of `mirrorFetches` it uses
   * @throws Rejection `tooManyRequests`; Fault as `BlobStore.put`
   */
  provide(content: MirroredContent, project?: string): Promise<void>;
  /**
   * Like `provide`, but does not wait for the end of a long fetch.
   * @returns null if a member has the content
   */
  beginFetch(content: MirroredContent, project?: string): Promise<Arrival | null>;
  /** The bytes while they arrive. The last one of the content follows only if its hash is right. */
  openArrival(arrival: Arrival, range?: ByteRange): Promise<AsyncIterable<Uint8Array>>;
}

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

import type { NodeId } from '../../../src/base/ids.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import { isLoopback } from '../../platform/net/address.ts';
import type { BlobRange } from '../bytes/blob-bytes.ts';

/** A registry whose content this cluster may fetch and keep. */
export interface MirroredRegistry {
  /** The name with which its images begin, such as `docker.io` or `registry.example:5000`. */
  readonly name: string;
  readonly origin: string;
}

export interface MirroredContent {
  readonly repository: MirroredRepository;
  /** Registries serve manifests and blobs under different paths. */
  readonly kind: 'manifest' | 'blob';
  readonly name: BlobName;
}

/** Content that a member is still fetching. */
export interface Arrival {
  readonly content: MirroredContent;
  readonly at: NodeId;
  /** The size in bytes, or null if the registry did not announce it. */
  readonly size: number | null;
}

/**
 * Fetches content of other registries into the cluster. The methods throw Rejection `notFound` or `forbidden` if the
 * registry answers so, Rejection `notSupported` for a registry that this node does not mirror, and Fault
 * `peerUnreachable`.
 */
export interface RegistryMirror {
  /** Asks the registry which manifest a tag currently names. */
  resolveTag(repository: MirroredRepository, tag: string): Promise<BlobName>;
  /**
   * Resolves once a member has the content.
   * @param project the project whose share of `mirrorFetches` the fetch uses
   * @throws Rejection `tooManyRequests`; Fault as `BlobStore.put`
   */
  provide(content: MirroredContent, project?: string): Promise<void>;
  /**
   * Fetches the content as `provide` does, but does not wait for the end of a long fetch.
   * @returns null if a member has the content
   */
  beginFetch(content: MirroredContent, project?: string): Promise<Arrival | null>;
  /** Streams the bytes while they arrive. The last byte of the content is sent only if the hash is right. */
  openArrival(arrival: Arrival, range?: BlobRange): Promise<AsyncIterable<Uint8Array>>;
}

/** Docker Hub does not answer under the name that its images have. */
const ADDRESSES: Readonly<Record<string, string>> = { 'docker.io': 'registry-1.docker.io' };
const FORM = /^(?:(https?):\/\/)?(([a-z0-9]+(?:[.-]+[a-z0-9]+)*)(?::\d{1,5})?)$/;

/**
 * Parses `HOST` or `HOST:PORT`. The prefix `http://` selects a registry without encryption, which is the default for a
 * registry on this machine, as in Docker.
 * @returns null if the text has another form, or if no image name could begin with it
 */
export function parseMirroredRegistry(text: string): MirroredRegistry | null {
  const [, given, name = '', host = ''] = FORM.exec(text) ?? [];
  if (!/[.:]/.test(name)) return null;
  const scheme = given ?? (isLoopback(host) ? 'http' : 'https');
  const url = URL.parse(`${scheme}://${ADDRESSES[name] ?? name}`);
  return url === null ? null : { name, origin: url.origin };
}

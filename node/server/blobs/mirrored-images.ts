import { SYSTEM } from '../../../src/access/auth.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { FEATURES } from '../../../src/base/features.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type BlobName, formatName, parseName } from '../../../src/content/cas/digest.ts';
import { nameKey, needsRenewal } from '../../../src/content/content-name.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import { type OciManifest, mediaTypeOf, parseManifest } from '../../../src/content/images/manifest.ts';
import { isDigest, nameOfImage } from '../../../src/content/images/repository.ts';
import { type Command, limitOf } from '../../../src/state/index.ts';
import { refuseBelowLevel } from '../../../src/state/tables/cluster-level.ts';
import type { Arrival, BlobStore, MirroredRegistry, RegistryMirror } from '../../blobs/index.ts';
import type { BlobRange } from '../../blobs/bytes/index.ts';
import { readImageMetadata } from '../../worker/index.ts';
import type { Member } from '../member/member.ts';
import { throwIfRefused } from '../replica/state-access.ts';

/**
 * The fraction of the limit `contentNames` that the mirrored registries may use. Beyond it no tag is added, because a
 * client that reads many tags would leave no room for pushed images and for caches.
 */
const NAMES_PART = 1 / 2;

export interface MirroredManifest {
  readonly name: BlobName;
  readonly bytes: Uint8Array;
  readonly manifest: OciManifest;
  readonly mediaType: string;
  /** Whether the registry was unreachable, so that this is only the last known manifest of the tag. */
  readonly mayBeStale: boolean;
}

interface MirroredBlobs {
  readonly store: Pick<BlobStore, 'open'>;
  readonly mirror: RegistryMirror;
}

/**
 * Images of other registries, which the cluster fetches when they are first used and then keeps. A tag is resolved at
 * its registry each time, and recorded in case the registry becomes unreachable. Only manifests with a recorded tag are
 * protected from eviction.
 */
export class MirroredImages {
  readonly #member: Member;
  readonly #blobs: MirroredBlobs;
  readonly #registries: ReadonlySet<string>;
  /** The keys of the tags whose proposals are in progress. */
  readonly #recording = new Set<string>();

  constructor(member: Member, blobs: MirroredBlobs, registries: readonly MirroredRegistry[]) {
    this.#member = member;
    this.#blobs = blobs;
    this.#registries = new Set(registries.map(({ name }) => name));
  }

  /** Whether this node mirrors the registry. */
  has(registry: string): boolean {
    return this.#registries.has(registry);
  }

  /**
   * Returns a manifest, which is fetched from its registry if the cluster lacks it.
   * @param reference a tag, or a digest as `sha256:…`
   * @param project the project whose share of `mirrorFetches` the fetch uses
   * @throws as `RegistryMirror`; Rejection `needsUpgrade`, and `invalidRequest` if the content is not a manifest
   */
  async manifest(repository: MirroredRepository, reference: string, project?: string): Promise<MirroredManifest> {
    this.#expectLevel();
    const { name, mayBeStale } = await this.#resolve(repository, reference);
    await this.provide(repository, 'manifest', name, project);
    const bytes = await readImageMetadata(this.#blobs.store, name);
    const manifest = parseManifest(bytes);
    const mediaType = mediaTypeOf(manifest);
    const found = { name, bytes, manifest, mediaType, mayBeStale };
    // The tag is recorded in the background, because a cluster without a leader would delay the response.
    if (!isDigest(reference)) void this.#recordTag(repository, reference, found);
    return found;
  }

  /**
   * Resolves once a member has the content.
   * @throws as `RegistryMirror`; Rejection `needsUpgrade`
   */
  async provide(
    repository: MirroredRepository,
    kind: 'manifest' | 'blob',
    name: BlobName,
    project?: string,
  ): Promise<void> {
    this.#expectLevel();
    await this.#blobs.mirror.provide({ repository, kind, name }, project);
  }

  /**
   * Calls `RegistryMirror.beginFetch` for a blob of the repository, if the cluster's level supports mirrors.
   * @throws as `provide`
   */
  async beginFetch(repository: MirroredRepository, name: BlobName, project: string): Promise<Arrival | null> {
    this.#expectLevel();
    return await this.#blobs.mirror.beginFetch({ repository, kind: 'blob', name }, project);
  }

  async openArrival(arrival: Arrival, range?: BlobRange): Promise<AsyncIterable<Uint8Array>> {
    return await this.#blobs.mirror.openArrival(arrival, range);
  }

  /**
   * Rejects the call if the cluster's level is too low. Members of earlier versions know neither content names nor all
   * digests that images may have.
   */
  #expectLevel(): void {
    const refusal = refuseBelowLevel(FEATURES.contentNames, this.#member.replica.state);
    if (refusal !== null) throw new Rejection(refusal.code, refusal.message);
  }

  async #resolve(
    repository: MirroredRepository,
    reference: string,
  ): Promise<Pick<MirroredManifest, 'name' | 'mayBeStale'>> {
    if (isDigest(reference)) return { name: parseName(reference), mayBeStale: false };
    const { replica, warnings, logger } = this.#member;
    const { registry } = repository;
    try {
      const name = await this.#blobs.mirror.resolveTag(repository, reference);
      warnings.set('staleImages', null, registry);
      return { name, mayBeStale: false };
    } catch (error) {
      const known = replica.state.names.get(nameKey(referenceOf(repository, reference)));
      if (known === undefined || !(error instanceof Fault) || error.code !== 'peerUnreachable') throw error;
      logger.warn(
        { ...repository, tag: reference, err: error },
        'a registry is unreachable; using the last known image',
      );
      const detail = `${registry} was unreachable, so its tags are served as they were last known: see the log of the node`;
      warnings.set('staleImages', detail, registry);
      return { name: parseName(known.digest), mayBeStale: true };
    }
  }

  /** Records the manifest of a tag in the state. Never rejects: after a failure, the tag's next use tries again. */
  async #recordTag(
    repository: MirroredRepository,
    tag: string,
    { name, bytes, mediaType, mayBeStale }: MirroredManifest,
  ): Promise<void> {
    const { replica, logger } = this.#member;
    const { names, holdings } = replica.state;
    const reference = referenceOf(repository, tag);
    const key = nameKey(reference);
    const known = names.get(key);
    const digest = formatName(name);
    const isSame = known?.digest === digest;
    // Never overwrite the tag with a stale manifest, because another member may have recorded a newer image meanwhile.
    if (isSame ? !needsRenewal(known, Date.now()) : mayBeStale) return;
    const tags = this.#registries.values().reduce((sum, registry) => sum + holdings.contentNames.of(registry), 0);
    const isFull = tags >= limitOf(replica.state, 'contentNames') * NAMES_PART;
    if (this.#recording.has(key) || (known === undefined && isFull)) return;
    const content = { digest, content: 'blob', parts: [], bytes: bytes.length, attributes: { mediaType } } as const;
    const command: Command = isSame
      ? { kind: 'useName', ...reference }
      : {
          kind: 'changeNames',
          set: [{ ...reference, ...content, ttlMs: LIMITS.mirroredTagTtlMs }],
          deleted: [],
          owner: null,
        };
    this.#recording.add(key);
    try {
      throwIfRefused(await replica.propose(SYSTEM, [command]));
    } catch (err) {
      logger.warn({ ...repository, tag, err }, 'could not record the tag of a mirrored image');
    } finally {
      this.#recording.delete(key);
    }
  }
}

function referenceOf({ registry, path }: MirroredRepository, tag: string) {
  return nameOfImage({ project: registry, path }, tag);
}

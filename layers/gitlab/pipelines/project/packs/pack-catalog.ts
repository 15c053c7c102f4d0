import { hash } from 'node:crypto';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../../src/base/parse-json.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import { levelHas } from '../../../../../src/base/features.ts';
import type { QuorateClient } from '../../../../../src/client/client.ts';
import type { CallOptions } from '../../../../../src/client/http/calls.ts';
import { isClientError } from '../../../../../src/client/http/client-error.ts';
import { formatName, parseName } from '../../../../../src/content/cas/digest.ts';
import { CACHE_SPACE, CACHE_TTL, PROTECTED_SUFFIX } from '../../../../../src/content/content-name.ts';
import { putBlob, readBlob } from '../../../../../node/client/stored-content.ts';

/** The maximum number of packs in one list. The least recently used ones are forgotten. */
const LISTED_PACKS = 64;
/** The size above which a list is ignored. It is several times that of a full list. */
const LIST_BYTES = 256 * 1024;

const gitHash = z.string().regex(/^[\da-f]{40,64}$/);
const digest = z.object({ function: z.literal('sha256'), hash: z.hash('sha256'), size: z.int().positive() });
const storedPack = z.object({
  /** The NAME in the files `pack-NAME.pack` and `pack-NAME.idx`. */
  name: gitHash,
  pack: digest,
  index: digest,
  /** Commits that each have all objects of the pack in their history. */
  tips: z.array(gitHash).readonly(),
});
const packList = z.object({ version: z.literal(1), packs: z.array(storedPack).max(LISTED_PACKS) });

export type StoredPack = z.infer<typeof storedPack>;

export interface PackCatalogOptions {
  /** The project, or undefined for that of the token. */
  readonly project: string | undefined;
  readonly clusterLevel: number;
}

/**
 * Lists the git packs that earlier pipelines of a project have uploaded, so that any clone can use them again. A list
 * does not keep its packs from eviction: the pipelines do. Without a list everything is packed again, so no failure
 * here is an error.
 *
 * Git trusts the index of a pack, so write access to a list allows forging the history that jobs see. A list is
 * therefore stored as a protected cache, which the jobs of unprotected refs cannot change. A cluster whose level does
 * not protect caches has no lists.
 */
export class PackCatalog {
  readonly #client: QuorateClient;
  readonly #project: string | undefined;
  readonly #isProtected: boolean;
  readonly #call: CallOptions;

  constructor(client: QuorateClient, { project, clusterLevel }: PackCatalogOptions, call: CallOptions = {}) {
    this.#client = client;
    this.#project = project;
    this.#isProtected = levelHas(clusterLevel, 'protectedRefs');
    this.#call = call;
  }

  /** Returns the listed packs that the cluster still has, the most recently used first. */
  async list(key: string): Promise<readonly StoredPack[]> {
    if (!this.#isProtected) return [];
    return (await this.#list(key).catch(nullIfFailed)) ?? [];
  }

  /** Reads the index of a pack. Returns null if the cluster cannot provide it. */
  readIndex({ index }: StoredPack): Promise<Uint8Array | null> {
    return readBlob(this.#client, index, this.#call).catch(nullIfFailed);
  }

  /** Replaces a list. If two pipelines start at the same time, the later one overwrites the list of the other. */
  async save(key: string, packs: readonly StoredPack[]): Promise<void> {
    if (!this.#isProtected) return;
    const list: z.infer<typeof packList> = { version: 1, packs: packs.slice(0, LISTED_PACKS) };
    try {
      const stored = await putBlob(this.#client, Buffer.from(JSON.stringify(list)));
      const content = { digest: stored, content: 'blob', ttl: CACHE_TTL } as const;
      await this.#client.names.set({ ...this.#nameOf(key), ...content }, this.#call);
    } catch (error) {
      nullIfFailed(error);
    }
  }

  async #list(key: string): Promise<readonly StoredPack[]> {
    const found = await this.#client.names.find(this.#nameOf(key), this.#call);
    if (found.bytes > LIST_BYTES) return [];
    const bytes = await readBlob(this.#client, parseName(found.digest), this.#call);
    const packs = packList.safeParse(parseJsonOrNull(Buffer.from(bytes).toString())).data?.packs ?? [];
    const blobsOf = ({ pack, index }: StoredPack): string[] => [formatName(pack), formatName(index)];
    // Asking for missing blobs also counts as a use of the others, which delays their eviction.
    const missing = new Set(await this.#client.blobs.missing(packs.flatMap(blobsOf), this.#call));
    return packs.filter((pack) => !blobsOf(pack).some((name) => missing.has(name)));
  }

  #nameOf(key: string) {
    const name = `.git-packs-${hash('sha256', key).slice(0, 16)}${PROTECTED_SUFFIX}`;
    return { space: CACHE_SPACE, project: this.#project, name };
  }
}

function nullIfFailed(error: unknown): null {
  if (isClientError(error) || error instanceof Rejection) return null;
  throw error;
}

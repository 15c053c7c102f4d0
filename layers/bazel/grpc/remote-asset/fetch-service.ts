import { type Duration, durationMs } from '@bufbuild/protobuf/wkt';
import { shareHolder } from '../../../../src/access/auth.ts';
import { READ_SECTIONS } from '../../../../src/access/cache-section.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { type Digest, type DigestFunction, formatDigest, parseDigest } from '../../../../src/content/cas/digest.ts';
import type { ClientBlobs, ResultName, ResultStore } from '../../../../node/blobs/index.ts';
import { type BlobHash, blobHash, nodeHash } from '../../../../node/blobs/bytes/index.ts';
import {
  CallStatus,
  GRPC_LIMITS,
  type GrpcHandlers,
  registration,
  type ServiceRegistration,
  status,
  callStatusOf,
} from '../../../../node/server/grpc/index.ts';
import { type CachePartition, type CacheSections, entryName } from '../remote-execution/action-cache/cache-sections.ts';
import { Fetch } from '../protocol/gen/build/bazel/remote/asset/v1/remote_asset_pb.js';
import { type Checksum, checksumOf, formatChecksum } from '../translation/checksum.ts';
import { readDigestFunction, toDigestMessage, toFunctionValue } from '../translation/digests.ts';
import { requestHeaders } from '../translation/request-headers.ts';
import { WebFiles } from './web-files.ts';

interface Host {
  readonly store: Pick<ClientBlobs, 'missing' | 'stat' | 'uploads'>;
  readonly results: ResultStore;
}

export interface FetchDependencies {
  readonly host: Host;
  readonly sections: CacheSections;
  /** The hosts from which files may be downloaded. An empty list disables fetching. */
  readonly hosts: readonly string[];
}

interface WantedFile extends CachePartition {
  readonly checksum: Checksum;
  /** The digest function with which the client will read the blob. */
  readonly by: DigestFunction;
}

/** Returns the service Fetch of the Remote Asset API, which downloads files on behalf of a client. */
export function fetchService(dependencies: FetchDependencies): ServiceRegistration {
  return registration({
    service: Fetch,
    scopes: { fetchBlob: 'blobs:write' },
    projects: { fetchBlob: 'instanceName' },
    handlers: fetchHandlers(dependencies),
  });
}

/** Downloads files into blobs. A file that is already stored is not requested again. */
function fetchHandlers({ host, sections, hosts }: FetchDependencies): GrpcHandlers<typeof Fetch.method> {
  const web = new WebFiles(hosts);
  const files = new FetchedFiles(host);
  return {
    async fetchBlob({ instanceName, qualifiers, digestFunction, timeout, ...request }, { signal, identity }) {
      if (hosts.length === 0) throw new Rejection('notSupported', 'this node does not fetch files: see --allow-fetch');
      const by = readDigestFunction(digestFunction);
      const section = await sections.ofCaller(identity, instanceName);
      const wanted = { instance: instanceName, section, checksum: checksumOf(qualifiers, by), by };
      const uris = request.uris.slice(0, GRPC_LIMITS.fetchUris);
      const headers = requestHeaders(uris, qualifiers);
      const found = (uri: string, digest: Digest) => ({
        uri,
        qualifiers,
        blobDigest: toDigestMessage(digest),
        digestFunction: toFunctionValue(by),
        status: { code: status.OK },
      });
      const known = await files.find(wanted);
      if (known !== null) return found(uris[0] ?? '', known);
      const late = AbortSignal.timeout(timeoutMs(timeout));
      const over = AbortSignal.any([signal, late]);
      const store = (bytes: AsyncIterable<Uint8Array>) => files.store(wanted, bytes, shareHolder(identity));
      let failure: Error = new Rejection('invalidRequest', 'no URI was given', { field: 'uris' });
      for (const [at, uri] of uris.entries()) {
        try {
          return found(uri, await web.fetch({ uri, headers: headers[at] ?? {}, signal: over }, store));
        } catch (error) {
          signal.throwIfAborted();
          if (!(error instanceof Rejection || error instanceof Fault)) throw error;
          failure = error;
          if (!late.aborted) continue;
          failure = new CallStatus(status.DEADLINE_EXCEEDED, 'the file did not arrive within the timeout');
          break;
        }
      }
      const { code, details } = callStatusOf(failure);
      return { status: { code, message: `${formatChecksum(wanted.checksum)}: ${details}` } };
    },
  };
}

/**
 * Returns how long a download may take, at most `fetchMs`. As for actions, zero means that the client sets no timeout.
 */
function timeoutMs(timeout: Duration | undefined): number {
  const wanted = timeout === undefined ? 0 : durationMs(timeout);
  return wanted === 0 ? GRPC_LIMITS.fetchMs : Math.min(Math.max(wanted, 0), GRPC_LIMITS.fetchMs);
}

/**
 * Stores downloaded files as blobs, and finds them by their checksums. If a checksum uses another hash function than
 * the blob's digest, the action cache maps the checksum to the digest (docs/internals/formats.md#the-action-cache).
 */
class FetchedFiles {
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
  }

  /**
   * Returns the digest of a stored file, or null if the file must be downloaded. A blob that is found counts as used,
   * because the client reads it next.
   */
  async find(wanted: WantedFile): Promise<Digest | null> {
    const digest = await this.#findDigest(wanted);
    if (digest === null) return null;
    const missing = await this.#host.store.missing([digest], 'written');
    return (missing as readonly Digest[]).length === 0 ? digest : null;
  }

  /**
   * Stores a download as a blob if it matches its checksum, and returns its digest.
   * @param project the project whose share of the space the bytes use while they arrive
   * @throws Rejection `hashMismatch`; the errors of `ResumableUploads` and of the source
   */
  async store(wanted: WantedFile, source: AsyncIterable<Uint8Array>, project: string): Promise<Digest> {
    const { uploads } = this.#host.store;
    const { checksum, by } = wanted;
    const naming = await blobHash(by);
    const checking = checksum.function === by ? null : await hasherFor(checksum);
    const id = await uploads.begin(project);
    try {
      const size = await uploads.append(id, null, hashed(source, [naming, checking]));
      const name = { function: by, hash: naming.digest() };
      // The message leaves out the actual hash, with which the caller could read a file whose checksum it does not
      // know.
      if ((checking?.digest() ?? name.hash) !== checksum.hash) {
        throw new Rejection('hashMismatch', 'the downloaded file has another checksum');
      }
      await uploads.finish(id, name, { keepUntil: null, project });
      const digest = { ...name, size };
      if (checking !== null) {
        await this.#host.results.put(downloadName(wanted), Buffer.from(formatDigest(digest)));
      }
      return digest;
    } catch (error) {
      // Some failures have already ended the upload, so an error of `drop` is ignored.
      await uploads.drop(id).catch(() => {});
      throw error;
    }
  }

  async #findDigest(wanted: WantedFile): Promise<Digest | null> {
    if (wanted.checksum.function !== wanted.by) {
      for (const section of READ_SECTIONS[wanted.section]) {
        const bytes = await this.#host.results.get(downloadName({ ...wanted, section }));
        if (bytes !== null) return parseDigest(Buffer.from(bytes).toString());
      }
      return null;
    }
    const name = { function: wanted.by, hash: wanted.checksum.hash };
    // A blob that is missing or cannot be examined now is downloaded again.
    const found = await this.#host.store.stat(name).catch(() => null);
    return found === null ? null : { ...name, size: found.size };
  }
}

/**
 * Returns the key under which the action cache has the digest of a download. Each instance and section has its own
 * entries, because an attacker can make two files with the same SHA-1.
 */
function downloadName({ checksum, by, ...place }: WantedFile): ResultName {
  return entryName(place, `download ${formatChecksum(checksum)} ${by}`);
}

async function hasherFor({ function: name }: Checksum): Promise<BlobHash> {
  return name === 'blake3' ? await blobHash(name) : nodeHash(name);
}

async function* hashed(
  source: AsyncIterable<Uint8Array>,
  hashers: readonly (BlobHash | null)[],
): AsyncGenerator<Uint8Array, void> {
  for await (const bytes of source) {
    for (const hasher of hashers) hasher?.update(bytes);
    yield bytes;
  }
}

import { type Duration, durationMs } from '@bufbuild/protobuf/wkt';
import { status } from '@grpc/grpc-js';
import { holderOf } from '../../../../src/access/holder.ts';
import { type BlobName, blobName, formatName } from '../../../../src/content/cas/digest.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { functionOf, messageOf, valueOf } from '../translation/digests.ts';
import { requestHeaders } from '../translation/request-headers.ts';
import { Fetch } from '../protocol/gen/build/bazel/remote/asset/v1/remote_asset_pb.js';
import type { BlobHost } from '../../../blobs/blob-host.ts';
import { GRPC_LIMITS } from '../../grpc/limits.ts';
import { registration, type ServiceRegistration } from '../../grpc/service-registration.ts';
import type { Handlers } from '../../grpc/service.ts';
import { CallStatus, statusOf } from '../../grpc/status.ts';
import { fetchFile } from './fetch-file.ts';

export interface FetchDependencies {
  readonly host: Pick<BlobHost, 'put' | 'call'>;
  /** Empty to disable fetching. */
  readonly hosts: readonly string[];
}

export function fetchService(dependencies: FetchDependencies): ServiceRegistration {
  return registration({
    service: Fetch,
    scopes: { fetchBlob: 'blobs:write' },
    projects: { fetchBlob: 'instanceName' },
    handlers: handlersOf(dependencies),
  });
}

/** Downloads files into blobs. A file that is already stored is not requested again. */
function handlersOf({ host, hosts }: FetchDependencies): Handlers<typeof Fetch.method> {
  return {
    async fetchBlob({ uris, qualifiers, digestFunction, timeout }, { signal, identity }) {
      if (hosts.length === 0) throw new Rejection('notSupported', 'this node does not fetch files: see --allow-fetch');
      const by = functionOf(digestFunction);
      const name = nameByChecksum(qualifiers);
      const headers = requestHeaders(uris, qualifiers);
      if (by !== name.function)
        throw new Rejection('notSupported', `files are fetched as ${name.function}, not as ${by}`);
      const found = (uri: string, size: number) => {
        const digest = { ...name, size };
        return {
          uri,
          qualifiers,
          blobDigest: messageOf(digest),
          digestFunction: valueOf(by),
          status: { code: status.OK },
        };
      };
      const known = (await host.call({ method: 'stat', name }).catch(() => null)) as { readonly size: number } | null;
      if (known !== null) return found(uris[0] ?? '', known.size);
      const late = AbortSignal.timeout(Math.min(timeoutMs(timeout), GRPC_LIMITS.fetchMs));
      const over = AbortSignal.any([signal, late]);
      let failure: unknown = new Rejection('invalidRequest', 'no URI was given', { field: 'uris' });
      for (const [at, uri] of uris.slice(0, GRPC_LIMITS.fetchUris).entries()) {
        try {
          const bytes = await fetchFile(uri, { hosts, headers: headers[at] ?? new Headers(), signal: over });
          const { size } = await host.put(name, bytes, { size: null, keepUntil: null, project: holderOf(identity) });
          return found(uri, size);
        } catch (error) {
          failure = error;
          if (!late.aborted) continue;
          failure = new CallStatus(status.DEADLINE_EXCEEDED, 'the file did not arrive within the timeout');
          break;
        }
      }
      const { code, details } = statusOf(failure);
      return { status: { code, message: `${formatName(name)}: ${details}` } };
    },
  };
}

function timeoutMs(timeout: Duration | undefined): number {
  return timeout === undefined ? GRPC_LIMITS.fetchMs : Math.max(durationMs(timeout), 0);
}

const SRI = 'checksum.sri';

/**
 * The blob name that a file must have, from the qualifiers of a request: `sha256-` and the hash in base64, possibly
 * among other checksums.
 * @throws Rejection `invalidRequest` when it is missing, because files are never accepted without a checksum
 */
function nameByChecksum(qualifiers: readonly { readonly name: string; readonly value: string }[]): BlobName {
  const checksums = qualifiers.filter(({ name }) => name === SRI).flatMap(({ value }) => value.trim().split(/\s+/));
  const sha256 = checksums.find((checksum) => checksum.startsWith('sha256-'));
  if (sha256 === undefined) {
    throw new Rejection(
      'invalidRequest',
      `files are fetched only with a checksum: add the qualifier ${SRI} with sha256-…`,
    );
  }
  try {
    return blobName('sha256', Uint8Array.fromBase64(sha256.slice('sha256-'.length)).toHex());
  } catch {
    throw new Rejection('invalidRequest', `${SRI}: ${sha256.slice(0, 80)} is not a SHA-256 in base64`);
  }
}

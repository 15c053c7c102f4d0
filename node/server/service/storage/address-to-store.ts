import {
  locationOf,
  needsS3Settings,
  parseS3Address,
  type StoredCredentials,
} from '../../../../src/backups/s3-address.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { FEATURES } from '../../../../src/base/features.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { toRejection } from '../../../../src/base/refusal.ts';
import type { ClusterState } from '../../../../src/state/index.ts';
import { refuseBelowLevel } from '../../../../src/state/tables/cluster-level.ts';
import { withProfileEndpoint } from '../../../platform/object-storage/s3-location.ts';

export interface RequestedTarget {
  /** An address in S3, or the folder of backups. */
  readonly address: string;
  readonly credentials: StoredCredentials | undefined;
}

export interface TargetContext {
  readonly state: Pick<ClusterState, 'cluster' | 'nodes'>;
  /** The target that the request replaces. */
  readonly current: { readonly address: string; readonly hasCredentials: boolean } | null;
  /** The environment of this member. */
  readonly own: NodeJS.ProcessEnv;
}

/**
 * Returns the address under which the cluster stores its bucket or the target of its backups. If the members use their
 * own credentials and this member's profile names the endpoint, the address gets `endpoint=profile`. A target that the
 * members already reach without that option keeps its endpoint.
 * @throws Rejection `invalidRequest`, `needsUpgrade`
 */
export async function addressToStore(requested: RequestedTarget, context: TargetContext): Promise<string> {
  const { credentials } = requested;
  if (parseS3Address(requested.address) === null) return requested.address;
  const tooOld = refuseBelowLevel(FEATURES.s3Settings, context.state);
  if (tooOld !== null && needsS3Settings(requested.address, credentials)) throw toRejection(tooOld);
  const mayUseProfile = tooOld === null && credentials === undefined && !ignoresProfiles(requested.address, context);
  const address = mayUseProfile ? await withProfileEndpoint(requested.address, context.own) : requested.address;
  if (address.length <= LIMITS.nameLength) return address;
  throw new Rejection('invalidRequest', `with its options, ${address} has more than ${LIMITS.nameLength} characters`);
}

function ignoresProfiles(address: string, { current }: TargetContext): boolean {
  if (current === null || current.hasCredentials || locationOf(current.address) !== locationOf(address)) return false;
  return parseS3Address(current.address)?.endpoint === undefined;
}

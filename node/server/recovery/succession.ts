import { Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { isSignedBy } from '../../platform/libp2p/identity.ts';

/** The former member that a joining node replaces. `proof` is that member's signature. */
export interface SignedSuccession {
  readonly former: NodeId;
  readonly proof: string;
}

/** Returns the text that the former member signs: that this node replaces it in this cluster. */
export function successionText(clusterId: string, former: NodeId, successor: NodeId): string {
  return ['quorate rejoin 1', clusterId, former, successor].join('\n');
}

/**
 * Checks that the former member has signed its replacement, because the permission to join does not include removing a
 * member.
 * @throws Rejection `joinRefused`
 */
export async function checkSuccession(
  { former, proof }: SignedSuccession,
  clusterId: string,
  successor: NodeId,
): Promise<void> {
  if (await isSignedBy(former, successionText(clusterId, former, successor), proof)) return;
  throw new Rejection('joinRefused', `node ${former} has not signed its replacement by this node`);
}

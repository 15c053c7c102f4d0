import { type Identity, systemFor } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import { isSignedBy } from '../../../platform/libp2p/identity.ts';
import type { Member } from '../../member/member.ts';
import { throwIfRefused } from '../../replica/state-access.ts';

/** A request to register a token that its owner has created. The secret does not leave the command line. */
export interface RecoveryRequest {
  readonly id: TokenId;
  /** The SHA-256 of the token's secret, in hex. */
  readonly hash: string;
  readonly at: Timestamp;
  /** The signature of `recoveryText` with the key of the node, which requires read access to its data folder. */
  readonly signature: string;
}

/** Returns the text that the request's signature covers. */
export function recoveryText({ id, hash, at }: Omit<RecoveryRequest, 'signature'>): string {
  return `quorate token recovery 1 ${id} ${hash} ${at}`;
}

/** Registers a token for a user who proves access to this node's data folder. */
export class TokenRecovery {
  readonly #member: Member;

  constructor(member: Member) {
    this.#member = member;
  }

  /** @throws Rejection `unauthenticated` without a valid, recent signature of this node */
  async recover({ principal }: Identity, { signature, ...request }: RecoveryRequest): Promise<void> {
    const { id, hash, at } = request;
    const isNew = Math.abs(this.#member.now() - at) < LIMITS.clockDifferenceMs;
    if (!isNew || !(await isSignedBy(this.#member.self, recoveryText(request), signature))) {
      throw new Rejection('unauthenticated', 'this needs a signature with the key of this node: quorate token recover');
    }
    throwIfRefused(await this.#member.replica.propose(systemFor(principal), [{ kind: 'recoverToken', id, hash }]));
  }
}

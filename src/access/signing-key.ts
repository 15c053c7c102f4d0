import type { Timestamp } from '../base/time.ts';

/** A key pair of the curve P-256, which identity tokens of jobs are signed with. */
export interface SigningKey {
  /** The thumbprint of the public key (RFC 7638). */
  readonly id: string;
  /** The coordinates of the public key, in base64url. */
  readonly x: string;
  readonly y: string;
  /** The private key, encrypted by the node that created it. */
  readonly sealed: string;
  /** Until when the public key is published. Null: it is the current key. */
  readonly until: Timestamp | null;
}

import { createHash } from 'node:crypto';

export const KIB = 1024;
export const MIB = 1024 * KIB;

/** How long one piece of work may take on a busy machine. */
export const PATIENCE_MS = 300_000;

export interface Team {
  readonly project: string;
  /** A token that is valid only in the team's project. */
  readonly token: string;
  /** The URLs of all members, beginning with the member that this team prefers. */
  readonly urls: readonly string[];
  /** The `HOST:PORT` of the gRPC service of the preferred member. */
  readonly grpc: string;
  readonly folder: string;
}

/** What one piece of work has stored and found. */
export interface Outcome {
  /** Bytes that the cluster has never stored before, without their copies. */
  readonly newBytes: number;
  /** The results of earlier work that it looked for, and how many of them the cluster still had. */
  readonly lookups: number;
  readonly hits: number;
}

/** Does one piece of work. @throws if it fails or has a wrong result */
export type Work = (round: number) => Promise<Outcome>;

export function sha256Of(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

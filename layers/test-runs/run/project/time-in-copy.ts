/** Matches Cargo's dep-info files. Cargo rebuilds a crate whose sources are newer than that file. */
const CARGO_FINGERPRINT = /\/(?:\.fingerprint\/[^/]+|build\/[^/]+\/[0-9a-f]{16}\/fingerprint)\/dep-[^/]+$/;

/**
 * Returns the modification time that an uploaded file has in a copy of the project. Cargo's builds become stale,
 * because they have the paths of the original compiled in.
 */
export function timeInCopy(path: string, mtimeMs: number): number {
  return CARGO_FINGERPRINT.test(path) ? 0 : mtimeMs;
}

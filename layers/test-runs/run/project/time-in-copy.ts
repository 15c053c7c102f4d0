/** Matches the files whose times tell Cargo that a crate is current, as ../frameworks/rust/earlier-builds.sh does. */
const CARGO_FINGERPRINT = /\/(?:\.fingerprint\/[^/]+|build\/[^/]+\/[0-9a-f]{16}\/fingerprint)\/dep-[^/]+$/;

/**
 * Returns the modification time that an uploaded file has in a copy of the project. Cargo's builds are outdated there, whichever
 * program calls Cargo, because they have the paths of the original compiled in.
 */
export function timeInCopy(path: string, mtimeMs: number): number {
  return CARGO_FINGERPRINT.test(path) ? 0 : mtimeMs;
}

/**
 * Replaces the inherited umask, on which the modes of a job's files must not depend. Everything that a node or worker
 * keeps private has an explicit mode, or lies in a folder that has one.
 */
export function resetUmask(): void {
  process.umask(0o022);
}

import { existsSync, readFileSync, statfsSync } from 'node:fs';
import type { AttemptEnd } from '../../../../src/jobs/job.ts';
import { type AttemptLayout, attemptName } from '../../../platform/attempts/attempt-layout.ts';
import type { ReadyPreparation } from '../../launch/enclosure.ts';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import { machineUnable } from '../../launch/launch-failure.ts';
import { mountName } from '../../processes/container-processes.ts';
import type { Assignment } from '../../protocol/ports.ts';
import { openRenameTrap, type RenameTrap } from './rename-trap.ts';

/** How the jobs of this machine can rename the folders of a lower layer. */
export type FolderRenames =
  /** Linux renames the folders itself, which it does in an overlay that root has mounted. */
  | { readonly kind: 'byKernel' }
  | { readonly kind: 'byTrap'; readonly trap: RenameTrap }
  /** Jobs cannot rename such folders, so their inputs are not mounted. */
  | { readonly kind: 'impossible'; readonly reason: string };

const SHELL = '/bin/sh';
/** The type of an overlay, as `statfs` reports it. */
const OVERLAY_FILE_SYSTEM = 0x794c7630;

/**
 * The mount options of the overlay. Without `volatile`, the end of each job would sync the whole file system. With
 * `metacopy` off, every file in the upper layer is complete.
 */
const OPTIONS = 'volatile,metacopy=off,index=off,lowerdir=inputs,upperdir=../work,workdir=work';

/**
 * Mounts the overlay over its own upper layer, so the following commands find the work folder at its usual path.
 * Arguments: the folder of the overlay, the name of the mount, its options, and the command to run afterwards.
 */
const SCRIPT = `PATH=${DEFAULT_PATH}
(cd "$1" && exec mount --internal-only --no-mtab -t overlay -o "$3" "$2" ../work) 2>"$1/problem" ||
  { mv "$1/problem" "$1/unmounted"; exit 1; }
shift 3
exec "$@"`;

/**
 * Finds out how jobs can rename the folders of a lower layer here.
 * @param folder the folder of the runner process
 */
export async function chooseFolderRenames(folder: string): Promise<FolderRenames> {
  if (isOnOverlay(folder)) {
    return { kind: 'impossible', reason: 'the data folder is itself in the file system of a container' };
  }
  if (process.getuid?.() === 0) return { kind: 'byKernel' };
  const trap = await openRenameTrap(folder).catch(String);
  return typeof trap === 'string' ? { kind: 'impossible', reason: trap } : { kind: 'byTrap', trap };
}

/** Returns what is known to prevent overlays, or null if only a trial can show whether they work. */
export function whyNoOverlay(renames: FolderRenames): string | null {
  return renames.kind === 'impossible' ? renames.reason : null;
}

/**
 * Returns whether a folder is on an overlay, which cannot hold the upper layer of another one.
 * @throws a system error
 */
export function isOnOverlay(folder: string): boolean {
  return statfsSync(folder).type === OVERLAY_FILE_SYSTEM;
}

/**
 * Returns the beginning of a command that mounts the kept inputs of an attempt below its work folder, and runs the
 * rest. The command must start in a mount namespace of its own. It is empty for an attempt without kept inputs.
 */
export function mountInputs(assignment: Assignment, layout: AttemptLayout, renames: FolderRenames): readonly string[] {
  if (assignment.keptInputs === undefined) return [];
  const options = `${renames.kind === 'byKernel' ? 'redirect_dir=on' : 'userxattr'},${OPTIONS}`;
  return [SHELL, '-c', SCRIPT, SHELL, layout.overlay, mountName(attemptName(assignment)), options];
}

/** Adds the handling of renames and of mount failures to a preparation whose command includes `mountInputs`. */
export function withInputOverlay(
  ready: ReadyPreparation,
  assignment: Assignment,
  layout: AttemptLayout,
  renames: FolderRenames,
): ReadyPreparation {
  if (assignment.keptInputs === undefined) return ready;
  const { failure, release, settle = (done) => done() } = ready;
  const served = renames.kind === 'byTrap' ? renames.trap.serve(attemptName(assignment), layout.keptInputs) : null;
  let copiesEnded: Promise<void> | undefined;
  return {
    ...ready,
    failure: () => mountFailure(layout) ?? failure?.() ?? null,
    release() {
      copiesEnded = served?.end();
      release?.();
    },
    // The node must not collect the outputs while a folder is half moved.
    settle: (report) => (copiesEnded === undefined ? settle(report) : void copiesEnded.then(() => settle(report))),
  };
}

function mountFailure({ overlay }: AttemptLayout): AttemptEnd | null {
  const file = `${overlay}/unmounted`;
  if (!existsSync(file)) return null;
  const [message] = readFileSync(file, 'utf8').split('\n');
  return machineUnable(`this machine could not mount its inputs: ${message}`);
}

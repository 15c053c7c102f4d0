import { errorMessage } from '../../../src/base/errors.ts';
import { quote } from '../../../src/base/text.ts';

/** The names of the checks. docs/operations/troubleshooting.md describes each of them. */
export type CheckName =
  | 'service'
  | 'settings'
  | 'data'
  | 'space'
  | 'sync'
  | 'clock'
  | 'certificate'
  | 'address'
  | 'join'
  | 'sandbox'
  | 'image'
  | 'limits'
  | 'jobs'
  | 'token'
  | 'cluster'
  | 'versions'
  | 'runners'
  | 'pools'
  | 'bucket'
  | 'backup';

/** What an operator can do about a finding. */
export interface SuggestedRepair {
  readonly how: string;
  /** The shell commands to run. Words in capitals are placeholders, and `…` means the node's other settings. */
  readonly commands: readonly [string, ...string[]];
  /** Repairs to use instead of `commands`, never after them: an alternative may remove the member that they start. */
  readonly alternatives?: readonly SuggestedRepair[];
}

/**
 * A `problem` means that something requested does not work. A `warning` means that it works, but offers less or may
 * fail soon.
 */
export type Severity = 'problem' | 'warning';

/** The result of a check. A problem or a warning always comes with a repair. */
export type Finding = { readonly check: CheckName; readonly detail: string } & (
  | { readonly status: 'ok' | 'skipped' }
  | { readonly status: Severity; readonly repair: SuggestedRepair }
);

export function okFinding(check: CheckName, detail: string): Finding {
  return { check, status: 'ok', detail };
}

/** Returns the finding for a check that did not run, with the reason as its detail. */
export function skippedFinding(check: CheckName, detail: string): Finding {
  return { check, status: 'skipped', detail };
}

export function problemFinding(check: CheckName, detail: string, remedy: SuggestedRepair): Finding {
  return { check, status: 'problem', detail, repair: remedy };
}

export function warningFinding(check: CheckName, detail: string, remedy: SuggestedRepair): Finding {
  return { check, status: 'warning', detail, repair: remedy };
}

export function repair(how: string, ...commands: SuggestedRepair['commands']): SuggestedRepair {
  return { how, commands };
}

/**
 * Returns a repair that moves the data folder. It asks the operator to move existing data, because a start in an empty
 * folder would create a new node, and with `--bootstrap` a new cluster.
 */
export function moveDataRepair(place: string, start: string): SuggestedRepair {
  return repair(
    `use ${place}; if there is data already, stop Quorate and move it there first`,
    `${start} … --data FOLDER`,
  );
}

/** Returns the preferred repair with its alternatives. */
export function withAlternatives(
  preferred: SuggestedRepair,
  ...alternatives: readonly SuggestedRepair[]
): SuggestedRepair {
  return { ...preferred, alternatives };
}

/** Reports a check that throws as skipped, so that the others still run. */
export async function orSkipped(
  checks: readonly CheckName[],
  run: () => Promise<readonly Finding[]> | readonly Finding[],
): Promise<readonly Finding[]> {
  try {
    return await run();
  } catch (error) {
    const reason = errorMessage(error);
    return checks.map((check) => skippedFinding(check, `the check failed: ${reason}`));
  }
}

/** Quotes a value for a shell command, if it needs quotes. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : quote(text);
}

export function asRoot(command: string): string {
  return process.getuid?.() === 0 ? command : `sudo ${command}`;
}

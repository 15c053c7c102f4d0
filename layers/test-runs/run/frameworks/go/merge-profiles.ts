import { readFileSync } from 'node:fs';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import type { FinalPart, TestStep } from '../common/framework.ts';
import type { GoCommand } from './go-command.ts';

const PART = 'final-profile';
const FUNCTIONS = shellCode(readFileSync(new URL('./merge-profiles.sh', import.meta.url), 'utf8'));

/** A script that saves the merged profile after the processes of a batch. */
export const SAVE_PROFILE = `${FUNCTIONS}\nquorate_save_profile ${PART}`;

/**
 * Returns the step that writes the profiles of all batches to the file that `-coverprofile` names, or null if there are
 * none.
 */
export function mergeProfiles({ flags }: GoCommand, parts: readonly FinalPart[]): TestStep | null {
  const saved = parts.flatMap((part) => part[PART] ?? []);
  if (saved.length === 0) return null;
  const script = [
    FUNCTIONS,
    `cd -- ${quote(flags.get('C') ?? '.')} && cd -- ${quote(flags.get('outputdir') || '.')} || exit`,
    `quorate_write_profile ${quote(flags.get('coverprofile') ?? '')}`,
  ].join('\n');
  return { script, files: Object.fromEntries(saved.map((text, at) => [`part-${at}`, text])), writesReports: true };
}

import { quote } from '../../../../../src/base/text.ts';
import type { FinalPart, TestStep } from '../common/framework.ts';
import type { GoCommand } from './go-command.ts';

const PART = 'final-profile';

/** A command that adds up the hits of each block. With `-coverpkg`, each package repeats the blocks of all others. */
const MERGE = `LC_ALL=C awk '/^mode: / { mode = $2; next }
{ block = $0; if (!sub(/ [0-9]+$/, "", block) || block !~ / [0-9]+$/) next
  if (!(block in hits)) order[count++] = block
  hits[block] += $NF }
END { if (mode != "") print "mode: " mode
  for (at = 0; at < count; at++) printf "%s %.0f\\n", order[at], (mode == "set" && hits[order[at]] > 1 ? 1 : hits[order[at]]) }'`;

/**
 * A script that saves the merged profile after the processes of a batch. Go leaves no profile if it cannot build the
 * packages.
 */
export const SAVE_PROFILE = `cat "$QUORATE_TEST_OUT"/coverage-*.out 2>/dev/null | ${MERGE} >"$QUORATE_TEST_IN/profile" &&
  gzip "$QUORATE_TEST_IN/profile" && base64 <"$QUORATE_TEST_IN/profile.gz" >"$QUORATE_TEST_IN/encoded" &&
  mv "$QUORATE_TEST_IN/encoded" "$QUORATE_TEST_OUT/${PART}" || exit`;

/**
 * Returns the step that writes the profiles of all batches to the file that `-coverprofile` names, or null if there are
 * none.
 */
export function mergeProfiles({ flags }: GoCommand, parts: readonly FinalPart[]): TestStep | null {
  const saved = parts.flatMap((part) => part[PART] ?? []);
  if (saved.length === 0) return null;
  const script = `cd -- ${quote(flags.get('C') ?? '.')} && cd -- ${quote(flags.get('outputdir') || '.')} || exit
for part in "$QUORATE_TEST_IN"/part-*; do base64 -d <"$part" | gzip -d || exit; done >"$QUORATE_TEST_IN/profiles"
${MERGE} <"$QUORATE_TEST_IN/profiles" >${quote(flags.get('coverprofile') ?? '')}`;
  return { script, files: Object.fromEntries(saved.map((text, at) => [`part-${at}`, text])), writesReports: true };
}

import { readFileSync } from 'node:fs';
import type { Test } from '../../../../src/testing/test.ts';
import type { FrameworkRequest } from '../common/framework.ts';
import { requestFile } from '../common/plugin-events.ts';

const BATCH = readFileSync(new URL('../plugins/batch.cjs', import.meta.url), 'utf8');

/** Follows a command that may write coverage to the folder `$QUORATE_TEST_IN/coverage`, and keeps its exit code. */
export const RETURN_COVERAGE = `code=$? lcov=$QUORATE_TEST_IN/coverage/lcov.info
if [ -s "$lcov" ]; then mv "$lcov" "$QUORATE_TEST_OUT/coverage.lcov"; fi
exit $code`;

/** @param tests null to list them */
export function batchFiles(tests: readonly Test[] | null, split: FrameworkRequest['split']): Record<string, string> {
  return { 'batch.cjs': BATCH, ...requestFile(tests, split) };
}

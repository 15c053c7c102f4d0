import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { attemptLayout } from '../../../../node/platform/attempts/attempt-layout.ts';
import { parseWithChecksum } from '../../../../node/platform/fs/json-checksum.ts';
import { readOutcome, writeOutcome } from '../../../../node/runner/folders/outcome-file.ts';
import { ending, I1, jobId, START } from '../../../src/builders.ts';
import { tempDataDir } from '../support.ts';

it.each([
  ['this boot', {}, 'succeeded'],
  ['an earlier version', { boot: undefined }, 'succeeded'],
  ['an earlier boot, whose files may be cut', { boot: 'another' }, 'lost'],
])('reads a success of %s', (_, change, outcome) => {
  const layout = attemptLayout(tempDataDir(), { job: jobId(1), attempt: 1 });
  mkdirSync(layout.root);
  writeOutcome(layout, { startedAt: START, endedAt: START, end: ending(), incarnation: I1 });
  const stored = parseWithChecksum(readFileSync(layout.outcome, 'utf8')) as object;
  writeFileSync(layout.outcome, JSON.stringify({ ...stored, ...change }));
  expect(readOutcome(layout)?.end.outcome).toBe(outcome);
});

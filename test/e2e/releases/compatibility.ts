import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Release } from '../../releases/releases.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { QUORATE } from '../../support/nodes/program.ts';

/** Ends only a check that hangs. That of the data starts many nodes, and takes minutes beside other tests. */
const CHECK_MS = 30 * 60_000;

/** Declares the tests that run `check` and `programs` for a release. They need `pythonTools`. */
export function testCompatibility({ commit }: Release): void {
  it.each([
    ['data opens completely, and its work continues', 'check'],
    ['programs work', 'programs'],
  ])('its %s', { timeout: CHECK_MS + 10_000 }, async (_, check) => {
    const script = join(import.meta.dirname, '../../releases', check);
    const options = { program: PYTHON, env: { PROGRAM_UNDER_TEST: QUORATE }, timeoutMs: CHECK_MS };
    const { code, stdout, stderr } = await runQuorate([script, commit], options);
    expect(code, stdout + stderr).toBe(0);
  });
}

import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import RELEASES from '../../releases/releases.json' with { type: 'json' };
import { runQuorate } from '../../support/command-line/command-line.ts';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { QUORATE } from '../../support/nodes/program.ts';

const CHECK_MS = 280_000;

describe.each(RELEASES)('version $version', needs('pythonTools'), ({ commit }) => {
  it.each([
    ['data opens completely, and its work continues', 'check'],
    ['programs work', 'programs'],
  ])('its %s', async (_, check) => {
    const script = join(import.meta.dirname, '../../releases', check);
    const options = { program: PYTHON, env: { PROGRAM_UNDER_TEST: QUORATE }, timeoutMs: CHECK_MS };
    const { code, stdout, stderr } = await runQuorate([script, commit], options);
    expect(code, stdout + stderr).toBe(0);
  });
});

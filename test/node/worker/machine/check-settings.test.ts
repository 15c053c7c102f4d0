import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { NodeWarnings } from '../../../../node/platform/node-warnings.ts';
import { type CheckedSettings, checkSettings } from '../../../../node/worker/machine/check-settings.ts';
import { silent, tempDataDir } from '../../runner/support.ts';
import { needs } from '../../../support/needs/needs.ts';

function setUp() {
  const base = tempDataDir();
  const dataDir = `${base}/data`;
  mkdirSync(dataDir);
  async function check(settings: Partial<CheckedSettings>, uid: number) {
    const warnings = new NodeWarnings(silent);
    const usual = {
      isolations: ['process', 'sandbox'],
      jobUser: null,
      sandboxPaths: [],
      dataDir,
      keyFiles: [],
    } as const;
    await checkSettings(warnings, { ...usual, ...settings }, uid);
    return warnings.list();
  }
  return { base, dataDir, check };
}

it('warns about a folder for sandboxes that is missing, or that has a key which they could read', async () => {
  const { base, dataDir, check } = setUp();
  const keyFiles = [`${base}/key`, `${dataDir}/key`];
  for (const path of keyFiles) writeFileSync(path, '', { mode: 0o600 });
  expect(await check({ keyFiles }, 1000)).toEqual([]);
  expect(await check({ keyFiles, sandboxPaths: [base] }, 0)).toEqual([]);
  expect(await check({ keyFiles, sandboxPaths: [base, '/no/such/folder'] }, 1000)).toEqual([
    { code: 'keyInSandbox', detail: expect.stringContaining(`can read ${base}/key: `) },
    { code: 'sandboxPathMissing', detail: expect.stringMatching(/: \/no\/such\/folder$/) },
  ]);
});

it('warns if the user of jobs cannot reach the data folder', needs('root'), async () => {
  const { base, check } = setUp();
  chmodSync(base, 0o700);
  expect(await check({ jobUser: '54321' }, 0)).toMatchObject([{ code: 'jobUserBlocked' }]);
  chmodSync(base, 0o711);
  expect(await check({ jobUser: '54321' }, 0)).toEqual([]);
});

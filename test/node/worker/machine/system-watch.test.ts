import { chmodSync, symlinkSync, utimesSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { SystemWatch } from '../../../../node/worker/machine/system-watch.ts';
import { untilNextTick, clockAt } from '../../../../node/platform/fs/change-times.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';

it('has another identity after a change of a program or of PATH, but not of its own data', async () => {
  const programs = ['tools/bin/cc', 'lint/lint', 'tools/deep/exe/ld', 'dated/as'];
  const many = Array.from({ length: 260 }, (_, at) => `tools/a${at}/file`);
  const files = Object.fromEntries([...programs, ...many, 'data/log'].map((file) => [file, '1']));
  const { path, write } = await projectFolder(files);
  for (const program of programs) chmodSync(`${path}/${program}`, 0o755);
  symlinkSync('../tools/deep/exe', `${path}/lint/bin`);
  utimesSync(`${path}/dated/as`, 0, 0);
  const watch = await SystemWatch.open({ sandboxPaths: [path], jobUser: null, dataDir: `${path}/data` });
  onTestFinished(() => {
    watch.stop();
    vi.unstubAllEnvs();
  });
  const changes = async (change: () => unknown): Promise<boolean> => {
    const before = watch.identity;
    change();
    await watch.check();
    return watch.identity !== before;
  };
  expect(await changes(() => write({ 'data/more': '' }))).toBe(false);
  await untilNextTick(clockAt(`${path}/data`));
  const replaceDated = () => {
    write({ 'dated/as': '2' });
    utimesSync(`${path}/dated/as`, 0, 0);
  };
  expect(await changes(replaceDated)).toBe(true);
  for (const program of programs) expect(await changes(() => write({ [program]: 'newer' })), program).toBe(true);
  expect(await changes(() => chmodSync(`${path}/tools/a0/file`, 0o755))).toBe(true);
  expect(await changes(() => vi.stubEnv('PATH', `${path}/tools/bin`))).toBe(true);
});

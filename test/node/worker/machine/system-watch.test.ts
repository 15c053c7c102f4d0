import { expect, it, onTestFinished, vi } from 'vitest';
import { SystemWatch } from '../../../../node/worker/machine/system-watch.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';

it('has another identity after a change of a program or of PATH, but not of its own data', async () => {
  const many = Array.from({ length: 260 }, (_, at) => [
    [`a/${at}/file`, ''],
    [`tools/bin/a${at}`, ''],
  ]).flat();
  const { path, write } = await projectFolder({ ...Object.fromEntries(many), 'tools/bin/cc': '1', 'data/log': '' });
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
  expect(await changes(() => write({ 'tools/bin/cc': 'newer' }))).toBe(true);
  expect(await changes(() => vi.stubEnv('PATH', `${path}/tools/bin`))).toBe(true);
});

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { howShown, shownFolders } from '../../../../../node/runner/isolation/sandbox/shown-folders.ts';
import { tempDataDir } from '../../support.ts';

describe.skipIf(process.platform !== 'linux')('the folders that a sandbox sees', () => {
  it('include /etc itself only if it has another user than the node', () => {
    const how = (user: 'node' | 'other') => {
      const folders = shownFolders({ user, dataDir: tempDataDir(), added: [] });
      return ['/bin/sh', '/etc/passwd', '/dev/null'].map((file) => howShown(folders, file));
    };
    expect(how('other')).toEqual(['itself', 'itself', null]);
    expect(how('node')).toEqual(['itself', 'copy', null]);
  });

  it('include those that were added and exist, but never the data folder, whatever link leads to it', () => {
    const base = tempDataDir();
    const dataDir = `${base}/real/data`;
    mkdirSync(dataDir, { recursive: true });
    for (const path of [`${dataDir}/admin.token`, `${base}/real/tool`]) writeFileSync(path, '');
    symlinkSync('real', `${base}/link`);
    const added = [`${base}/link`, `${base}/link/data`, `${base}/absent`, '/etc'];
    const folders = shownFolders({ user: 'node', dataDir, added });
    expect(folders.filter(({ path }) => path === '/etc' || path.startsWith(base))).toEqual([
      { path: '/etc', as: 'copy' },
      { path: `${base}/link`, as: 'itself' },
      { path: `${base}/link/data`, as: 'empty' },
    ]);
    expect(howShown(folders, `${base}/real/tool`)).toBe('itself');
    expect(howShown(folders, `${dataDir}/admin.token`)).toBeNull();
  });
});

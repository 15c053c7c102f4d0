import { mkdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findGroups, GROUP_FILES } from '../../node/runner/cgroups/group-files.ts';
import { CGROUP_V2 } from '../../node/runner/cgroups/group-version.ts';
import { tryGroup } from '../../node/runner/cgroups/open-job-groups.ts';
import { createPosixSpawnLauncher } from '../../node/runner/launch/launcher-posix-spawn.ts';
import { tempDataDir } from '../node/runner/support.ts';
import { needs } from '../support/needs/needs.ts';

test(
  'a process is created in its group, and the next one outside of it',
  needs('unifiedGroups', 'newGlibc'),
  async () => {
    const { unified } = findGroups('self');
    const launcher = await createPosixSpawnLauncher({ orphans: 'leave' });
    onTestFinished(() => launcher.close());
    const { inGroup } = launcher;
    if (inGroup === undefined) expect.fail('the launcher cannot create a process in a group');
    const folder = `${unified}/quorate-test-${process.pid}-created`;
    mkdirSync(folder);
    onTestFinished(() => rmdirSync(folder));
    const groupOf = async (start: (launch: () => void) => void): Promise<string> => {
      const stdout = join(tempDataDir(), 'stdout');
      const streams = { cwd: '/', stdin: '/dev/null', stdout, stderr: '/dev/null' };
      const request = { executable: '/bin/cat', argv: ['cat', '/proc/self/cgroup'], env: {}, ...streams };
      await new Promise<void>((resolve, reject) => {
        start(() => launcher.launch(request, { failed: (code) => reject(new Error(code)), exited: () => resolve() }));
      });
      return readFileSync(stdout, 'utf8');
    };
    expect(await groupOf((launch) => inGroup(folder, launch))).toContain(folder.slice(folder.lastIndexOf('/')));
    expect(await groupOf((launch) => launch())).not.toContain('-created');
    const main = { prefix: `${unified}/quorate-test-${process.pid}-`, own: unified ?? '' };
    const place = { version: CGROUP_V2, main, controllers: new Map() };
    expect(tryGroup({ files: GROUP_FILES, launcher }, place).inGroup).toBe(inGroup);
  },
);

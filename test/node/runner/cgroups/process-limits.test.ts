import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { findSharedMemory, hasOwnCpuGroup, readProcessLimits } from '../../../../node/runner/cgroups/process-limits.ts';
import { makeTempFolder, type TempFolder } from '../../../support/temp-folder.ts';

const GIB = 1024 ** 3;
const STATUS = 'Name:\tnode\nCpus_allowed:\tff\nCpus_allowed_list:\t0-5,8\n';
const VERSION_1 = '4:memory:/kubepods/pod1/abc\n2:cpu,cpuacct:/kubepods/pod1/abc\n1:name=systemd:/\n0::/\n';
const GROUPS = 'sys/fs/cgroup';

describe('the limits of a process', () => {
  let temp: TempFolder;

  beforeEach(async () => {
    temp = await makeTempFolder('limits');
  });

  afterEach(() => temp.remove());

  async function limitsWith(files: Readonly<Record<string, string>>): Promise<object> {
    for (const [path, text] of Object.entries({ 'proc/self/status': STATUS, ...files })) {
      await mkdir(dirname(join(temp.path, path)), { recursive: true });
      await writeFile(join(temp.path, path), text);
    }
    return readProcessLimits(temp.path);
  }

  it.for([
    ['0::/pod/own', 'pod', 'max', 'events', 'anon 100\nfile 900\nshmem 20\nanon_thp 50\ninactive_anon 120'],
    [
      '4:memory:/pod/own',
      'memory/pod',
      'limit_in_bytes',
      'oom_control',
      'rss 1\ntotal_cache 900\ntotal_rss 100\ntotal_shmem 20',
    ],
  ] as const)(
    'include the memory that it shares with jobs, without cached files: %s',
    async ([line, group, limit, events, stat]) => {
      expect(findSharedMemory(temp.path)).toBeNull();
      await limitsWith({
        'proc/self/cgroup': line,
        [`${GROUPS}/${group}/own/memory.${limit}`]: '2000',
        [`${GROUPS}/${group}/memory.${limit}`]: '1000',
        [`${GROUPS}/${group}/memory.stat`]: stat,
        [`${GROUPS}/${group}/memory.${events}`]: 'oom_kill_disable 1\noom_kill 3',
      });
      const shared = findSharedMemory(temp.path);
      expect(shared?.limitBytes).toBe(1000);
      expect(shared?.usedBytes()).toBe(120);
      expect(shared?.kills()).toBe(3);
    },
  );

  it.for([
    [VERSION_1, true],
    ['5:cpuset:/slurm/job_1\n4:memory:/slurm/job_1\n2:cpu,cpuacct:/\n', false],
    ['0::/weighted\n', true],
    ['0::/weighted/session\n', false],
  ] as const)('show whether priorities count only within its group: %j', async ([groups, expected]) => {
    await limitsWith({ 'proc/self/cgroup': groups, [`${GROUPS}/weighted/cpu.weight`]: '100\n' });
    expect(hasOwnCpuGroup(temp.path)).toBe(expected);
  });

  it('are those of its control group in version 2, to a fraction of a processor', async () => {
    const files = {
      'proc/self/cgroup': '0::/\n',
      [`${GROUPS}/cpu.max`]: '150000 100000\n',
      [`${GROUPS}/cpu.weight`]: '20\n',
      [`${GROUPS}/memory.max`]: `${2 * GIB}\n`,
    };
    expect(await limitsWith(files)).toEqual({ cpus: 1.5, memoryBytes: 2 * GIB });
  });

  it('are the lowest ones of its group and the groups around it', async () => {
    const files = {
      'proc/self/cgroup': '0::/jobs.slice/quorate.service\n',
      [`${GROUPS}/jobs.slice/quorate.service/cpu.max`]: '400000 100000\n',
      [`${GROUPS}/jobs.slice/quorate.service/memory.max`]: 'max\n',
      [`${GROUPS}/jobs.slice/cpu.max`]: 'max 100000\n',
      [`${GROUPS}/jobs.slice/memory.max`]: `${3 * GIB}\n`,
    };
    expect(await limitsWith(files)).toEqual({ cpus: 4, memoryBytes: 3 * GIB });
  });

  it('are found in version 1, where a container sees its own group as the root', async () => {
    const files = {
      'proc/self/cgroup': VERSION_1,
      [`${GROUPS}/cpu/cpu.cfs_quota_us`]: '50000\n',
      [`${GROUPS}/cpu/cpu.cfs_period_us`]: '100000\n',
      [`${GROUPS}/memory/memory.limit_in_bytes`]: `${GIB}\n`,
    };
    expect(await limitsWith(files)).toEqual({ cpus: 0.5, memoryBytes: GIB });
  });

  it('are only the processors that it may run on when no group has a limit', async () => {
    const files = { 'proc/self/cgroup': VERSION_1, [`${GROUPS}/cpu/cpu.cfs_quota_us`]: '-1\n' };
    expect(await limitsWith(files)).toEqual({ cpus: 7, memoryBytes: Number.POSITIVE_INFINITY });
  });

  it('are none where these files do not exist, as on macOS', () => {
    const none = Number.POSITIVE_INFINITY;
    expect(readProcessLimits(temp.path)).toEqual({ cpus: none, memoryBytes: none });
  });
});

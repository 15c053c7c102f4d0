import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CAPABILITIES, containerConfig } from '../../../../../node/runner/isolation/container/container-config.ts';
import {
  prepareSeccomp,
  readSeccompProfile,
} from '../../../../../node/runner/isolation/container/container-seccomp.ts';

test('a container gets the rules for its capabilities and its processor', () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-seccomp-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const rule = (name: string, more: object) => ({ names: [name], action: 'SCMP_ACT_ALLOW', args: null, ...more });
  const profile = {
    defaultAction: 'SCMP_ACT_ERRNO',
    defaultErrnoRet: 38,
    syscalls: [
      rule('read', { includes: {}, excludes: {} }),
      rule('chroot', { includes: { caps: ['CAP_SYS_CHROOT'] } }),
      rule('mount', { includes: { caps: ['CAP_SYS_ADMIN'] } }),
      rule('bpf', { excludes: { caps: ['CAP_SYS_CHROOT'] } }),
      rule('other', { includes: { arches: ['s390x'] } }),
    ],
  };
  writeFileSync(join(folder, 'seccomp.json'), JSON.stringify(profile));
  const logger = { warn: vi.fn() };
  const read = readSeccompProfile({ logger }, ['CAP_SYS_CHROOT'], join(folder, 'seccomp.json'));
  const allowed = (name: string) => ({ names: [name], action: 'SCMP_ACT_ALLOW' });
  expect(read).toMatchObject({ defaultErrnoRet: 38, syscalls: [allowed('read'), allowed('chroot')] });
  const refused = { action: 'SCMP_ACT_ERRNO', names: expect.arrayContaining(['mount', 'bpf']) };
  const shorter = readSeccompProfile({ logger }, [], join(folder, 'missing'));
  expect(shorter.syscalls[0]).toMatchObject(refused);
  // Otherwise a job could make a user namespace, in which it has all capabilities.
  const newUser = { index: 0, value: 0x10000000, valueTwo: 0x10000000, op: 'SCMP_CMP_MASKED_EQ' };
  expect(shorter.syscalls).toContainEqual(expect.objectContaining({ names: ['clone'], args: [newUser] }));
  expect(logger.warn).not.toHaveBeenCalled();
  writeFileSync(join(folder, 'damaged'), '{');
  expect(readSeccompProfile({ logger }, [], join(folder, 'damaged'))).toEqual(shorter);
  expect(logger.warn).toHaveBeenCalledOnce();
});

test('crun gets the compiled filter, so that it does not compile the profile for each container', async () => {
  const logger = pino({ enabled: false });
  const user = { name: null, uid: 0, gid: 0, additionalGids: [], home: '/' };
  const configFor = async (runtime: 'crun' | 'runc') => {
    const seccomp = await prepareSeccomp(
      { logger },
      { profile: readSeccompProfile({ logger }, CAPABILITIES), runtime },
    );
    const surroundings = { rootfs: '/', hostname: '', shared: [], seccomp };
    return containerConfig({ command: [], env: {}, cwd: '/', user }, surroundings);
  };
  const { linux, annotations } = await configFor('crun');
  expect(annotations).toEqual({ 'run.oci.seccomp_bpf_data': expect.stringMatching(/^[A-Za-z0-9+/]{500,}=*$/) });
  expect(await configFor('runc')).toMatchObject({ linux });
});

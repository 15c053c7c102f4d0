import { expect, test } from 'vitest';
import {
  compileSeccomp,
  type SeccompArgument,
} from '../../../../../node/runner/isolation/container/compile-seccomp.ts';
import { createMakeMemoryFile } from '../../../../../node/runner/system/memory-file.ts';
import { ARCHITECTURES, runFilter } from '../run-filter.ts';

const { x64, x86 } = ARCHITECTURES;

test('a profile is compiled to a filter with all of its rules', async () => {
  const allow = (name: string, ...args: readonly SeccompArgument[]) => ({
    names: [name],
    action: 'SCMP_ACT_ALLOW',
    args,
  });
  const profile = {
    defaultAction: 'SCMP_ACT_ERRNO',
    defaultErrnoRet: 38,
    architectures: ['SCMP_ARCH_X86_64', 'SCMP_ARCH_X86'],
    syscalls: [
      allow('read'),
      { names: ['mount', 'not_a_call'], action: 'SCMP_ACT_ERRNO', errnoRet: 1 },
      allow('personality', { index: 0, value: 8, op: 'SCMP_CMP_EQ' }),
      allow('clone', { index: 0, value: 0x10000000, valueTwo: 0, op: 'SCMP_CMP_MASKED_EQ' }),
    ],
  };
  const filter = await compileSeccomp(profile, await createMakeMemoryFile());
  const decide = (audit: number, number: number, args?: readonly number[]) =>
    runFilter(filter, { audit, number, ...(args && { args }) });
  expect(decide(x64, 0)).toBe('allow');
  expect(decide(x86, 3)).toBe('allow');
  expect(decide(x64, 1)).toBe('ENOSYS');
  expect(decide(x64, 165)).toBe('EPERM');
  expect(decide(x86, 21)).toBe('EPERM');
  expect(decide(x64, 135, [8])).toBe('allow');
  expect(decide(x64, 135, [9])).toBe('ENOSYS');
  expect(decide(x64, 56, [0x11])).toBe('allow');
  expect(decide(x64, 56, [0x10000011])).toBe('ENOSYS');
});

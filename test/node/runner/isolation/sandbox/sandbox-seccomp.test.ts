import { expect, test } from 'vitest';
import { seccompProgram } from '../../../../../node/runner/isolation/sandbox/sandbox-seccomp.ts';
import { ARCHITECTURES, runFilter } from '../run-filter.ts';

const { x64: X64, x86: X86, arm64: ARM64 } = ARCHITECTURES;
const ALLOW = 'allow';
const EPERM = 'EPERM';
const ENOSYS = 'ENOSYS';

test.each([
  ['read', 'x64', X64, 0, [], ALLOW],
  ['mount', 'x64', X64, 165, [], EPERM],
  ['mount, by a 32-bit program', 'x64', X86, 21, [], EPERM],
  ['mount', 'arm64', ARM64, 40, [], EPERM],
  ['the same number on another processor', 'arm64', ARM64, 165, [], ALLOW],
  ['any call of another processor', 'arm64', X64, 0, [], EPERM],
  ['a call by the numbers of x32', 'x64', X64, 0x40000000 + 165, [], ENOSYS],
  ['clone for a process', 'x64', X64, 56, [0x11], ALLOW],
  ['clone with a user namespace', 'x64', X64, 56, [0x10000011], EPERM],
  ['setns into a network', 'x64', X64, 308, [3, 0x40000000], EPERM],
  ['setns into any namespace', 'arm64', ARM64, 268, [3, 0], EPERM],
  ['setns into a user namespace', 'x64', X64, 308, [3, 0x10000000], ALLOW],
  ['clone3', 'arm64', ARM64, 435, [], ENOSYS],
  ['ioctl', 'x64', X64, 16, [0, 0x5413], ALLOW],
  ['ioctl that types into a terminal', 'x64', X64, 16, [0, 0x5412], EPERM],
  ['a socket to the host of a virtual machine', 'arm64', ARM64, 198, [40], EPERM],
] as const)(
  'the seccomp filter of a sandbox handles %s on %s',
  (_call, architecture, audit, number, args, expected) => {
    expect(runFilter(seccompProgram(architecture), { audit, number, args })).toBe(expected);
  },
);

import { closeSync, openSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { createAllocator, createArena } from '../../system/libc.ts';
import type { MakeMemoryFile } from '../../system/memory-file.ts';
import { ALLOW, REFUSE } from '../../system/seccomp-filter.ts';

/** The system calls that a container may use, in the form that OCI runtimes expect. */
export interface SeccompProfile {
  readonly defaultAction: string;
  readonly defaultErrnoRet?: number;
  readonly architectures?: readonly string[];
  readonly syscalls: readonly SeccompRule[];
}

export interface SeccompRule {
  readonly names: readonly string[];
  readonly action: string;
  readonly args?: readonly SeccompArgument[];
  readonly errnoRet?: number;
}

export interface SeccompArgument {
  readonly index: number;
  readonly value: number;
  readonly valueTwo?: number;
  readonly op: string;
}

/** The library that compiles filters. It is installed because container runtimes need it themselves. */
const LIBRARY = 'libseccomp.so.2';
const EPERM = 1;
/** The comparison operators, in the order of `enum scmp_compare`, which begins with 1. */
const OPERATORS = ['NE', 'LT', 'LE', 'EQ', 'GE', 'GT', 'MASKED_EQ'].map((name) => `SCMP_CMP_${name}`);
/** The size of `struct scmp_arg_cmp`. */
const ARGUMENT_BYTES = 24;
const ARGUMENTS_MAX = 6;
/** The number for a name that this version of the library does not know. The default action applies to such a call. */
const UNKNOWN_CALL = -1;

/**
 * Compiles a profile to a filter for the kernel, as runtimes do it at each start of a container.
 * @throws Error without the library, or for a profile that needs more of it than is used here
 */
export async function compileSeccomp(profile: SeccompProfile, makeMemoryFile: MakeMemoryFile): Promise<Uint8Array> {
  const { DynamicLibrary } = await import('node:ffi');
  const library = new DynamicLibrary(LIBRARY);
  const allocate = await createAllocator();
  const names = createArena(allocate);
  const conditions = allocate(ARGUMENTS_MAX * ARGUMENT_BYTES);
  const resolveName = library.getFunction('seccomp_syscall_resolve_name', { return: 'i32', arguments: ['pointer'] });
  const resolveArchitecture = library.getFunction('seccomp_arch_resolve_name', {
    return: 'u32',
    arguments: ['pointer'],
  });
  const addArchitecture = library.getFunction('seccomp_arch_add', { return: 'i32', arguments: ['pointer', 'u32'] });
  const addRule = library.getFunction('seccomp_rule_add_array', {
    return: 'i32',
    arguments: ['pointer', 'u32', 'i32', 'u32', 'pointer'],
  });
  const exportFilter = library.getFunction('seccomp_export_bpf', { return: 'i32', arguments: ['pointer', 'i32'] });

  function toCString(text: string): bigint {
    names.reset(1, text.length);
    return names.string(text);
  }

  const usual = actionOf(profile.defaultAction, profile.defaultErrnoRet);
  const filter = library.getFunction('seccomp_init', { return: 'pointer', arguments: ['u32'] })(usual);
  try {
    for (const name of profile.architectures ?? []) {
      const architecture = resolveArchitecture(toCString(name.replace('SCMP_ARCH_', '').toLowerCase()));
      expect('seccomp_arch_add', addArchitecture(filter, architecture), [-constants.errno.EEXIST]);
    }
    for (const { names: calls, action, errnoRet, args = [] } of profile.syscalls) {
      const result = actionOf(action, errnoRet);
      if (result === usual) continue;
      writeConditions(conditions.bytes, args);
      for (const name of calls) {
        const call = resolveName(toCString(name));
        if (call === UNKNOWN_CALL) continue;
        expect('seccomp_rule_add_array', addRule(filter, result, call, args.length, conditions.address));
      }
    }
    const file = makeMemoryFile('');
    const fd = openSync(file.path, 'w');
    try {
      expect('seccomp_export_bpf', exportFilter(filter, fd));
      return readFileSync(file.path);
    } finally {
      closeSync(fd);
      file.close();
    }
  } finally {
    library.getFunction('seccomp_release', { return: 'void', arguments: ['pointer'] })(filter);
  }
}

function actionOf(name: string, errno = EPERM): number {
  if (name === 'SCMP_ACT_ALLOW') return ALLOW;
  if (name === 'SCMP_ACT_ERRNO') return REFUSE | errno;
  throw new Error(`unknown action: ${name}`);
}

/**
 * Encodes the conditions of a rule, all of which must hold. The library accepts only one for each argument of a call.
 */
function writeConditions(bytes: Buffer, args: readonly SeccompArgument[]): void {
  for (const [position, { index, value, valueTwo = 0, op }] of args.entries()) {
    const operator = OPERATORS.indexOf(op) + 1;
    if (operator === 0) throw new Error(`unknown operator: ${op}`);
    const at = position * ARGUMENT_BYTES;
    bytes.writeUInt32LE(index, at);
    bytes.writeUInt32LE(operator, at + 4);
    bytes.writeBigUInt64LE(BigInt(value), at + 8);
    bytes.writeBigUInt64LE(BigInt(valueTwo), at + 16);
  }
}

function expect(call: string, result: number, accepted: readonly number[] = []): void {
  if (result < 0 && !accepted.includes(result)) throw new Error(`${call}: ${result}`);
}

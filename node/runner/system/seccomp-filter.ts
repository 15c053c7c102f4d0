/** An instruction of a seccomp filter, which is a program in classic BPF. */
export type Instruction = readonly [code: number, jumpTrue: number, jumpFalse: number, value: number];

/** The decisions of a filter. An error number is added to `REFUSE`. */
export const ALLOW = 0x7fff0000;
export const REFUSE = 0x00050000;

/** The AUDIT_ARCH_* values, which identify the architecture of a system call. */
export const AUDIT_ARCH = { x64: 0xc000003e, x86: 0x40000003, arm64: 0xc00000b7 } as const;

/** Offsets in `struct seccomp_data`; of the arguments only the lower half matters here. */
export const SYSCALL_NUMBER_OFFSET = 0;
const ARCHITECTURE = 4;
export const argument = (index: number): number => 16 + 8 * index;

export const IF_EQUAL = 0x15;
export const IF_AT_LEAST = 0x35;
export const IF_ANY_BIT = 0x45;
const LOAD = 0x20;
const JUMP = 0x05;
const RETURN = 0x06;

export const INSTRUCTION_BYTES = 8;

/** Encodes a program as an array of `struct sock_filter`. */
export function encodeFilter(program: readonly Instruction[]): Uint8Array {
  const bytes = Buffer.alloc(program.length * INSTRUCTION_BYTES);
  program.forEach(([code, jumpTrue, jumpFalse, value], index) => {
    const at = index * INSTRUCTION_BYTES;
    bytes.writeUInt16LE(code, at);
    bytes.writeUInt8(jumpTrue, at + 2);
    bytes.writeUInt8(jumpFalse, at + 3);
    bytes.writeUInt32LE(value, at + 4);
  });
  return bytes;
}

/** Applies rules to the calls of one architecture, and continues after them for others. */
export function forArchitecture(audit: number, rules: readonly Instruction[]): readonly Instruction[] {
  return [load(ARCHITECTURE), [IF_EQUAL, 1, 0, audit], [JUMP, 0, 0, rules.length], ...rules];
}

export function load(offset: number): Instruction {
  return [LOAD, 0, 0, offset];
}

/** Skips the next instruction unless the condition holds. */
export function unless(condition: number, value: number): Instruction {
  return [condition, 0, 1, value];
}

/** Returns the instruction that ends the filter with this decision. */
export function returnDecision(result: number): Instruction {
  return [RETURN, 0, 0, result];
}

import {
  ALLOW,
  AUDIT_ARCH,
  encodeFilter,
  forArchitecture,
  returnDecision,
  IF_EQUAL,
  load,
  NOTIFY,
  SYSCALL_NUMBER_OFFSET,
  unless,
} from '../../system/seccomp-filter.ts';

export const RENAME_CALLS = ['rename', 'renameat', 'renameat2'] as const;
type RenameCall = (typeof RENAME_CALLS)[number];

/** The numbers of these system calls, by architecture. */
const NUMBERS: ReadonlyMap<number, ReadonlyMap<number, RenameCall>> = new Map([
  [AUDIT_ARCH.x64, byNumber({ rename: 82, renameat: 264, renameat2: 316 })],
  [AUDIT_ARCH.x86, byNumber({ rename: 38, renameat: 302, renameat2: 353 })],
  [AUDIT_ARCH.arm64, byNumber({ renameat: 38, renameat2: 276 })],
]);

export function findRenameCall(architecture: number, number: number): RenameCall | undefined {
  return NUMBERS.get(architecture)?.get(number);
}

/** Returns a filter that passes each rename to its listener, and allows everything else. */
export function renameFilter(): Uint8Array {
  const blocks = [...NUMBERS].flatMap(([audit, calls]) => {
    const rules = [...calls.keys()].flatMap((number) => [unless(IF_EQUAL, number), returnDecision(NOTIFY)]);
    return forArchitecture(audit, [load(SYSCALL_NUMBER_OFFSET), ...rules, returnDecision(ALLOW)]);
  });
  return encodeFilter([...blocks, returnDecision(ALLOW)]);
}

function byNumber(numbers: Partial<Record<RenameCall, number>>): ReadonlyMap<number, RenameCall> {
  return new Map(RENAME_CALLS.flatMap((name) => (numbers[name] === undefined ? [] : [[numbers[name], name] as const])));
}

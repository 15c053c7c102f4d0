/** As `struct seccomp_data` names them. */
export const ARCHITECTURES = { x64: 0xc000003e, x86: 0x40000003, arm64: 0xc00000b7 } as const;

const RESULTS = new Map([
  [0x7fff0000, 'allow'],
  [0x50001, 'EPERM'],
  [0x50026, 'ENOSYS'],
]);

export interface SystemCall {
  readonly audit: number;
  readonly number: number;
  readonly args?: readonly number[];
}

/** Runs a filter for system calls as the kernel does, for the instructions that our filters have. */
export function runFilter(filter: Uint8Array, { audit, number, args = [] }: SystemCall): string | undefined {
  const program = Buffer.from(filter);
  const data = new Map([
    [0, number],
    [4, audit],
    ...args.map((value, index): [number, number] => [16 + 8 * index, value]),
  ]);
  let loaded = 0;
  for (let at = 0; ; at += 1) {
    const code = program.readUInt16LE(at * 8);
    const value = program.readUInt32LE(at * 8 + 4);
    const jump = (isTrue: boolean) => (at += program.readUInt8(at * 8 + (isTrue ? 2 : 3)));
    if (code === 0x06) return RESULTS.get(value);
    if (code === 0x20) loaded = data.get(value) ?? 0;
    else if (code === 0x54) loaded = (loaded & value) >>> 0;
    else if (code === 0x05) at += value;
    else if (code === 0x15) jump(loaded === value);
    else if (code === 0x25) jump(loaded > value);
    else if (code === 0x35) jump(loaded >= value);
    else if (code === 0x45) jump((loaded & value) !== 0);
    else throw new Error(`instruction ${code}`);
  }
}

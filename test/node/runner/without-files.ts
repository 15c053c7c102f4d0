import { createAllocator, loadLibc, RLIMIT_NOFILE } from '../../../node/runner/system/libc.ts';

/** Returns a function that calls another while this process cannot open any file. */
export async function createWithoutFiles(): Promise<<Result>(action: () => Result) => Result> {
  const libc = await loadLibc();
  const allocate = await createAllocator();
  const before = allocate(16);
  const none = allocate(16);
  return (action) => {
    libc.getLimit(RLIMIT_NOFILE, before.address);
    before.bytes.copy(none.bytes);
    none.bytes.writeBigUInt64LE(0n, 0);
    libc.setLimit(RLIMIT_NOFILE, none.address);
    try {
      return action();
    } finally {
      libc.setLimit(RLIMIT_NOFILE, before.address);
    }
  };
}

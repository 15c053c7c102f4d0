import { channel } from 'node:diagnostics_channel';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { loadNativeMemory, type NativeMemory } from './native-memory.ts';

const CHECK_MS = 4_000;
/**
 * The number of idle intervals to wait before collecting garbage, in case work resumes. After a collection that shrinks
 * the heap, V8 compiles hot code again, and the next thousands of submissions take about a fifth longer.
 */
const GAP_CHECKS = { afterStart: 1, afterWork: 6 } as const;
/** A thread is idle while it uses less than this share of a processor. */
const IDLE_SHARE = 0.05;
/**
 * Work that uses less than this share of a processor leaves time to free buffers. Heavier work soon fills them anyway.
 */
const LIGHT_SHARE = 0.5;
/** During light work, buffers are freed after this many intervals. */
const LIGHT_WORK_CHECKS = 15;
/**
 * Garbage is collected only after the heap has grown by this many bytes (or by half, if that is less), and also by
 * `GROWTH_SHARE_MIN`.
 */
const GROWTH_BYTES_MIN = 8 * 1024 * 1024;
const GROWTH_SHARE_MIN = 0.1;
/**
 * No collection is started above this size of objects, because its last pause could come near an election timeout. V8
 * then chooses when to collect.
 */
const OBJECT_BYTES_MAX = 256 * 1024 * 1024;

/** The diagnostics channel whose subscribers free their buffers on each message. Each thread has its own channel. */
export const IDLE_CHANNEL = 'quorate.idle';

export interface ThreadMemory extends NativeMemory {
  /** Returns the processor time of this thread so far. */
  busyMs(): number;
  /** Returns the size of this thread's heap with its buffers. */
  heapBytes(): number;
  /** Returns the size of the objects in the heap, including garbage. */
  objectBytes(): number;
  freeBuffers(): void;
}

/**
 * Makes V8 count buffers towards the limit of the heap, in all threads. V8 otherwise collects the whole heap for every
 * 64 MB of buffers, which slows gRPC transfers of large blobs by 5 to 10 %. Call this after the start, because cached
 * code is valid only for the flags that it was compiled with.
 */
export function countBuffersWithHeap(): void {
  setFlagsFromString('--external-memory-accounted-in-global-limit');
}

/**
 * Gives the memory that work has left in the calling thread back to the system, whenever the thread becomes idle.
 * Without this, a node has about 45 % more resident memory a minute after work. Steady work has no idle time, so
 * buffers are also freed once a minute. Otherwise the memory of a member keeps growing for an hour or more.
 */
export function returnMemoryWhenIdle(): void {
  let native: NativeMemory | undefined;
  const check = createIdleCheck({
    busyMs() {
      const { user, system } = process.threadCpuUsage();
      return (user + system) / 1_000;
    },
    heapBytes() {
      const { total_physical_size: heap, external_memory: buffers } = getHeapStatistics();
      return heap + buffers;
    },
    objectBytes: () => getHeapStatistics().used_heap_size,
    freeBuffers: () => channel(IDLE_CHANNEL).publish(null),
    shrinkHeap: () => (native ??= loadNativeMemory()).shrinkHeap(),
    trim: () => (native ??= loadNativeMemory()).trim(),
  });
  setInterval(check, CHECK_MS).unref();
}

/**
 * Returns a function to call at every interval. Each call takes at most one step, and starts no collection during work.
 */
export function createIdleCheck(memory: ThreadMemory): () => void {
  let busyMs = memory.busyMs();
  let settledBytes = 0;
  const release = (): void => {
    memory.freeBuffers();
    if (memory.objectBytes() <= OBJECT_BYTES_MAX) memory.shrinkHeap();
  };
  const steps: readonly (() => void)[] = [
    release,
    // The second collection frees what finalizers held, and the pages that the first one left half empty.
    () => {
      // The baseline is taken now, so that memory left by work before the next step counts as growth.
      settledBytes = memory.heapBytes();
      release();
    },
    () => memory.trim(),
  ];
  let next = steps.length;
  let gapLeft: number = GAP_CHECKS.afterStart;
  /** Whether load in the coming interval is expected from the start or a collection, which does not count as work. */
  let expectsLoad = true;
  let lightChecks = 0;
  const duringLightWork = (): void => {
    lightChecks = (lightChecks + 1) % LIGHT_WORK_CHECKS;
    // Buffers are freed in the background, so their pages are returned at the next interval.
    if (lightChecks === LIGHT_WORK_CHECKS - 1) memory.freeBuffers();
    else if (lightChecks === 0) memory.trim();
  };
  return () => {
    const previousMs = busyMs;
    busyMs = memory.busyMs();
    const heapBytes = memory.heapBytes();
    settledBytes = Math.min(settledBytes, heapBytes);
    const growthMin = Math.max(Math.min(GROWTH_BYTES_MIN, settledBytes / 2), settledBytes * GROWTH_SHARE_MIN);
    if (next === steps.length && heapBytes > settledBytes + growthMin) next = 0;
    const share = (busyMs - previousMs) / CHECK_MS;
    const isBusy = share > IDLE_SHARE;
    if (isBusy && !expectsLoad) gapLeft = GAP_CHECKS.afterWork;
    expectsLoad = false;
    if (isBusy || gapLeft > 0) {
      if (!isBusy) gapLeft -= 1;
      if (share < LIGHT_SHARE) duringLightWork();
    } else if (next < steps.length) {
      steps[next++]?.();
      expectsLoad = true;
    }
  };
}

/** The functions that give memory back to the system. Node has no API for either, but its process contains them. */
export interface NativeMemory {
  /**
   * Starts a collection of this thread's heap that also shrinks it. V8 marks in the background, and moves a limited
   * number of bytes in the final pause. `gc()` would stop the thread for the whole collection. Without this, a node has
   * about a quarter more resident memory a minute after work.
   */
  shrinkHeap(): void;
  /** Gives the free pages of `malloc` back to the system. Does nothing without glibc. */
  trim(): void;
}

/** `v8::Isolate::GetCurrent()` and `v8::Isolate::MemoryPressureNotification(v8::MemoryPressureLevel)`. */
const CURRENT_ISOLATE = '_ZN2v87Isolate10GetCurrentEv';
const NOTIFY_PRESSURE = '_ZN2v87Isolate26MemoryPressureNotificationENS_19MemoryPressureLevelE';
const MODERATE_PRESSURE = 1;

/**
 * Loads the native functions. One that this build of Node lacks does nothing, and V8 then shrinks the heap later and by
 * less.
 */
export function loadNativeMemory(): NativeMemory {
  const library = optional(() => new (process.getBuiltinModule('node:ffi').DynamicLibrary)(null));
  const current = optional(() => library?.getFunction(CURRENT_ISOLATE, { return: 'pointer', arguments: [] }));
  const notify = optional(() =>
    library?.getFunction(NOTIFY_PRESSURE, { return: 'void', arguments: ['pointer', 'i32'] }),
  );
  const trim = optional(() => library?.getFunction('malloc_trim', { return: 'i32', arguments: ['u64'] }));
  return {
    shrinkHeap() {
      if (current !== undefined) notify?.(current(), MODERATE_PRESSURE);
    },
    trim: () => void trim?.(0n),
  };
}

function optional<Value>(load: () => Value): Value | undefined {
  try {
    return load();
  } catch {
    // This build of Node lacks the module or the function, and the process works without it.
    return undefined;
  }
}

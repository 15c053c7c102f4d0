/**
 * What the program ends with; `run` passes its job's own code on. `none`: a script looked for something that there may
 * or may not be.
 */
export const EXIT = { done: 0, failed: 1, usage: 2, unreachable: 3, refused: 4, none: 5 } as const;

/** Shells add the number of the signal that ended a process to this. */
export const SIGNAL_EXIT_BASE = 128;

/**
 * The exit codes of the program; `run` returns that of its job instead. `none`: something that may be absent, such as a
 * cache, was not found.
 */
export const EXIT = { done: 0, failed: 1, usage: 2, unreachable: 3, refused: 4, none: 5 } as const;

// The neighbours of a start are the other processes that may change the project, such as a server or a parallel step.
// No file shows who has written it. But if the neighbours were idle, all changes are those of the tests.

/** What the neighbours of a start have done until one moment. */
export interface NeighbourSample {
  /** The I/O counters of all neighbours, or null if there are none or some cannot be read. */
  readonly transfers: string | null;
  /** The numbers of context switches of all their threads. */
  readonly wakeups: string;
  /** The files of the project that neighbours have open for writing, such as logs and databases. */
  readonly openFiles: ReadonlySet<string>;
}

/**
 * Parses the output of `quorate_print_neighbours`.
 * @param project the real path of the project
 */
export function parseNeighbours(output: string, project: string): NeighbourSample {
  const lines = output.split('\n');
  const arrow = ` -> ${project}/`;
  const writable = lines.filter((line) => /^l.w/.test(line) && line.includes(arrow));
  const transfers = lines.filter((line) => /^\/proc\/\d+\/io:/.test(line));
  return {
    transfers: transfers.length === 0 || lines.includes('unknown') ? null : transfers.join('\n'),
    wakeups: lines.filter((line) => /^\/proc\/\d+\/task\//.test(line)).join('\n'),
    openFiles: new Set(writable.map((line) => line.slice(line.indexOf(arrow) + arrow.length, -1))),
  };
}

/**
 * Returns whether the neighbours have changed no file between two moments.
 * @param haveTestsRun whether a server may have had requests. It can then have created, renamed or removed files, which
 * does not count as a transfer. Otherwise it is idle even if its timers have woken it.
 */
export function wereIdle(before: NeighbourSample, after: NeighbourSample, haveTestsRun: boolean): boolean {
  if (before.transfers === null || before.transfers !== after.transfers) return false;
  return !haveTestsRun || before.wakeups === after.wakeups;
}

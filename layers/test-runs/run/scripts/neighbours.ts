// The neighbours of a start are the other processes that may change the project, such as a server or a parallel step.
// No file shows who has written it. But if the neighbours were idle, all changes are those of the tests.

/** What the neighbours of a start have done until one moment. */
export interface Neighbours {
  /** Names each process with the amounts that it has read and written. It is empty if the system does not count them. */
  readonly activity: string;
  /** The files of the project that they have open for writing, such as logs and databases. */
  readonly openFiles: ReadonlySet<string>;
}

/**
 * Parses the output of `quorate_print_neighbours`.
 * @param project the real path of the project
 */
export function parseNeighbours(output: string, project: string): Neighbours {
  const lines = output.split('\n');
  const arrow = ` -> ${project}/`;
  const writable = lines.filter((line) => /^l.w/.test(line) && line.includes(arrow));
  return {
    activity: lines.filter((line) => line.startsWith('/proc/')).join('\n'),
    openFiles: new Set(writable.map((line) => line.slice(line.indexOf(arrow) + arrow.length, -1))),
  };
}

/** Returns whether changed files can be restored without undoing the work of a neighbour, or taking away its file. */
export function areUnaffected(before: Neighbours, after: Neighbours, changed: readonly string[]): boolean {
  const wereIdle = before.activity !== '' && before.activity === after.activity;
  return wereIdle && !changed.some((path) => after.openFiles.has(path));
}

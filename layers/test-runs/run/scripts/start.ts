import { posix } from 'node:path';
import { commandText } from '../frameworks/common/invocation.ts';
import { PROJECT } from '../project/project-files.ts';

/** The placeholders in the command of a start for the paths that differ between workers. */
const WORK_FOLDER = '/quorate-work-folder';
const INTERPRETERS = '/quorate-interpreters';
/** The number of fields before the words of a request: the number of those words, and eight further fields. */
const HEADER_FIELDS = 9;
/** A program that a package has installed, and that its interpreter gets as the first argument. */
const INSTALLED_TOOL = /\/\.?bin\/[^/]+$|\/node_modules\/.+$/;

/** A process on one worker that a script has started, and that may be a framework. It waits for an answer. */
export interface FrameworkStart {
  /** The name of the request on its worker. */
  readonly id: string;
  /** A key that is equal for the corresponding starts of all workers. */
  readonly key: string;
  /** The folder and the command as one string. Several starts of one script can have the same call. */
  readonly call: string;
  /**
   * The working folder, relative to the root of the project (`.` for the root itself). It is null if the folder is
   * outside of the project, or if the worker's paths contain quotes or backslashes.
   */
  readonly folder: string | null;
  /**
   * The command with placeholders for paths, so that it is the same on all workers. `onWorker` restores the paths of
   * this worker.
   */
  readonly command: readonly string[];
  /** The variables of the process. A value with several lines is cut after the first. */
  readonly env: Readonly<Record<string, string>>;
  /**
   * Where the output goes. It is `labelled` if a package manager passes it on, and `redirected` if the script may read
   * it.
   */
  readonly output: 'shown' | 'labelled' | 'redirected';
  /** Whether the standard input is a file or a pipe of the script. */
  readonly hasInput: boolean;
  /** A program such as `docker` that the script has used, and whose effects are not confined to the worker. */
  readonly engine: string | null;
  /**
   * What the script has put around the process: `valgrind`, `time`, or `attributes` such as its user, namespaces or
   * tracer.
   */
  readonly wrapper: string | null;
  /** Whether other processes, such as a server or a parallel step, may change the project during the tests. */
  readonly hasNeighbours: boolean;
  /** Replaces the placeholders in a text that contains words of `command` with the paths of this worker. */
  onWorker(text: string): string;
  /** Returns the value of a variable with a placeholder for the work folder, so that workers can be compared. */
  variable(name: string): string | undefined;
}

/**
 * Reads the requests that ask.sh writes. A start comes a second time if the script has ended its process.
 * @param work the real path of the worker's work folder
 */
export async function* readStarts(
  output: AsyncIterable<Uint8Array>,
  work: string,
): AsyncGenerator<FrameworkStart, void> {
  const decoder = new TextDecoder();
  const counts = new Map<string, number>();
  const known = new Map<string, FrameworkStart>();
  let fields = [''];
  for await (const chunk of output) {
    fields = [...fields.slice(0, -1), ...(fields.at(-1) + decoder.decode(chunk, { stream: true })).split('\0')];
    // The last field is the beginning of the next request.
    while (fields.length > HEADER_FIELDS + Number(fields[0])) {
      const start = startOf(fields.splice(0, HEADER_FIELDS + Number(fields[0])), work);
      yield known.getOrInsertComputed(start.id, () => {
        const count = (counts.get(start.call) ?? 0) + 1;
        counts.set(start.call, count);
        return { ...start, key: `${count} ${start.call}` };
      });
    }
  }
}

function startOf(fields: readonly string[], work: string): Omit<FrameworkStart, 'key'> {
  const [, id = '', cwd = '', output, input, engine, wrapper, company, variables = '', ...words] = fields;
  const [name = '', program = '', ...args] = words;
  const path = posix.relative(posix.join(work, PROJECT), cwd) || '.';
  // `onWorker` inserts the paths into text that is already quoted, so they must have no quotes or backslashes.
  const canRestore = !/['"\\]/.test(work + program);
  const folder = canRestore && path.split('/')[0] !== '..' ? path : null;
  const first = name === program ? name : `${INTERPRETERS}/${name}`;
  const command = [first, ...args.map((word) => word.replaceAll(work, WORK_FOLDER))];
  const assignments = Array.from(variables.matchAll(/^(\w+)=(.*)$/gm), ([, key = '', value = '']) => [key, value]);
  const env: FrameworkStart['env'] = Object.fromEntries(assignments);
  return {
    id,
    call: JSON.stringify([folder, command]),
    folder,
    command,
    env,
    output: output === 'shown' || output === 'labelled' ? output : 'redirected',
    hasInput: input === 'given',
    engine: engine || null,
    wrapper: wrapper || null,
    hasNeighbours: company === 'neighbours' || Boolean(engine),
    onWorker: (text) => text.split(`${INTERPRETERS}/${name}`).join(program).split(WORK_FOLDER).join(work),
    variable: (key) => env[key]?.replaceAll(work, WORK_FOLDER),
  };
}

/**
 * Returns the command much as a script has it: `jest src` for `/usr/bin/node /app/node_modules/jest/bin/jest.js src`.
 * @param mask hides secrets. It gets each word before that is quoted, because an escape would hide a secret from it.
 */
export function describeStart({ command, folder }: FrameworkStart, mask: (text: string) => string): string {
  const [program = '', main = '', ...args] = command;
  const tool = /playwright(\/test)?\/cli\.js$/.test(main) ? 'playwright' : posix.parse(main).name;
  const isTool = program.startsWith(INTERPRETERS) && INSTALLED_TOOL.test(main);
  const words = isTool ? [tool, ...args] : [posix.basename(program), ...command.slice(1)];
  const own = posix.join(WORK_FOLDER, PROJECT, folder ?? '.', '/');
  return commandText(words.map((word) => mask(word).replaceAll(own, '').replaceAll(WORK_FOLDER, '…')));
}

/**
 * Returns a variable that shows that a worker has reached two starts of the same command in the other order.
 * @param taken what the worker has taken for the earlier start
 */
export function findSwappedVariable(
  earlier: FrameworkStart,
  later: FrameworkStart,
  taken: FrameworkStart,
): string | undefined {
  if (earlier.call !== later.call) return undefined;
  const isEqual = (a: FrameworkStart, b: FrameworkStart, name: string): boolean =>
    a.variable(name) === b.variable(name);
  const differing = Object.keys({ ...earlier.env, ...later.env }).filter((name) => !isEqual(earlier, later, name));
  // A value that depends on the worker, such as a port, can equal that of the later start by chance.
  if (differing.some((name) => isEqual(taken, earlier, name))) return undefined;
  return differing.find((name) => isEqual(taken, later, name));
}

/** Returns whether other parts of the script may change files while this start is intercepted. */
export function mayRunBesideOthers({ output, env }: FrameworkStart): boolean {
  return output === 'labelled' || /(^| )(-j|--jobserver)/.test(env['MAKEFLAGS'] ?? '');
}

import { posix } from 'node:path';
import { commandText } from '../frameworks/common/invocation.ts';
import { PROJECT } from '../project/project-files.ts';

/** These stand for paths that differ between workers, in the command of a start. */
const WORK_FOLDER = '/quorate-work-folder';
const INTERPRETERS = '/quorate-interpreters';
/** A request begins with the number of its words and five fields. */
const HEADER_FIELDS = 6;
/** A program that a package has installed, and that its interpreter gets as the first argument. */
const INSTALLED_TOOL = /\/\.?bin\/[^/]+$|\/node_modules\/.+$/;

/** A process on one worker that a script has started, and that may be a framework. It waits for an answer. */
export interface Start {
  /** Names the request on its worker. */
  readonly id: string;
  /** Equal for the corresponding starts of all workers. */
  readonly key: string;
  /** The folder and the command. Several starts of one script can have the same. */
  readonly call: string;
  /** Relative to the root of the project, which is `.`. Null: it is outside. */
  readonly folder: string | null;
  /** The same on all workers. `onWorker` restores the paths of this one. */
  readonly command: readonly string[];
  /** Values with several lines are cut. */
  readonly env: Readonly<Record<string, string>>;
  /** `labelled`: a package manager passes the output on. `redirected`: the script may read it. */
  readonly output: 'shown' | 'labelled' | 'redirected';
  /** A program such as `docker` that the script has used, and whose effects are not confined to the worker. */
  readonly engine: string | null;
  /** Translates a text that contains words of `command`. */
  onWorker(text: string): string;
}

/**
 * Reads the requests that ask.sh writes.
 * @param work the real path of the worker's work folder
 */
export async function* readStarts(output: AsyncIterable<Uint8Array>, work: string): AsyncGenerator<Start, void> {
  const decoder = new TextDecoder();
  const counts = new Map<string, number>();
  let fields = [''];
  for await (const chunk of output) {
    fields = [...fields.slice(0, -1), ...(fields.at(-1) + decoder.decode(chunk, { stream: true })).split('\0')];
    // The last field is the beginning of the next request.
    while (fields.length > HEADER_FIELDS + Number(fields[0])) {
      const start = startOf(fields.splice(0, HEADER_FIELDS + Number(fields[0])), work);
      const count = (counts.get(start.call) ?? 0) + 1;
      counts.set(start.call, count);
      yield { ...start, key: `${count} ${start.call}` };
    }
  }
}

function startOf(fields: readonly string[], work: string): Omit<Start, 'key'> {
  const [, id = '', cwd = '', output, engine = '', variables = '', name = '', program = '', ...args] = fields;
  const path = posix.relative(posix.join(work, PROJECT), cwd) || '.';
  // Paths are restored in scripts, where they are quoted already.
  const canRestore = !/['"\\]/.test(work + program);
  const folder = canRestore && path.split('/')[0] !== '..' ? path : null;
  const first = name === program ? name : `${INTERPRETERS}/${name}`;
  const command = [first, ...args.map((word) => word.replaceAll(work, WORK_FOLDER))];
  const assignments = Array.from(variables.matchAll(/^(\w+)=(.*)$/gm), ([, key = '', value = '']) => [key, value]);
  return {
    id,
    call: JSON.stringify([folder, command]),
    folder,
    command,
    env: Object.fromEntries(assignments),
    output: output === 'shown' || output === 'labelled' ? output : 'redirected',
    engine: engine || null,
    onWorker: (text) => text.split(`${INTERPRETERS}/${name}`).join(program).split(WORK_FOLDER).join(work),
  };
}

/**
 * The command much as a script has it: `jest src` for `/usr/bin/node /app/node_modules/jest/bin/jest.js src`.
 * @param mask gets each word before it is quoted, because an escape would hide a secret from it
 */
export function textOf({ command, folder }: Start, mask: (text: string) => string): string {
  const [program = '', main = '', ...args] = command;
  const tool = /playwright(\/test)?\/cli\.js$/.test(main) ? 'playwright' : posix.parse(main).name;
  const isTool = program.startsWith(INTERPRETERS) && INSTALLED_TOOL.test(main);
  const words = isTool ? [tool, ...args] : [posix.basename(program), ...command.slice(1)];
  const own = posix.join(WORK_FOLDER, PROJECT, folder ?? '.', '/');
  return commandText(words.map((word) => mask(word).replaceAll(own, '').replaceAll(WORK_FOLDER, '…')));
}

/** Whether other parts of the script may change files while this start is held. */
export function mayRunBesideOthers({ output, env }: Start): boolean {
  return output === 'labelled' || /(^| )(-j|--jobserver)/.test(env['MAKEFLAGS'] ?? '');
}

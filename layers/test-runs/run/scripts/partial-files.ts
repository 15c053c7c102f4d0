import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { quote } from '../../../../src/base/text.ts';
import { PROJECT } from '../project/project-files.ts';
import { commandsForPaths, isInScope } from '../workers/listing.ts';

/** The old time of access that watched files get. Any later read gives a file a time after `beforeSeconds`. */
const LONG_AGO = { date: '197101010000', beforeSeconds: 100_000_000 };

/**
 * What tests have left of a file, on all workers together. It is `filled` if some worker's part has contents, and
 * `deleted` if the tests have only removed it.
 */
export type FileState = 'deleted' | 'empty' | 'filled';

const PLACEHOLDERS = shellCode(readFileSync(new URL('./placeholders.sh', import.meta.url), 'utf8'));

/** Sets the arguments with which `stat` prints the time of access and the path of a file. */
const STAT_ARGUMENTS = `if [ -e bsd-stat ]; then set -- -f '%a %N'; else set -- -c '%X %n'; fi`;

/**
 * Detects whether a script reads a partial file: a file of which its worker has only a part, because other batches have
 * written it too. Each partial file gets an old access time (atime), which a read updates. It also gets a hard link, so
 * that the access time can be checked even if the script removes the file.
 *
 * A check such as `test -s` reads nothing, so placeholders make it find what it would after undivided tests.
 */
export class PartialFiles {
  readonly #run: (script: string) => Promise<Buffer>;
  readonly #links: string;
  readonly #all = new Map<string, FileState>();
  /** The placeholders for files whose contents are on other workers. They are empty, or have one empty line. */
  readonly #placeholders = new Set<string>();
  #firstRead: string | null = null;

  /**
   * @param run runs a script in the work folder
   * @param links the folder for the second links, relative to the work folder
   */
  constructor(run: (script: string) => Promise<Buffer>, links: string) {
    this.#run = run;
    this.#links = links;
  }

  get exist(): boolean {
    return this.#all.size > 0;
  }

  /** Watches these files, and the earlier ones in the same scope. All paths are relative to the project. */
  async watch(files: ReadonlyMap<string, FileState>, scope: string): Promise<void> {
    for (const [path, state] of files) this.#all.set(path, state);
    const deleted = [...files.keys()].filter((path) => files.get(path) === 'deleted');
    const watched = [...this.#all.keys()].filter((path) => isInScope(path, scope) && this.#all.get(path) !== 'deleted');
    if (watched.length + deleted.length === 0) return;
    // Earlier reads are collected before the access times are reset, because parallel parts of the script may have gone
    // on while the tests ran.
    await this.pause(scope);
    const commands = [...Map.groupBy(watched, (path) => posix.dirname(path))].flatMap(([folder, some]) => {
      const links = quote(`${this.#links}/${folder}/`);
      const filled = some.filter((path) => this.#all.get(path) === 'filled');
      return [
        `mkdir -p ${quote(`${PROJECT}/${folder}`)} ${links}`,
        ...commandsForPaths('_fill', PROJECT, filled),
        ...commandsForPaths('_create', PROJECT, some),
        // git reads a file only if its times have changed, so we touch the file to make git's reads visible too.
        ...commandsForPaths('touch -c', PROJECT, some),
        ...commandsForPaths(`touch -c -a -t ${LONG_AGO.date}`, PROJECT, some),
        ...commandsForPaths('ln -f', PROJECT, some, links),
      ];
    });
    const created = await this.#run(
      [PLACEHOLDERS, ...commandsForPaths('rm -f', PROJECT, deleted), ...commands].join('\n'),
    );
    for (const path of created.toString().split('\0').slice(0, -1))
      this.#placeholders.add(path.slice(PROJECT.length + 1));
  }

  /** Stops watching the files in a scope, because further tests run there. */
  async pause(scope: string): Promise<void> {
    if (!this.exist) return;
    const links = quote(posix.join(this.#links, scope));
    const placeholders = [...this.#placeholders].filter((path) => isInScope(path, scope));
    for (const path of placeholders) this.#placeholders.delete(path);
    const script = [
      STAT_ARGUMENTS,
      `find ${links} -type f -exec stat "$@" {} +`,
      `rm -rf ${links}`,
      PLACEHOLDERS,
      ...commandsForPaths('_remove', PROJECT, placeholders),
    ];
    const listed = (await this.#run(script.join('\n'))).toString();
    for (const [, seconds, link = ''] of listed.matchAll(/^(\d+) (.+)$/gm))
      if (Number(seconds) > LONG_AGO.beforeSeconds) this.#firstRead ??= posix.relative(this.#links, link);
  }

  /** Stops watching, and returns a file that the script has read, or null. */
  async findRead(): Promise<string | null> {
    await this.pause('.');
    return this.#firstRead;
  }

  /** Returns a file that the script may have read unnoticed, because its file system records no reads (`noatime`). */
  async findUnwatched(): Promise<string | null> {
    const path = this.#all.keys().find((candidate) => this.#all.get(candidate) !== 'deleted');
    if (path === undefined) return null;
    const probe = quote(`${this.#links}.probe`);
    const script = [
      STAT_ARGUMENTS,
      `echo >${probe}`,
      `touch -a -t ${LONG_AGO.date} ${probe}`,
      `cat ${probe} >/dev/null`,
      `stat "$@" ${probe}`,
      `rm -f ${probe}`,
    ];
    const accessedAt = Number.parseInt((await this.#run(script.join('\n'))).toString(), 10);
    return accessedAt > LONG_AGO.beforeSeconds ? null : path;
  }
}

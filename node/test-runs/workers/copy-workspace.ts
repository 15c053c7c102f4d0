import { readFile, rm } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { unpackTar } from 'modern-tar/fs';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Step } from '../frameworks/common/framework.ts';
import { PROJECT, type ProjectFiles } from '../project/project-files.ts';
import { ORIGIN, relocationOf } from '../project/relocate.ts';
import { BASE, SAVED, stepFolder } from './job-layout.ts';
import {
  copying,
  DETECT_STAT,
  differing,
  firstMismatch,
  forPaths,
  inGroups,
  isOpaque,
  LIST,
  type Listing,
  listingOf,
} from './listing.ts';
import { type Shell, type Sink, supervise } from './run-step.ts';
import { type FinishedStep, type StepFiles, type StepLimits, WorkerLost, type Workspace } from './workspace.ts';

/** The name of the listing among the files of a step. */
const LISTING = '.quorate-listing';
/** Descriptor 3 carries an archive, and standard output everything else. */
const CHANNELS = 'exec 3>&2 2>&1';
const TAR = 'COPYFILE_DISABLE=1 TAR_OPTIONS= tar -cf -';
const UNCHANGED = 'unchanged';
/** The files outside of the shared folders that may name the work folder. Correcting them searches all dependencies. */
const RELOCATED = /(?:^|\/)\.?bin\/|(?:pyvenv\.cfg|\.pth|\.egg-link|direct_url\.json)$|__editable__/;

/** A work folder with the layout of job-layout.ts, on this machine or in a job. */
export interface WorkerHost extends Pick<Workspace, 'machine' | 'pool' | 'mask'>, AsyncDisposable {
  /** Its real path. */
  readonly work: string;
  scriptOf(step: Step, number: number): string;
  /** Runs a script in the work folder. @throws WorkerLost, as does the output */
  start(script: string, sink: Sink): Promise<Shell>;
}

type Ended = Awaited<ReturnType<typeof supervise>>;
type Unpacking = NonNullable<Parameters<typeof unpackTar>[1]>;

/** Runs steps in a worker's own copy of the project, and follows what they change there. */
export class CopyWorkspace implements Workspace {
  readonly machine: string;
  readonly pool: string;
  readonly #host: WorkerHost;
  readonly #files: ProjectFiles;
  /** What `reset` restores. */
  #start: Listing = new Map();
  /** The files of `#start` that are in SAVED instead of BASE. Null: `keep` was not called. */
  #saved: ReadonlySet<string> | null = null;
  #current: Listing = new Map();
  #steps = 0;
  /** Null: no step is running. */
  #claims: Promise<number>[] | null = null;

  private constructor(host: WorkerHost, files: ProjectFiles) {
    this.machine = host.machine;
    this.pool = host.pool;
    this.#host = host;
    this.#files = files;
  }

  /** @param fill a script that completes the layout @throws WorkerLost */
  static async open(host: WorkerHost, files: ProjectFiles, fill: string, signal: AbortSignal): Promise<CopyWorkspace> {
    const workspace = new CopyWorkspace(host, files);
    const script = [fill, DETECT_STAT, `[ ! -f ${ORIGIN} ] || cp ${ORIGIN} ${BASE}.${ORIGIN}`, relocationOf(files)];
    try {
      workspace.#start = await workspace.#change('copying the project', script, signal);
      return workspace;
    } catch (error) {
      await host[Symbol.asyncDispose]();
      throw error;
    }
  }

  mask(text: string): string {
    return this.#host.mask(text);
  }

  async run(step: Step, folder: string, limits: StepLimits): Promise<FinishedStep> {
    const [before, number] = [this.#current, (this.#steps += 1)];
    const own = stepFolder(number);
    const finish = (compare: string): string => `mkdir -p ${own}/out
${LIST} >${own}/${LISTING}
${compare}
${TAR} -C ${own} out ${LISTING} >&3 2>/dev/null`;
    const script = `${CHANNELS}
rm -rf ${stepFolder(number - 1)}
(
${this.#host.scriptOf(step, number)}
) 3>&-
_code=$?
exec >/dev/null 2>&1
${finish(`if cmp -s ${own}/${LISTING} listing; then echo ${UNCHANGED} >${own}/${LISTING}; else cp ${own}/${LISTING} listing; fi`)}
exit "$_code"`;
    const claims: Promise<number>[] = [];
    this.#claims = claims;
    const ended = await this.#unpack(script, folder, resultFiles(), limits).finally(() => (this.#claims = null));
    await Promise.all(claims);
    // A step that was stopped or killed has not sent its files.
    if (!(await this.#readListing(folder))) {
      await this.#unpack(`${CHANNELS}\n${finish('rm -f listing')}`, folder, resultFiles());
      if (!(await this.#readListing(folder))) throw new WorkerLost('tar could not return the results');
    }
    const root = posix.join(this.#host.work, PROJECT, this.#files.cwd);
    return { ...ended, folder, root, files: this.#filesSince(before, own) };
  }

  async reset(signal: AbortSignal): Promise<void> {
    const [start, current] = [this.#start, this.#current];
    const isFolder = (listing: Listing, path: string): boolean => listing.get(path)?.kind === 'directory';
    const surplus = differing(current, start).filter((path) => !(isFolder(start, path) && isFolder(current, path)));
    const lacking = differing(start, current).filter((path) => start.get(path)?.kind !== 'other');
    if (surplus.length + lacking.length === 0) return;
    const gone = lacking.find((path) => isOpaque(path, start) && !isFolder(current, path));
    if (gone !== undefined) throw new WorkerLost(`a test has removed ${gone} from its copy of the project`);
    const folders = lacking.filter((path) => isFolder(start, path));
    const closed = [...current].filter(([, { kind, mode }]) => kind === 'directory' && (mode & 0o700) !== 0o700);
    const byOrigin = Map.groupBy(
      lacking.filter((path) => !isFolder(start, path)),
      (path) => (this.#saved?.has(path) ? SAVED : BASE),
    );
    const byMode = Map.groupBy(
      [...lacking, ...closed.map(([path]) => path)].filter(
        (path) => (start.get(path)?.kind ?? 'symlink') !== 'symlink',
      ),
      (path) => start.get(path)?.mode.toString(8),
    );
    const after = await this.#change(
      'restoring the project',
      [
        ...forPaths(
          'chmod u+rwx',
          PROJECT,
          closed.map(([path]) => path),
        ),
        ...forPaths('rm -rf', PROJECT, surplus),
        ...forPaths('mkdir -p', PROJECT, folders),
        ...[...byOrigin].flatMap(([origin, paths]) => copying(paths, origin, PROJECT)),
        ...[...byMode].flatMap(([mode, paths]) => forPaths(`chmod ${mode}`, PROJECT, paths)),
        ...(lacking.some((path) => start.get(path)?.kind === 'symlink' || RELOCATED.test(path))
          ? [`[ ! -f ${BASE}.${ORIGIN} ] || cp -f ${BASE}.${ORIGIN} ${ORIGIN}`, relocationOf(this.#files)]
          : []),
      ],
      signal,
    );
    const mismatch = firstMismatch(start, after);
    if (mismatch !== undefined) throw new WorkerLost(`${this.mask(mismatch)} could not be restored for a retry`);
    this.#start = after;
  }

  claim(from: number, to: number): Promise<number> {
    if (this.#claims === null) return Promise.resolve(0);
    const made = this.#claim(`${stepFolder(this.#steps)}/in`, from, to);
    this.#claims.push(made);
    return made;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#host[Symbol.asyncDispose]();
  }

  async #claim(folder: string, from: number, to: number): Promise<number> {
    const script = `_n=${to}; while [ $_n -ge ${from} ] && mkdir ${folder}/claim-$_n; do printf .; _n=$((_n - 1)); done`;
    let made = 0;
    try {
      for await (const chunk of (await this.#host.start(script, async () => undefined)).output) made += chunk.length;
    } catch {
      // The step reports the loss of the worker.
    }
    return made;
  }

  #filesSince(before: Listing, step: string): StepFiles {
    const after = this.#current;
    const isContent = (listing: Listing) => (path: string) => listing.get(path)?.kind !== 'directory';
    return {
      project: posix.join(this.#host.work, PROJECT),
      out: posix.join(this.#host.work, step, 'out'),
      listing: after,
      written: after === before ? [] : differing(after, before).filter(isContent(after)),
      deleted: after === before ? [] : [...before.keys()].filter((path) => !after.has(path)).filter(isContent(before)),
      fetch: (paths, folder) => this.#fetch(PROJECT, paths, folder),
      fetchOriginals: (paths, folder) => this.#fetch(BASE, paths, folder),
      keep: (signal) => this.#keep(signal),
    };
  }

  async #keep(signal: AbortSignal): Promise<void> {
    if (this.#saved !== null) return;
    const current = this.#current;
    const paths = differing(current, this.#start).filter((path) =>
      /^(?:file|symlink)$/.test(current.get(path)?.kind ?? ''),
    );
    this.#saved = new Set(paths);
    this.#start =
      paths.length === 0 ? current : await this.#change('saving files', copying(paths, PROJECT, SAVED), signal);
  }

  async #fetch(from: string, paths: readonly string[], folder: string): Promise<void> {
    // Equal files may be links to each other.
    const filter: Unpacking['filter'] = ({ type }) => type === 'file' || type === 'link';
    for (const some of inGroups(paths)) {
      const script = `${CHANNELS}\ncd ${from} && ${forPaths(TAR, '.', some, '>&3').join('')}`;
      await this.#unpack(script, folder, { filter, fmode: 0o600 });
    }
  }

  /** Runs commands that change the project. @returns the listing after them */
  async #change(what: string, commands: readonly string[], signal: AbortSignal): Promise<Listing> {
    const chunks: Uint8Array[] = [];
    const script = [CHANNELS, '{ :', ...commands, '} </dev/null', `${LIST} >listing`, 'cat listing >&3'].join('\n');
    const { output } = await supervise(await this.#host.start(script, async (chunk) => void chunks.push(chunk)), {
      signal,
    });
    signal.throwIfAborted();
    const listing = listingOf(Buffer.concat(chunks).toString());
    if (listing !== null) return (this.#current = listing);
    const reason = this.mask(output).trim().split('\n').at(-1) || 'a worker needs the programs find and stat';
    throw new WorkerLost(`${what} failed: ${reason}`, 'giveUp');
  }

  /** @returns whether the step has sent a complete listing, which comes after all its files */
  async #readListing(folder: string): Promise<boolean> {
    const text = await readFile(join(folder, LISTING), 'utf8').catch(() => '');
    await rm(join(folder, LISTING), { force: true });
    const listing = text === `${UNCHANGED}\n` ? this.#current : listingOf(text);
    this.#current = listing ?? this.#current;
    return listing !== null;
  }

  /** Runs a script that sends an archive. Of a damaged archive, files are missing. */
  async #unpack(script: string, folder: string, options: Unpacking, limits?: StepLimits): Promise<Ended> {
    const archive = new PassThrough();
    const unpacked = pipeline(archive, unpackTar(folder, options)).then(
      () => null,
      (error: unknown) => error,
    );
    const sink: Sink = async (chunk) => {
      await Promise.race([new Promise((resolve) => archive.write(chunk, resolve)), unpacked]);
    };
    let ended: Ended;
    try {
      const shell = await this.#host.start(`${script}\n`, sink);
      ended = await supervise(shell, limits ?? { signal: new AbortController().signal });
    } finally {
      archive.end();
      await unpacked;
    }
    const error = await unpacked;
    if (error instanceof Error && 'syscall' in error) throw error;
    return ended;
  }
}

/** Unpacks the folder `out` of a step, and its listing. */
function resultFiles(): Unpacking {
  let remaining: number = LIMITS.testResultBytes;
  return {
    fmode: 0o600,
    filter({ name, type, size }) {
      if (type !== 'file' || (size > remaining && name !== LISTING)) return false;
      remaining -= size;
      return true;
    },
    map: (header) => ({ ...header, name: header.name.replace(/^out\//, '') }),
  };
}

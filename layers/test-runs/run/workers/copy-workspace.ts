import { readFileSync } from 'node:fs';
import { appendFile, mkdir, readFile, rm } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { unpackTar } from 'modern-tar/fs';
import { abortable } from '../../../../src/async/wait.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { quote } from '../../../../src/base/text.ts';
import type { TestStep } from '../frameworks/common/framework.ts';
import { PROJECT, type ProjectFiles } from '../project/project-files.ts';
import { correctionScript, ORIGIN_FILE, relocationScript, settingTimesIn } from '../project/relocate.ts';
import { ControlShell } from './control-shell.ts';
import { BASE_FOLDER, SAVED_FOLDER, stepFolder } from './job-layout.ts';
import {
  copyCommands,
  datingCommand,
  DEFINE_LISTING,
  DETECT_STAT,
  differingPaths,
  firstMismatch,
  belongsToGit,
  commandsForPaths,
  inGroups,
  isInScope,
  isOpaque,
  listFolderCommand,
  type ProjectListing,
  parseListing,
  touchedFolders,
} from './listing.ts';
import { type ShellInput, type Shell, type Sink, supervise } from './run-step.ts';
import { type FinishedStep, type StepControl, type StepFiles, WorkerLost, type Workspace } from './workspace.ts';

const FUNCTIONS = shellCode(readFileSync(new URL('./copy-workspace.sh', import.meta.url), 'utf8'));
/** The name of the listing among the files of a step. */
const LISTING = '.quorate-listing';
/** Descriptor 3 carries an archive, and standard output everything else. */
const CHANNELS = 'exec 3>&2 2>&1';
const TAR = 'COPYFILE_DISABLE=1 TAR_OPTIONS= tar -cf -';
const LIST = listFolderCommand(PROJECT);
/** The byte that is sent before the archive when the step waits for its selection. No archive can begin with it. */
const WAITING = '?';
/** How much `mirror` copies. Further and larger files of a step arrive only at its end. */
const MIRRORED = { files: 1000, fileBytes: 256 * 1024 * 1024 };
/** Grows whenever files get their earlier content and time back, which builds outside of the project cannot notice. */
const RESTORED_FILE = 'restored';
const UNCHANGED = 'unchanged';
/**
 * Matches the files outside of the shared folders that may name the work folder. `reset` corrects paths only when
 * needed, because that searches all dependencies.
 */
const RELOCATED = /(?:^|\/)\.?bin\/|(?:pyvenv\.cfg|\.pth|\.egg-link|direct_url\.json)$|__editable__/;

/** A work folder with the layout of job-layout.ts, on this machine or in a job. */
export interface WorkerHost extends Pick<
  Workspace,
  'machine' | 'pool' | 'serial' | 'deviceType' | 'hasOwnNetwork' | 'mask'
> {
  /** The real path of the work folder. */
  readonly work: string;
  scriptOf(step: TestStep, number: number): string;
  /**
   * Runs a script in the work folder.
   * @throws WorkerLost, as does reading the output
   */
  start(script: ShellInput, sink: Sink): Promise<Shell>;
  /** The shell for short scripts, if the host has already started one. */
  readonly control?: ControlShell;
}

type Ended = Awaited<ReturnType<typeof supervise>>;
type Unpacking = NonNullable<Parameters<typeof unpackTar>[1]>;

/** What a workspace and its branches (see `CopyWorkspace.branch`) have in common. */
interface Copy {
  readonly host: WorkerHost;
  readonly files: ProjectFiles;
  readonly control: ControlShell;
  /** The number of steps and branches so far. */
  count: number;
}

/** The folders in which a branch works, relative to the project, which itself is `.`. */
export interface BranchFolders {
  /** Where the paths in the results of steps begin. */
  readonly folder: string;
  /** The folder whose changes are followed. Changes outside of it are neither reported nor undone. */
  readonly scope: string;
}

/** Runs steps in a worker's own copy of the project, and follows what they change there. */
export class CopyWorkspace implements Workspace {
  readonly machine: string;
  readonly pool: string;
  readonly serial: string | undefined;
  readonly deviceType: string | undefined;
  readonly hasOwnNetwork: boolean | undefined;
  readonly mask: Workspace['mask'];
  /** The real path of the work folder. */
  readonly work: string;
  readonly #copy: Copy;
  readonly #host: WorkerHost;
  readonly #control: ControlShell;
  readonly #root: string;
  readonly #scope: string;
  /** The folder for the last listing and the saved files. It is the work folder, unless this workspace is a branch. */
  readonly #own: string;
  /** What `reset` restores. */
  #start: ProjectListing = new Map();
  /** The files of `#start` that are not in BASE, and the folders in which they are saved. */
  #saved: ReadonlyMap<string, string> = new Map();
  #hasKept = false;
  #current: ProjectListing = new Map();
  /** The folder of the latest step. */
  #step: string | null = null;
  /** The number of bytes that `mirror` has copied of each file of the running step, or null if no step is running. */
  #mirrored: Map<string, number> | null = null;

  private constructor(copy: Copy, own: string, { folder, scope }: BranchFolders) {
    const { host } = copy;
    this.machine = host.machine;
    this.pool = host.pool;
    this.serial = host.serial;
    this.deviceType = host.deviceType;
    this.hasOwnNetwork = host.hasOwnNetwork;
    this.mask = host.mask;
    this.work = host.work;
    this.#copy = copy;
    this.#host = host;
    this.#control = copy.control;
    this.#root = posix.join(host.work, PROJECT, folder);
    this.#scope = scope;
    this.#own = own;
  }

  /**
   * Completes the work folder of a host, and lists its files.
   * @param fill a script that completes the layout
   * @throws WorkerLost
   */
  static async open(host: WorkerHost, files: ProjectFiles, fill: string, signal: AbortSignal): Promise<CopyWorkspace> {
    const control = host.control ?? new ControlShell((input, sink) => host.start(input, sink));
    const workspace = new CopyWorkspace({ host, files, control, count: 0 }, '.', { folder: files.cwd, scope: '.' });
    const script = [
      fill,
      DETECT_STAT,
      `[ ! -f ${ORIGIN_FILE} ] || cp ${ORIGIN_FILE} ${BASE_FOLDER}.${ORIGIN_FILE}`,
      relocationScript(files),
    ];
    try {
      workspace.#start = await workspace.#change('copying the project', script, signal);
      return workspace;
    } catch (error) {
      workspace.#control.close();
      throw error;
    }
  }

  /**
   * Returns a branch: a second workspace on the same files, for steps that run while a step of this workspace waits.
   * The branch's `reset` restores the files as they are now.
   * @throws WorkerLost
   */
  async branch(place: BranchFolders, signal: AbortSignal): Promise<CopyWorkspace> {
    const own = `branches/${(this.#copy.count += 1)}`;
    const branch = new CopyWorkspace(this.#copy, own, place);
    branch.#start = this.#start;
    branch.#saved = this.#saved;
    await branch.#change('listing the files', [`mkdir -p ${own}`], signal);
    await branch.#keep(signal);
    return branch;
  }

  /**
   * Runs a short script in the work folder, also beside a step, and returns its output.
   * @throws WorkerLost
   */
  runScript(script: string): Promise<Buffer> {
    return this.#control.run(script);
  }

  /** Starts a long-running script in the work folder, in a shell of its own. */
  startScript(script: ShellInput): Promise<Shell> {
    return this.#host.start(script, async () => undefined);
  }

  async run(step: TestStep, folder: string, control: StepControl): Promise<FinishedStep> {
    const before = this.#current;
    const previous = this.#step;
    const number = (this.#copy.count += 1);
    const own = stepFolder(number);
    const last = `${this.#own}/listing`;
    this.#step = own;
    const finish = (compare: string): string =>
      [
        DEFINE_LISTING,
        `[ -d ${own}/out ] || mkdir -p ${own}/out`,
        `${LIST} >${own}/${LISTING}`,
        compare,
        `${TAR} -C ${own} out ${LISTING} >&3 2>/dev/null`,
      ].join('\n');
    const script = [
      CHANNELS,
      FUNCTIONS,
      // A command that runs whole may signal its process group, to which this shell belongs.
      step.showsOutput ? 'trap : TERM' : '',
      previous === null ? '' : `rm -rf ${previous}`,
      control.onWaiting ? `quorate_feed_selection ${own}/in ${quote(WAITING)}` : '',
      `(\n${this.#host.scriptOf(step, number)}\n) 3>&- 4<&- </dev/null`,
      '_code=$?',
      'exec >/dev/null 2>&1',
      `[ ! -p ${own}/in/selection ] || kill $!`,
      finish(`quorate_shorten_listing ${own}/${LISTING} ${last} ${UNCHANGED}`),
      'exit "$_code"',
    ].join('\n');
    this.#mirrored = new Map();
    const ended = await this.#unpack(script, folder, resultFiles(), control).finally(() => (this.#mirrored = null));
    // A step that was stopped or killed has not sent its files, so a second script fetches them.
    if (!(await this.#readListing(folder))) {
      await this.#unpack(`${CHANNELS}\n${finish(`rm -f ${last}`)}`, folder, resultFiles());
      if (!(await this.#readListing(folder))) throw new WorkerLost('tar could not return the results');
    }
    return { ...ended, folder, root: this.#root, files: this.#filesSince(before, own) };
  }

  async mirror(folder: string): ReturnType<Workspace['mirror']> {
    const out = `${this.#step}/out`;
    const mirrored = this.#mirrored;
    if (mirrored === null) return null;
    const listed = await this.#control.run(`${DEFINE_LISTING}\n${listFolderCommand(out)}`);
    const grown = [...(parseListing(listed.toString()) ?? [])]
      .filter(([path, { kind }]) => kind === 'file' && !/^(?:coverage|final)/.test(path))
      .slice(0, MIRRORED.files)
      .filter(([path, { size }]) => size > (mirrored.get(path) ?? -1) && size <= MIRRORED.fileBytes);
    for (const [path] of grown) {
      const offset = mirrored.get(path) ?? 0;
      const added = await this.#control.run(`tail -c +${offset + 1} ${quote(`${out}/${path}`)}`);
      await mkdir(dirname(join(folder, path)), { recursive: true });
      await appendFile(join(folder, path), added);
      mirrored.set(path, offset + added.length);
      if (this.#mirrored !== mirrored) return null;
    }
    return { exitCode: null, output: '', folder, root: this.#root, hasGrown: grown.length > 0 };
  }

  async reset(signal: AbortSignal): Promise<void> {
    const start = this.#inScope(this.#start);
    const current = this.#inScope(this.#current);
    const isFolder = (listing: ProjectListing, path: string): boolean => listing.get(path)?.kind === 'directory';
    const surplus = differingPaths(current, start).filter(
      (path) => !(isFolder(start, path) && isFolder(current, path)),
    );
    const lacking = differingPaths(start, current).filter((path) => start.get(path)?.kind !== 'other');
    const touched = new Set([...touchedFolders(start, current), ...lacking.map((path) => posix.dirname(path))]);
    if (surplus.length + lacking.length + touched.size === 0) return;
    const gone = lacking.find((path) => isOpaque(path, start) && !isFolder(current, path));
    if (gone !== undefined) throw new WorkerLost(`a test has removed ${gone} from its copy of the project`);
    const folders = lacking.filter((path) => isFolder(start, path));
    const closed = [...current]
      .filter(([, { kind, mode }]) => kind === 'directory' && (mode & 0o700) !== 0o700)
      .map(([path]) => path);
    const byOrigin = Map.groupBy(
      lacking.filter((path) => !isFolder(start, path)),
      (path) => this.#saved.get(path) ?? BASE_FOLDER,
    );
    const byMode = Map.groupBy(
      [...lacking, ...closed].filter((path) => (start.get(path)?.kind ?? 'symlink') !== 'symlink'),
      (path) => start.get(path)?.mode.toString(8),
    );
    const commands = [
      ...commandsForPaths('chmod u+rwx', PROJECT, closed),
      ...commandsForPaths('rm -rf', PROJECT, surplus),
      ...commandsForPaths('mkdir -p', PROJECT, folders),
      ...[...byOrigin].flatMap(([origin, paths]) => this.#copyingBack(paths, origin)),
      ...[...byMode].flatMap(([mode, paths]) => commandsForPaths(`chmod ${mode}`, PROJECT, paths)),
      ...(lacking.some((path) => start.get(path)?.kind === 'symlink' || RELOCATED.test(path))
        ? [
            `[ ! -f ${BASE_FOLDER}.${ORIGIN_FILE} ] || cp -f ${BASE_FOLDER}.${ORIGIN_FILE} ${ORIGIN_FILE}`,
            correctionScript(this.#copy.files),
          ]
        : []),
      ...(byOrigin.size > 0 ? [`printf . >>${RESTORED_FILE}`] : []),
      // Make would take a folder with a new time for a target that is up to date.
      ...[...start].flatMap(([path, entry]) => (touched.has(path) ? datingCommand(`${PROJECT}/${path}`, entry) : [])),
    ];
    const after = await this.#change('restoring the project', commands, signal);
    // A branch does not verify the result, because a server that the waiting step has started may go on writing.
    const mismatch = this.#isBranch() ? undefined : firstMismatch(start, after);
    if (mismatch !== undefined) throw new WorkerLost(`${this.mask(mismatch)} could not be restored for a retry`);
    this.#start = after;
  }

  /** Returns the files and folders that the steps so far have created, changed or removed, also outside of the scope. */
  changedPaths(): readonly string[] {
    return [...differingPaths(this.#start, this.#current), ...differingPaths(this.#current, this.#start)];
  }

  async claim(from: number, to: number): Promise<number> {
    if (this.#mirrored === null) return 0;
    const folder = `${this.#step}/in`;
    const script = `_n=${to}; while [ $_n -ge ${from} ] && mkdir ${folder}/claim-$_n; do printf .; _n=$((_n - 1)); done`;
    // An error is ignored, because the running step reports the loss of the worker.
    return (await this.#control.run(script).catch(() => '')).length;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#isBranch()) return this.#control.close();
    // An error is ignored, because the waiting step reports the loss of the worker.
    this.#control.run(`rm -rf ${this.#own} ${this.#step ?? ''}`).catch(() => undefined);
  }

  /**
   * Returns commands that copy files into the project with the times that they have had there. Those of BASE get them
   * in a folder of their own, because the other sources must keep the times that earlier steps have given them.
   */
  #copyingBack(paths: readonly string[], origin: string): readonly string[] {
    if (origin !== BASE_FOLDER) return copyCommands(paths, origin, PROJECT);
    const staged = `${this.#own}/staged`;
    return [
      ...copyCommands(paths, origin, `${staged}/${PROJECT}`),
      settingTimesIn(staged),
      ...copyCommands(paths, `${staged}/${PROJECT}`, PROJECT),
      `rm -rf ${staged}`,
    ];
  }

  #isBranch(): boolean {
    return this.#own !== '.';
  }

  #inScope(listing: ProjectListing): ProjectListing {
    return this.#scope === '.' ? listing : new Map(listing.entries().filter(([path]) => isInScope(path, this.#scope)));
  }

  #filesSince(before: ProjectListing, step: string): StepFiles {
    const after = this.#current;
    const isContent = (listing: ProjectListing) => (path: string) =>
      listing.get(path)?.kind !== 'directory' && isInScope(path, this.#scope) && !belongsToGit(path);
    const changed = after === before ? [] : differingPaths(after, before).filter((path) => !belongsToGit(path));
    return {
      project: posix.join(this.#host.work, PROJECT),
      out: posix.join(this.#host.work, step, 'out'),
      listing: after,
      written: changed.filter(isContent(after)),
      writtenElsewhere: changed.filter(
        (path) => after.get(path)?.kind !== 'directory' && !isInScope(path, this.#scope),
      ),
      deleted: after === before ? [] : [...before.keys()].filter((path) => !after.has(path)).filter(isContent(before)),
      fetch: (paths, folder) => this.#fetch(PROJECT, paths, folder),
      fetchOriginals: (paths, folder) => this.#fetch(BASE_FOLDER, paths, folder),
      keep: (signal) => this.#keep(signal),
    };
  }

  async #keep(signal: AbortSignal): Promise<void> {
    if (this.#hasKept) return;
    this.#hasKept = true;
    const current = this.#current;
    const paths = differingPaths(this.#inScope(current), this.#start).filter((path) =>
      /^(?:file|symlink)$/.test(current.get(path)?.kind ?? ''),
    );
    const saved = `${this.#own}/${SAVED_FOLDER}`;
    this.#saved = new Map([...this.#saved, ...paths.map((path) => [path, saved] as const)]);
    this.#start =
      paths.length === 0 ? current : await this.#change('saving files', copyCommands(paths, PROJECT, saved), signal);
  }

  async #fetch(from: string, paths: readonly string[], folder: string): Promise<void> {
    // Hard links are unpacked too, because equal files may be links to each other.
    const filter: Unpacking['filter'] = ({ type }) => type === 'file' || type === 'link';
    for (const some of inGroups(paths)) {
      const script = `${CHANNELS}\ncd ${from} && ${commandsForPaths(TAR, '.', some, '>&3').join('')}`;
      await this.#unpack(script, folder, { filter, fmode: 0o600 });
    }
  }

  /** Runs commands that change the project, and returns the listing after them. */
  async #change(what: string, commands: readonly string[], signal: AbortSignal): Promise<ProjectListing> {
    const list = `${LIST} | tee ${this.#own}/listing`;
    const script = ['exec 2>&1', DEFINE_LISTING, ...commands, "printf '\\0'", list].join('\n');
    const [output = '', listed = ''] = (await abortable(this.#control.run(script), signal)).toString().split('\0');
    const listing = parseListing(listed);
    if (listing !== null) return (this.#current = listing);
    const reason = this.mask(output).trim().split('\n').at(-1) || 'a worker needs the programs find and stat';
    throw new WorkerLost(`${what} failed: ${reason}`, 'giveUp');
  }

  /** Reads the listing that a step sends after all its files, and returns whether it is complete. */
  async #readListing(folder: string): Promise<boolean> {
    // A step that was stopped has sent no listing, which counts as an incomplete one.
    const text = await readFile(join(folder, LISTING), 'utf8').catch(() => '');
    await rm(join(folder, LISTING), { force: true });
    const listing = text === `${UNCHANGED}\n` ? this.#current : parseListing(text);
    this.#current = listing ?? this.#current;
    return listing !== null;
  }

  /** Runs a script that sends an archive, and unpacks that. If the archive is damaged, files are missing. */
  async #unpack(script: string, folder: string, options: Unpacking, control?: StepControl): Promise<Ended> {
    const archive = new PassThrough();
    const unpacked = pipeline(archive, unpackTar(folder, options)).then(
      () => null,
      (error: unknown) => error,
    );
    const input = new PassThrough({ encoding: 'utf8' });
    // The shell reads the whole group before it runs any of it, so further input is left for its commands.
    input.write(`{\n${script}\nexit\n}\n`);
    let chunks = 0;
    const sink: Sink = async (received) => {
      const isWaiting = (chunks += 1) === 1 && received[0] === WAITING.charCodeAt(0);
      if (isWaiting) control?.onWaiting?.((selection) => input.writable && input.end(selection));
      const chunk = received.subarray(isWaiting ? 1 : 0);
      await Promise.race([new Promise((resolve) => archive.write(chunk, resolve)), unpacked]);
    };
    let ended: Ended;
    try {
      const shell = await this.#host.start(input, sink);
      ended = await supervise(shell, control ?? { signal: new AbortController().signal });
    } finally {
      input.end();
      archive.end();
      await unpacked;
    }
    const error = await unpacked;
    if (error instanceof Error && 'syscall' in error) throw error;
    return ended;
  }
}

/** Returns the options that unpack the folder `out` of a step, and its listing. */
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

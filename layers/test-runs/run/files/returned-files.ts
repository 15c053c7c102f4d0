import { isUtf8 } from 'node:buffer';
import { copyFile, chmod, lstat, mkdir, mkdtempDisposable, readdir, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, posix } from 'node:path';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shorten } from '../../../../src/base/text.ts';
import type { BatchOutcome } from '../../../../src/testing/batch-outcome.ts';
import type { Attachment, CaseResult } from '../../../../src/testing/test.ts';
import { nameSome } from '../results/describe-case.ts';
import { REPORT_FILES } from '../results/report-files.ts';
import type { FinishedStep, StepFiles, Workspace } from '../workers/workspace.ts';
import { PulledFiles } from './pulled-files.ts';
import { Updates } from './updates.ts';

/** Matches caches, bytecode and raw coverage data, which are of no use to the reader of a report. */
const CACHE =
  /(?:^|\/)(?:\.(?:\w+_cache|cache|hypothesis|nyc_output|tox|nox|vite|vitest-cache|turbo|eslintcache|coverage(?:\.[^/]*)?|last-run\.json)|maven-(?:status|archiver)|target\/(?:(?:test-)?classes|generated-[\w-]+|(?:reports\/|site\/)?apidocs|(?:[\w-]+\/)?(?:debug|release|CACHEDIR\.TAG)|\.rustc_info\.json)|build\/(?:tmp|resources|docs|test-results\/[^/]+\/binary))(?:\/|$)|\.(?:py[co]|class|tsbuildinfo|gcda|profraw)$/;

/** Matches the raw data that c8 keeps below its reports. */
const RAW_COVERAGE = /(?:^|\/)coverage\/tmp\//;

export interface ReturnedFilesOptions {
  /** The working copy. */
  readonly root: string;
  /** The folder of the reports. */
  readonly results: string;
  readonly secrets: readonly string[];
}

/** Where changed files go. Files that a case names always go to the report. */
type Destination = 'workingCopy' | 'report';
type Collected = Pick<BatchOutcome, 'results' | 'attachments'>;
type Mask = Workspace['mask'];

interface Wanted {
  /** The absolute paths on the worker of the files that are asked for by name. */
  readonly named: ReadonlySet<string>;
  /** The paths of the changed files, relative to the project. */
  readonly changed: readonly string[];
  /** Where the changed files go. The default is the report. */
  readonly destination?: Destination;
  /** The subfolder for these files in the folder of the reports. */
  readonly folder: string;
}

/** Brings back the files that batches create or change. */
export class ReturnedFiles {
  readonly pulled: PulledFiles;
  readonly #options: ReturnedFilesOptions;
  readonly #updates: Updates;
  readonly #cut: string[] = [];
  readonly #missing: string[] = [];
  readonly #unmasked: string[] = [];
  readonly #room: { files: number; bytes: number } = {
    files: LIMITS.testReturnedFiles,
    bytes: LIMITS.testReturnedBytes,
  };
  readonly #reportNotices: string[] = [];
  readonly #videoProblems = new Set<string>();
  #batches = 0;

  constructor(options: ReturnedFilesOptions) {
    this.#options = options;
    this.#updates = new Updates(options.root);
    this.pulled = new PulledFiles(options);
  }

  /**
   * Fetches the files that a batch has written. It must be called before the next step of that worker.
   * @returns the results, with the paths that their attachments have in the folder of the reports
   */
  async collect(
    ran: FinishedStep,
    results: Collected['results'],
    mask: Mask,
    destination: Destination,
  ): Promise<Collected> {
    const { files } = ran;
    if (files === undefined) return { results };
    const cases = [...results.values()].flatMap((result) => result.cases);
    const locate = ({ path }: Attachment): string => posix.resolve(ran.root, path);
    // Failed cases come first, so that their files are kept if the limits are reached.
    const ordered = cases.toSorted((a, b) => Number(b.status === 'failed') - Number(a.status === 'failed'));
    const named = new Set(ordered.flatMap(({ attachments = [] }) => attachments.map(locate)));
    const changed = files.written.filter((path) => !isToolCachePath(path));
    const deleted = destination === 'workingCopy' ? files.deleted : [];
    for (const path of deleted) if (!isToolCachePath(path)) this.#updates.noteDeleted(mask(path));
    if (named.size + changed.length === 0) return { results };
    const stored = await this.#store(ran, files, { named, changed, destination, folder: this.#nextFolder() }, mask);
    const relocated = ({ attachments, ...one }: CaseResult): CaseResult => {
      const kept = (attachments ?? []).flatMap((attachment) => {
        const path = stored.get(locate(attachment));
        return path === undefined ? [] : [{ name: mask(attachment.name), path }];
      });
      return kept.length === 0 ? one : { ...one, attachments: kept };
    };
    const attachments = [...stored]
      .filter(([remote]) => !named.has(remote))
      .map(([remote, path]) => ({ name: mask(posix.relative(ran.root, remote)), path }));
    return {
      results: new Map(results.entries().map(([id, one]) => [id, { ...one, cases: one.cases.map(relocated) }])),
      ...(attachments.length > 0 && { attachments }),
    };
  }

  /** Fetches all files that a step has left directly in `$QUORATE_TEST_OUT`, and returns them as attachments. */
  async collectAll(ran: FinishedStep, mask: Mask): Promise<readonly Attachment[]> {
    const { files } = ran;
    if (files === undefined) return [];
    const named = new Set((await readdir(ran.folder)).map((name) => posix.join(files.out, name)));
    const stored = await this.#store(ran, files, { named, changed: [], folder: this.#nextFolder() }, mask);
    return Array.from(stored.values(), (path) => ({ name: posix.basename(path), path }));
  }

  /** Stores what a step with `writesReports` has written, under the same paths as in the project. */
  async collectReports(ran: FinishedStep, mask: Mask): Promise<void> {
    const { files } = ran;
    if (files === undefined) return;
    const written = files.written.filter((path) => !isToolCachePath(path) && !RAW_COVERAGE.test(path));
    const named = new Set(written.map((path) => posix.join(files.project, path)));
    const stored = await this.#store(ran, files, { named, changed: [], folder: REPORT_FILES.ofFramework }, mask);
    const tops = new Set(stored.values().map((path) => path.split('/', 2).join('/')));
    const paths = Array.from(tops, (path) => join(this.#options.results, path));
    if (paths.length > 0) this.#reportNotices.push(`the framework's own reports: ${nameSome(paths)}`);
  }

  noteVideoProblem(reason: string): void {
    this.#videoProblems.add(shorten(reason.trim()));
  }

  noteReportsTooLarge(): void {
    this.#reportNotices.push(
      `the framework's own reports are not merged, because their data exceeds ${LIMITS.testFinalCheckBytes / 2 ** 20} MiB (testFinalCheckBytes)`,
    );
  }

  /** Writes the updates to the working copy, and returns the notices about all files of the run. */
  async finish(): Promise<readonly string[]> {
    const notices = {
      'videos are missing or incomplete': [...this.#videoProblems],
      [`not returned, because a run returns at most ${LIMITS.testReturnedFiles} files and ${LIMITS.testReturnedBytes / 2 ** 20} MiB (testReturnedFiles, testReturnedBytes)`]:
        this.#cut,
      'not returned, because they are not regular files in the project': this.#missing,
      'secrets are not masked in binary or very large attachments':
        this.#options.secrets.length > 0 ? this.#unmasked : [],
    };
    return [
      ...(await this.#updates.write()),
      ...this.#reportNotices,
      ...this.pulled.notices(),
      ...Object.entries(notices).flatMap(([text, paths]) => (paths.length > 0 ? [`${text}: ${nameSome(paths)}`] : [])),
    ];
  }

  #nextFolder(): string {
    return posix.join(REPORT_FILES.attachments, String((this.#batches += 1)));
  }

  /**
   * Copies files from a worker to the folder of the reports. Returns their paths there, by their paths on the worker.
   */
  async #store(
    ran: FinishedStep,
    files: StepFiles,
    { named, changed, destination, folder }: Wanted,
    mask: Mask,
  ): Promise<ReadonlyMap<string, string>> {
    await using temporary = await mkdtempDisposable(join(tmpdir(), 'quorate-files-'));
    const fetched = join(temporary.path, 'new');
    const originals = join(temporary.path, 'old');
    const wanted: { remote: string; path: string; source: string; isInProject: boolean }[] = [];
    for (const remote of new Set([...named, ...changed.map((path) => posix.join(files.project, path))])) {
      const isInProject = !remote.startsWith(`${files.out}/`);
      const path = posix.relative(isInProject ? files.project : files.out, remote);
      const source = join(isInProject ? fetched : ran.folder, path);
      const listed = files.listing.get(path);
      const listedSize = listed?.kind === 'file' ? listed.size : null;
      const size = isInProject ? listedSize : await sizeOf(source);
      if (size !== null && this.#reserve(size)) wanted.push({ remote, path, source, isInProject });
      else if (size !== null) this.#cut.push(mask(path));
      else if (named.has(remote) || destination === 'workingCopy') this.#missing.push(mask(path));
    }
    const inProject = wanted.filter(({ isInProject }) => isInProject).map(({ path }) => path);
    await files.fetch(inProject, fetched);
    const updated = new Set(destination === 'workingCopy' ? changed : []).intersection(new Set(inProject));
    await files.fetchOriginals([...updated], originals);
    const stored = new Map<string, string>();
    for (const { remote, path, source, isInProject } of wanted) {
      const size = await sizeOf(source);
      if (size === null || (isInProject && size !== files.listing.get(path)?.size && updated.has(path))) {
        this.#missing.push(mask(path));
        continue;
      }
      const inResults = posix.join(folder, mask(path));
      const target = join(this.#options.results, inResults);
      const content = await copyMasked(source, target, size, mask);
      if (content === 'binary') this.#unmasked.push(mask(path));
      stored.set(remote, inResults);
      if (!isInProject || !updated.has(path)) continue;
      if (content === 'masked' || mask(path) !== path) this.#updates.refuse(mask(path), 'they contain a secret');
      else if (ran.exitCode === null) this.#updates.refuse(path, 'their batch was stopped');
      else
        await this.#updates.add({
          path,
          source: target,
          original: join(originals, path),
          mode: files.listing.get(path)?.mode ?? 0o644,
        });
    }
    return stored;
  }

  /** Counts a file against the limits of the run, and returns whether it fits. */
  #reserve(size: number): boolean {
    if (this.#room.files === 0 || size > this.#room.bytes) return false;
    this.#room.files -= 1;
    this.#room.bytes -= size;
    return true;
  }
}

/** Returns whether a path is a tool's cache, bytecode or raw coverage data. */
export function isToolCachePath(path: string): boolean {
  return CACHE.test(path);
}

async function sizeOf(path: string): Promise<number | null> {
  // A path that cannot be examined is no regular file that could be returned.
  const stats = await lstat(path).catch(() => null);
  return stats?.isFile() ? stats.size : null;
}

async function copyMasked(
  source: string,
  target: string,
  size: number,
  mask: Mask,
): Promise<'text' | 'masked' | 'binary'> {
  await mkdir(dirname(target), { recursive: true });
  const bytes = size > LIMITS.testMaskedFileBytes ? null : await readFile(source);
  if (bytes === null || !isUtf8(bytes)) {
    await copyFile(source, target);
    await chmod(target, 0o644);
    return 'binary';
  }
  const text = bytes.toString();
  const masked = mask(text);
  await writeFile(target, masked);
  return masked === text ? 'text' : 'masked';
}

import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { lstat, mkdir, readFile } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { errorCode, errorMessage, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shorten } from '../../../../src/base/text.ts';
import { readTar, type TarEntry } from '../../../../node/blobs/trees/index.ts';
import { writeFileAtomically } from '../../../../node/client/write-whole.ts';
import { NO_FOLDER, type PulledArchive } from '../frameworks/common/framework.ts';
import { nameSome } from '../results/describe-case.ts';
import { REPORT_FILES } from '../results/report-files.ts';
import type { Workspace } from '../workers/workspace.ts';

export type PullLimits = Readonly<
  Record<'testPulledFiles' | 'testPulledBytes' | 'testPulledFolderBytes' | 'testPulledPathBytes', number>
>;

export interface PulledFilesOptions {
  /** The folder of the reports. */
  readonly results: string;
  readonly secrets: readonly string[];
  readonly limits?: PullLimits;
}

type Origin = Pick<Workspace, 'pool' | 'serial' | 'mask'>;
type TarFile = Extract<TarEntry, { kind: 'file' }>;

/** The longest file name, in bytes, that common file systems allow. */
const NAME_BYTES = 255;
const UNPRINTABLE = /[\p{Cc}\p{Cf}]/gu;
/**
 * Matches the names that are refused. `..` would leave the folder, and with `.git` a tool that is started in the folder
 * of the reports would take a part of it for a repository.
 */
const RESERVED_NAME = /^(?:\.\.|\.git)$/i;
const INCOMPLETE =
  'not pulled completely; check that the device has tar, that the app is debuggable, and that its files are readable';

/**
 * Unpacks the folders that come from devices. A device chooses all names, kinds and sizes in an archive, so only
 * regular files are created, and no path can lead through a link. A failure here is reported as a notice, and never
 * changes a verdict.
 */
export class PulledFiles {
  readonly #options: PulledFilesOptions;
  readonly #limits: PullLimits;
  readonly #room: { files: number; bytes: number };
  /** The affected paths, by the text of their notice. */
  readonly #problems = new Map<string, Set<string>>();
  #hasFiles = false;

  constructor(options: PulledFilesOptions) {
    this.#options = options;
    this.#limits = options.limits ?? LIMITS;
    this.#room = { files: this.#limits.testPulledFiles, bytes: this.#limits.testPulledBytes };
  }

  /** Unpacks the archives that a step has left in `folder`. */
  async collect(archives: readonly PulledArchive[], folder: string, origin: Origin): Promise<void> {
    for (const archive of archives) {
      const file = join(folder, archive.file);
      // An archive that cannot be found is reported as incomplete below.
      const size = (await lstat(file).catch(() => null))?.size;
      try {
        if (size === undefined) this.noteIncomplete([archive]);
        else if (!(await saysNoFolder(file, size))) await this.#unpack(file, archive, origin);
      } catch (error) {
        const limit = this.#limits.testPulledFolderBytes;
        if (!(error instanceof Rejection)) this.#note(`not stored: ${origin.mask(errorMessage(error))}`, archive.path);
        else if ((size ?? 0) < limit) this.noteIncomplete([archive]);
        else this.#note(`cut off after ${limit / 2 ** 20} MiB in one batch (testPulledFolderBytes)`, archive.path);
      }
    }
  }

  noteIncomplete(archives: readonly PulledArchive[]): void {
    for (const { path } of archives) this.#note(INCOMPLETE, path);
  }

  notices(): readonly string[] {
    return [
      ...(this.#hasFiles ? [`the files from devices: ${join(this.#options.results, REPORT_FILES.ofDevices)}`] : []),
      ...Array.from(this.#problems, ([text, paths]) => `files of devices are ${text}: ${nameSome(paths)}`),
    ];
  }

  async #unpack(file: string, archive: PulledArchive, origin: Origin): Promise<void> {
    const folder = join(this.#options.results, REPORT_FILES.ofDevices, ...foldersFor(archive, origin));
    for await (const entry of readTar(createReadStream(file))) {
      if (entry.kind === 'directory') continue;
      const path = origin.mask(entry.name);
      const shown = `${archive.path}/${path.replace(/^\.\//, '')}`;
      if (!this.#reserve(entry.kind === 'file' ? entry.size : 0)) {
        const { testPulledFiles, testPulledBytes } = this.#limits;
        const most = `${testPulledFiles} files and ${testPulledBytes / 2 ** 20} MiB (testPulledFiles, testPulledBytes)`;
        return this.#note(`left out, because a run pulls at most ${most}`, archive.path);
      }
      if (entry.kind !== 'file') {
        this.#note('left out, because they are links or special files', shown);
        // The tar reader cannot go on after a special file, so the rest of the archive is missing.
        if (entry.kind === 'other') this.noteIncomplete([archive]);
      } else if (this.#isUsable(path) && (await makeRoomFor(join(folder, path)))) {
        const content = await store(entry, join(folder, path), origin.mask);
        this.#hasFiles = true;
        if (content === 'binary' && this.#options.secrets.length > 0)
          this.#note('stored without masking secrets, because they are binary or very large', shown);
      } else {
        this.#note('left out, because their names are unsafe, too long or taken by another file or folder', shown);
        await finished(Readable.from(entry.content).resume());
      }
    }
  }

  #isUsable(path: string): boolean {
    const isUsableName = (name: string): boolean =>
      name !== '' && !RESERVED_NAME.test(name) && Buffer.byteLength(name) <= NAME_BYTES;
    return (
      Buffer.byteLength(path) <= this.#limits.testPulledPathBytes &&
      path.search(UNPRINTABLE) === -1 &&
      posix.basename(path) !== '.' &&
      path.split('/').every(isUsableName)
    );
  }

  /**
   * Counts an entry against the limits of the run, and returns whether it fits. Entries that are left out count too,
   * which bounds the memory of the notices.
   */
  #reserve(size: number): boolean {
    if (this.#room.files === 0 || size > this.#room.bytes) return false;
    this.#room.files -= 1;
    this.#room.bytes -= size;
    return true;
  }

  #note(text: string, path: string): void {
    const paths = this.#problems.get(text) ?? new Set();
    this.#problems.set(text, paths.add(shorten(path).replaceAll(UNPRINTABLE, '?')));
  }
}

async function saysNoFolder(file: string, size: number): Promise<boolean> {
  return size <= `${NO_FOLDER}\r\n`.length && (await readFile(file, 'utf8')).trim() === NO_FOLDER;
}

/** Returns the nested folders into which an archive is unpacked. They have the names that Marathon gives them. */
function foldersFor({ path, groupedBy }: PulledArchive, { pool, serial = 'unknown' }: Origin): readonly string[] {
  const names = {
    pool: pool === '' ? 'omni' : pool.replaceAll(', ', '_').replaceAll(/^\.|\//g, '-'),
    device: serial.replaceAll(/^\.|[^a-z\d.#]/gi, '-'),
  };
  return [...groupedBy.map((group) => names[group]), posix.basename(path)];
}

/** Creates the folders above a file. Returns false if the path is a folder, or leads through a file. */
async function makeRoomFor(target: string): Promise<boolean> {
  try {
    await mkdir(dirname(target), { recursive: true });
  } catch (error) {
    if (['EEXIST', 'ENOTDIR'].includes(errorCode(error) ?? '')) return false;
    throw error;
  }
  // The target usually does not exist yet. Any other problem with it appears when it is written.
  return (await lstat(target).catch(() => null))?.isDirectory() !== true;
}

/**
 * Writes a file from an archive, with secrets masked if it is text and not too large. Several workers may bring a file
 * of the same name at once, and the last one replaces the others as a whole.
 */
async function store({ size, content }: TarFile, target: string, mask: Origin['mask']): Promise<'text' | 'binary'> {
  if (size > LIMITS.testMaskedFileBytes) {
    await writeFileAtomically(target, content);
    return 'binary';
  }
  const bytes = await buffer(content);
  const isText = isUtf8(bytes);
  await writeFileAtomically(target, Readable.from(isText ? Buffer.from(mask(bytes.toString())) : bytes));
  return isText ? 'text' : 'binary';
}

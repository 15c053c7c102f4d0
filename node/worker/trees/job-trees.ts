import { lstatSync, mkdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { assert, Fault, Rejection } from '../../../src/base/errors.ts';
import { type Digest, formatName } from '../../../src/content/cas/digest.ts';
import { invalidTreeError } from '../../../src/content/cas/directory.ts';
import { TreeFolders } from '../../../src/content/cas/tree.ts';
import { namesOfPath } from '../../../src/jobs/caches.ts';
import type { AttemptOutputTree } from '../../../src/jobs/job.ts';
import { AMPLE_FREE_SPACE, diskUsage, isFreeBelow, roomNow, roomWithInodes } from '../../platform/fs/disk-room.ts';
import { withStorageErrors } from '../../platform/fs/storage-error.ts';
import type {
  CopyTerms,
  InputSharing,
  JobTreeStore,
  JobTreesOptions,
  LoanTerms,
  OutputLocations,
  OverlayFolders,
  TreeBlobs,
  TreePart,
} from '../../blobs/index.ts';
import { sharingChooser } from './inputs/file-kinds.ts';
import { dateInputs } from './inputs/file-times.ts';
import { findOutputs, jobFolders } from './outputs/find-outputs.ts';
import { type InputBlobs, InputFiles } from './inputs/input-files.ts';
import { InputLoans } from './inputs/input-loans.ts';
import { PLAIN_INSPECTOR } from './outputs/inspector.ts';
import { relativeTo } from './outputs/job-folder.ts';
import { KeptFolders } from './inputs/kept-folders.ts';
import { materialise, type TreeSource } from './inputs/materialise.ts';
import { OverlayLayers } from './outputs/overlay-layers.ts';
import { putTree } from './outputs/put-tree.ts';
import { type FolderTree, treeOf } from '../../blobs/trees/index.ts';
import { UserOutputs } from './outputs/user-outputs.ts';
import { writeListed } from './write-listed.ts';

/**
 * The time limit for measuring removable folders. A partial result is enough to decide whether their files fill the
 * disk.
 */
const MEASURE_MS = 2_000;

/** Kept folders may occupy this fraction of the limit of input files. The cached files give way to them. */
const KEPT_PART = 0.5;
/** Copies that the job does not need take at most this part of the free space, so that running jobs can still write. */
const OPTIONAL_COPIES_PART = 1 / 16;
/** How much a job's equal inputs may take as copies. It limits the time that they add to its start. */
const EQUAL_COPIES_BYTES = 256 * 1024 * 1024;

const FOLDER_TIMES = { shared: 'any', own: 'any', writable: 'ordered', cache: 'cached' } as const;

interface InputTerms extends CopyTerms {
  readonly sharing: InputSharing;
}

/** Implements `JobTreeStore` with a cache of input files and kept input folders on this machine's disk. */
export class DiskJobTrees implements JobTreeStore {
  readonly #blobs: TreeBlobs;
  readonly #files: InputFiles;
  readonly #kept: KeptFolders;
  readonly #loans: InputLoans;
  readonly #outputBytes: number;
  readonly #folder: string;

  /**
   * Opens the cache of input files, and removes the kept folders of an earlier process.
   * @throws a system error
   */
  static async open(
    blobs: TreeBlobs,
    { filesFolder, filesBytes, spaceBytes, outputBytes }: JobTreesOptions,
  ): Promise<DiskJobTrees> {
    const source: InputBlobs = {
      readMany: (digests) => blobs.readMany(digests),
      areHere: async (digests) => (await blobs.areHere?.(digests)) ?? [],
      write: (digest, path) => writeListed(blobs, digest, path),
    };
    const kept = new KeptFolders(`${filesFolder}-kept`, {
      maxBytes: filesBytes * KEPT_PART,
      inodes: roomWithInodes(dirname(filesFolder)).inodes.total,
      room: () => files.room(),
    });
    const files: InputFiles = await InputFiles.open(filesFolder, source, {
      maxBytes: filesBytes,
      spaceBytes,
      keptBytes: () => kept.bytes,
    });
    return new DiskJobTrees({ blobs, files, kept }, { filesFolder, outputBytes });
  }

  private constructor(
    { blobs, files, kept }: { readonly blobs: TreeBlobs; readonly files: InputFiles; readonly kept: KeptFolders },
    { filesFolder, outputBytes }: Pick<JobTreesOptions, 'filesFolder' | 'outputBytes'>,
  ) {
    this.#blobs = blobs;
    this.#files = files;
    this.#kept = kept;
    this.#loans = new InputLoans({ kept, files });
    this.#outputBytes = outputBytes;
    this.#folder = filesFolder;
  }

  async materialise(
    parts: readonly TreePart[],
    folder: string,
    signal: AbortSignal,
    sharing: InputSharing = 'shared',
    terms: CopyTerms = {},
  ): Promise<void> {
    await withStorageErrors('writing the inputs of a job', async () => {
      await this.#materialise(await this.#selectSubtrees(parts), folder, signal, { ...terms, sharing });
    });
  }

  async dateInputs(folder: string, caches: readonly string[]): Promise<void> {
    await withStorageErrors('dating the inputs of a job', () => dateInputs(folder, caches));
  }

  async lendInputs(
    parts: readonly TreePart[],
    folder: string,
    signal: AbortSignal,
    terms: LoanTerms,
  ): Promise<boolean> {
    const source = this.#sourceFor(terms);
    return await withStorageErrors('writing the inputs of a job', async () => {
      const selected = await this.#selectSubtrees(parts);
      if (await this.#loans.lend(selected, folder, { source, terms, signal })) return true;
      await this.#materialise(selected, folder, signal, terms);
      return false;
    });
  }

  /** Returns whether the cache of input files lists this content, even if its file is not usable. */
  isCached(digest: Digest): boolean {
    return this.#files.isCached(digest);
  }

  async takeBackInputs(loan: string, returned: string | null): Promise<void> {
    await withStorageErrors('keeping the inputs of a job', () => this.#loans.takeBack(loan, returned));
  }

  async detachFolders(overlay: OverlayFolders, paths: readonly string[]): Promise<void> {
    await withStorageErrors('completing the caches of a job', async () => {
      for (const path of paths) {
        // The layers are opened again for each path, because detaching the previous path may have changed them.
        const layers = await OverlayLayers.open(overlay);
        await layers.detach(path);
      }
    });
  }

  async keep(places: OutputLocations): Promise<AttemptOutputTree | null> {
    return await withStorageErrors('storing the outputs of a job', () => this.#keep(places));
  }

  async giveWay(freeBytes: number): Promise<void> {
    const isEnough = (): boolean => roomNow(this.#folder).free >= freeBytes;
    await withStorageErrors('removing input files', async () => {
      await this.#kept.giveWay(isEnough);
      await this.#files.removeUntil(isEnough);
    });
  }

  async checkDisk(removable: readonly string[] = []): Promise<number> {
    const deadline = performance.now() + MEASURE_MS;
    const sizes = await Promise.all(removable.map((folder) => diskUsage(folder, deadline)));
    const bytes = sizes.reduce((sum, size) => sum + size, 0);
    await this.#kept.giveWay(() => {
      const { free, total } = this.#files.room();
      return !isFreeBelow({ free: free + bytes, total }, AMPLE_FREE_SPACE);
    });
    await this.#files.giveWay(bytes);
    await this.#blobs.checkDisk(bytes);
    return bytes;
  }

  /**
   * Replaces each part that names a subtree by one whose root is that folder.
   * @throws Rejection `invalidTree`
   */
  async #selectSubtrees(parts: readonly TreePart[]): Promise<readonly TreePart[]> {
    const selected: TreePart[] = [];
    for (const { root, at, subtree, isOptional } of parts) {
      const found = subtree === undefined ? root : await this.#openFolders().find(root, namesOfPath(subtree));
      if (found !== null) selected.push({ root: found, at });
      else if (!isOptional) throw invalidTreeError(`the inputs have no folder ${subtree}`);
    }
    return selected;
  }

  #openFolders(): TreeFolders {
    return new TreeFolders((name) => this.#blobs.readFolder(name));
  }

  async #materialise(
    parts: readonly TreePart[],
    folder: string,
    signal: AbortSignal,
    terms: InputTerms,
  ): Promise<void> {
    const { sharing, isDated = false } = terms;
    assert(sharing !== 'shared' || !isDated, 'files that jobs share keep their time');
    mkdirSync(folder, 0o755);
    try {
      await materialise(parts, folder, this.#sourceFor(terms), signal, FOLDER_TIMES[sharing]);
      if (isDated) await dateInputs(folder);
    } catch (error) {
      await this.#files.settled();
      // The removal is retried, because a file that was being written may appear in the meantime.
      await rm(folder, { recursive: true, force: true, maxRetries: 3 });
      throw error;
    }
  }

  /** Returns the source of folders and files for one job. */
  #sourceFor({ sharing, optionalBeside }: InputTerms): TreeSource {
    const sharingOf = sharingChooser(
      sharing,
      Math.min(this.#files.room().free * OPTIONAL_COPIES_PART, EQUAL_COPIES_BYTES),
    );
    return {
      read: (name) => this.#blobs.readFolder(name),
      prefetch: async (folders) => await this.#blobs.prefetchFolders?.(folders),
      expectRoom: async (most, files) => {
        if (optionalBeside !== undefined) this.#expectRoomForOptionalCopies(most, optionalBeside);
        await this.#kept.giveWay(() => this.#files.hasRoom(most, sharing));
        await this.#files.expectRoom(most, files, sharing);
      },
      placeKnown: (file) => this.#files.placeKnown(file, sharingOf(file)),
      placeSmall: async (files, stopped) => {
        for (const [how, some] of Map.groupBy(files, sharingOf)) await this.#files.placeSmall(some, how, stopped);
      },
      placeLarge: (file, stopped) => this.#files.placeLarge(file, sharingOf(file), stopped),
    };
  }

  /**
   * Counts idle content as free space, because it gives way to running jobs.
   * @throws Fault `diskFull`
   */
  #expectRoomForOptionalCopies(bytes: number, idleBytes: number): void {
    const free = this.#files.room().free + this.#files.bytes + this.#kept.bytes + idleBytes;
    if (bytes <= free * OPTIONAL_COPIES_PART) return;
    throw new Fault('diskFull', 'copies of the inputs would take too much of the free space');
  }

  async #keep(places: OutputLocations): Promise<AttemptOutputTree | null> {
    const { work, inputs } = places;
    const owner = otherOwnerOf(places);
    const ofUser = owner === null ? null : new UserOutputs(places);
    const written = ofUser ?? PLAIN_INSPECTOR;
    const inspector = inputs === undefined ? written : await OverlayLayers.open({ work, inputs }, written);
    // Files of the lower layer need no check, because the job could not replace them. They must not be linked into the
    // store, because they may be links to cached files.
    const isInput = (source: string): boolean => inputs !== undefined && relativeTo(inputs, source) !== null;
    const expectAt = (file: number, source: string): void => {
      if (!isInput(source)) ofUser?.expectAt(file, source);
    };
    const tree = await treeOf(findOutputs(places, inspector), { ...places, owner, expectAt });
    if (tree.entries.length === 0) return null;
    this.#expectWithinLimit(tree);
    const { keepUntil, project, acknowledge, stored } = places;
    await putTree(this.#blobs, tree, {
      keepUntil,
      project,
      acknowledge,
      stored,
      owner: places.owner,
      mayLink: (source) => owner === null && !isInput(source),
    });
    return { rootDigest: formatName(tree.root), entries: tree.entries.length, bytes: tree.bytes };
  }

  /**
   * Rejects outputs that exceed the capacity. They would evict each other, or be refused only after many of them were
   * stored.
   */
  #expectWithinLimit({ files }: FolderTree): void {
    const bytes = files.values().reduce((sum, { digest }) => sum + digest.size, 0);
    if (bytes <= this.#outputBytes) return;
    throw new Rejection(
      'tooLarge',
      `they have ${bytes} bytes, and the blobs of a node are limited to ${this.#outputBytes} (--blob-space)`,
      { limit: { name: 'blobSpaceBytes', value: this.#outputBytes } },
    );
  }
}

/** Returns the user of the job, who owns its folders, or null if that is the user of this process. */
function otherOwnerOf(places: Pick<OutputLocations, 'work' | 'outputs'>): number | null {
  const stats = jobFolders(places).map((path) => lstatSync(path, { throwIfNoEntry: false }));
  const uid = stats.find((found) => found !== undefined)?.uid ?? null;
  return uid === process.getuid?.() ? null : uid;
}

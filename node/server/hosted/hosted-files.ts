import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { JobId } from '../../../src/base/ids.ts';
import { expectInside } from '../../../src/jobs/files.ts';
import type { Job, LiveJob, AttemptOutputTree } from '../../../src/jobs/job.ts';
import { keepOutputsUntil } from '../../../src/jobs/outputs-retention.ts';
import { BLOB_LIMITS } from '../../blobs/bytes/index.ts';
import { type JobTreeStore, reservedDiskBytes } from '../../blobs/index.ts';
import { roomNow } from '../../platform/fs/disk-room.ts';
import { awaitBucket } from '../../platform/object-storage/await-bucket.ts';
import { inputParts } from '../../worker/index.ts';

export interface HostedFilesDependencies {
  readonly trees: Pick<JobTreeStore, 'materialise' | 'keep'>;
  readonly findJob: (id: JobId) => Promise<Job | null>;
}

/** The inputs and outputs of jobs at hosted runners, which pass through temporary folders of this node. */
export class HostedFiles {
  readonly #dependencies: HostedFilesDependencies;
  readonly #dataDir: string;
  readonly #folder: string;
  #cleared: Promise<unknown> | null = null;

  constructor(dependencies: HostedFilesDependencies, { dataDir }: { readonly dataDir: string }) {
    this.#dependencies = dependencies;
    this.#dataDir = dataDir;
    this.#folder = join(dataDir, 'hosted', 'files');
  }

  /** Creates an empty temporary folder, which is removed after the work. */
  async withFolder<Result>(work: (folder: string) => Promise<Result>): Promise<Result> {
    const folder = await this.makeFolder();
    try {
      return await work(folder);
    } finally {
      await this.remove(folder);
    }
  }

  /**
   * Creates an empty temporary folder, which the caller must remove. The folders of an earlier process are removed
   * first.
   * @throws a system error
   */
  async makeFolder(): Promise<string> {
    this.#cleared ??= this.remove(this.#folder).catch((error: unknown) => {
      // No folder of this process exists yet, so the next call can safely try again.
      this.#cleared = null;
      throw error;
    });
    await this.#cleared;
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    return await mkdtemp(join(this.#folder, 'job-'));
  }

  /**
   * Returns the largest size in bytes of the files that may arrive now. They are on the disk three times (packed,
   * unpacked and as blobs), and must leave the space that is reserved for the consensus log.
   */
  room(): number {
    const room = roomNow(this.#dataDir);
    return Math.max(0, Math.floor((room.free - reservedDiskBytes(room, BLOB_LIMITS)) / 3));
  }

  async remove(folder: string): Promise<void> {
    await rm(folder, { recursive: true, force: true });
  }

  /**
   * Creates a folder with the inputs of a job, whose files must not be changed.
   * @param folder must not exist
   * @throws as `JobTreeStore.materialise`, after a wait for the bucket: a runner repeats its request only a few times
   */
  async placeInputs({ spec }: LiveJob, folder: string, signal: AbortSignal): Promise<void> {
    const { trees, findJob } = this.#dependencies;
    const parts = await inputParts(spec, findJob);
    await awaitBucket(() => trees.materialise(parts, folder, signal), { signal });
  }

  /**
   * Stores the outputs of a job durably.
   * @param work a folder with the contents of the job's work folder, of which the spec's `outputs` select what is kept
   * @param outputs a folder of which everything is kept
   * @throws as `JobTreeStore.keep`, after a wait for the bucket
   */
  async keepOutputs(
    job: LiveJob,
    work: string,
    outputs: string,
    signal: AbortSignal,
  ): Promise<AttemptOutputTree | null> {
    const { spec, plan } = job;
    const patterns = spec.outputs ?? [];
    patterns.forEach(expectInside);
    const keepUntil = keepOutputsUntil(job, Date.now());
    const places = { work, outputs, patterns, keepUntil, project: plan.project, acknowledge: 'durable' } as const;
    return await awaitBucket(() => this.#dependencies.trees.keep(places), { signal });
  }
}

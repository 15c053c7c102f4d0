import type { JobId } from '../../../src/base/ids.ts';
import { nameKey, type NameReference } from '../../../src/content/content-name.ts';
import { clusterImage } from '../../../src/content/images/image-name.ts';
import { nameOfImage } from '../../../src/content/images/repository.ts';
import { imagesOf } from '../../../src/jobs/isolation.ts';
import { isFinal, type Job } from '../../../src/jobs/job.ts';
import { resultKeyOf } from '../../../src/jobs/reusable-job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';

/** Counts the specs that name each tag and manifest of the cluster's registry, as their image or that of a service. */
export class NamedImages {
  /** The number of specs, by the key of the name. */
  readonly #counts = new Map<string, number>();
  readonly #ofKeys = new Map<JobId, readonly string[]>();

  has(name: NameReference): boolean {
    return this.#counts.has(nameKey(name));
  }

  count(spec: JobSpec, by: 1 | -1): void {
    if (spec.image !== undefined || spec.services !== undefined) this.#countNames(imagesOf(spec), by);
  }

  /** Counts the digests in the key of an unfinished job, which it gets even if their tags have moved since. */
  followKeyOf(job: Job): void {
    if (job.spec.reuse === undefined) return;
    const digests = isFinal(job) ? undefined : resultKeyOf(job)?.facts.images;
    this.#countNames(this.#ofKeys.get(job.id) ?? [], -1);
    this.#countNames(digests ?? [], 1);
    if (digests === undefined) this.#ofKeys.delete(job.id);
    else this.#ofKeys.set(job.id, digests);
  }

  #countNames(images: readonly string[], by: 1 | -1): void {
    for (const image of images) {
      const wanted = clusterImage(image);
      if (wanted === null) continue;
      const key = nameKey(nameOfImage(wanted.repository, wanted.reference));
      const specs = (this.#counts.get(key) ?? 0) + by;
      if (specs > 0) this.#counts.set(key, specs);
      else this.#counts.delete(key);
    }
  }

  clear(): void {
    this.#counts.clear();
    this.#ofKeys.clear();
  }
}

import { nameKey, type NameReference } from '../../../src/content/content-name.ts';
import { clusterImage } from '../../../src/content/images/image-name.ts';
import { nameOfImage } from '../../../src/content/images/repository.ts';
import { imagesOf } from '../../../src/jobs/isolation.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';

/** Counts the specs that name each tag and manifest of the cluster's registry, as their image or that of a service. */
export class NamedImages {
  /** The number of specs, by the key of the name. */
  readonly #counts = new Map<string, number>();

  has(name: NameReference): boolean {
    return this.#counts.has(nameKey(name));
  }

  count(spec: JobSpec, by: 1 | -1): void {
    if (spec.image === undefined && spec.services === undefined) return;
    for (const image of imagesOf(spec)) {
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
  }
}

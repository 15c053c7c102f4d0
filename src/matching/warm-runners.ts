import { LRUCache } from 'lru-cache';
import type { NodeId } from '../base/ids.ts';
import type { LiveJob } from '../jobs/job.ts';
import { DEFAULT_NAME } from '../jobs/plan.ts';
import type { JobSpec } from '../jobs/spec.ts';

/** The number of images, input trees and caches that are remembered, and of runners for each. */
const MOST_CONTENTS = 1024;
const MOST_RUNNERS = 16;
/** An input tree or a copied cache counts as large once a job with it took this long to start. */
const SLOW_START_MS = 3000;

/** How many of a job's image, input tree and caches a runner has. Small ones load quickly. */
export type Warmth = Readonly<Record<'large' | 'small', number>>;

/** The fields of a spec that name files which a machine may already have. */
type FilesOfJob = Pick<JobSpec, 'image' | 'inputs' | 'caches' | 'project'>;

interface UsedContent {
  readonly key: string;
  /** Whether the content is known to be large. Otherwise only a slow start can show that it is. */
  readonly isLarge: boolean;
}

interface Content {
  size: keyof Warmth;
  /** The runners that have used the content, with the most recent last. */
  readonly runners: Set<NodeId>;
}

const NONE: ReadonlyMap<NodeId, Warmth> = new Map();

/**
 * Remembers where images, inputs and caches were used last. It is only a hint: machines evict files, and a node that
 * restarts forgets it, so no result of `apply` may depend on it.
 */
export class WarmRunners {
  #contents: LRUCache<string, Content> | null = null;

  /** Notes an attempt that has started or ended. */
  note(job: LiveJob): void {
    const { runner, assignedAt, takesOverFrom } = job.current;
    const waitedMs = job.current.state === 'running' ? job.current.startedAt - assignedAt : 0;
    const wasSlow = takesOverFrom === undefined && waitedMs >= SLOW_START_MS;
    for (const { key, isLarge } of contentsOf(job.spec)) {
      const content = this.#add(key, runner);
      if (isLarge || wasSlow) content.size = 'large';
    }
  }

  /** Returns the runners that probably have files of a job with this spec. Some of them may no longer exist. */
  of(spec: FilesOfJob): ReadonlyMap<NodeId, Warmth> {
    if (this.#contents === null || (spec.image ?? spec.inputs ?? spec.caches) === undefined) return NONE;
    const found = new Map<NodeId, Record<keyof Warmth, number>>();
    for (const { key } of contentsOf(spec)) {
      const content = this.#contents.get(key);
      if (content === undefined) continue;
      for (const runner of content.runners) {
        const warmth = found.get(runner) ?? { large: 0, small: 0 };
        warmth[content.size] += 1;
        found.set(runner, warmth);
      }
    }
    return found;
  }

  #add(key: string, runner: NodeId): Content {
    this.#contents ??= new LRUCache({ max: MOST_CONTENTS });
    const content = this.#contents.get(key) ?? { size: 'small', runners: new Set() };
    this.#contents.set(key, content);
    const { runners } = content;
    runners.delete(runner);
    runners.add(runner);
    for (const oldest of runners) {
      if (runners.size <= MOST_RUNNERS) break;
      runners.delete(oldest);
    }
    return content;
  }
}

/** Returns the contents that a machine loads for a job. A cache that the job only writes is not among them. */
function contentsOf({ image, inputs, caches, project = DEFAULT_NAME }: FilesOfJob): readonly UsedContent[] {
  const contents: UsedContent[] = [];
  if (inputs?.rootDigest !== undefined) contents.push({ key: inputs.rootDigest, isLarge: false });
  const imageName = typeof image === 'string' ? image : image?.name;
  if (imageName !== undefined) contents.push({ key: imageName, isLarge: true });
  // A malformed spec in the log must not crash the replicas, so the types of the caches are checked here.
  for (const cache of Array.isArray(caches) ? caches : []) {
    if (typeof cache?.key !== 'string' || cache.mode === 'write') continue;
    contents.push({ key: `${project} ${cache.key}`, isLarge: cache.mode === 'resident' });
  }
  return contents;
}

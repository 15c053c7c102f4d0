import { LRUCache } from 'lru-cache';
import type { NodeId } from '../base/ids.ts';
import type { LiveJob } from '../jobs/job.ts';
import type { JobSpec } from '../jobs/spec.ts';

/** The number of images and input trees that are remembered, and of runners for each. */
const MOST_CONTENTS = 1024;
const MOST_RUNNERS = 16;
/** The state does not know the size of a tree. It counts as large once a job with it took this long to start. */
const SLOW_START_MS = 3000;

/** `large`: the runner has the image of a job or its large inputs. `small`: it has only inputs that load quickly. */
export type Warmth = 'large' | 'small';

interface Content {
  size: Warmth;
  /** The most recent is last. */
  readonly runners: Set<NodeId>;
}

const NONE: ReadonlyMap<NodeId, Warmth> = new Map();

/**
 * Remembers where images and input trees were used last. It is only a hint: machines evict files, and a node that
 * restarts forgets it, so no result of `apply` may depend on it.
 */
export class WarmRunners {
  #contents: LRUCache<string, Content> | null = null;

  /** Notes an attempt that has started or ended. */
  note(job: LiveJob): void {
    const { runner, assignedAt, takesOverFrom } = job.current;
    const [image, tree] = contentsOf(job.spec);
    if (image !== undefined) this.#add(image, runner).size = 'large';
    if (tree === undefined) return;
    const content = this.#add(tree, runner);
    const waitedMs = job.current.state === 'running' ? job.current.startedAt - assignedAt : 0;
    if (takesOverFrom === undefined && waitedMs >= SLOW_START_MS) content.size = 'large';
  }

  /** The runners that probably have files of such a job. Some may no longer exist. */
  of(spec: Pick<JobSpec, 'image' | 'inputs'>): ReadonlyMap<NodeId, Warmth> {
    if (this.#contents === null || (spec.image === undefined && spec.inputs === undefined)) return NONE;
    const found = new Map<NodeId, Warmth>();
    for (const key of contentsOf(spec)) {
      const content = key === undefined ? undefined : this.#contents.get(key);
      if (content === undefined) continue;
      for (const runner of content.runners) if (found.get(runner) !== 'large') found.set(runner, content.size);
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

/** The name of the image and the digest of the tree. */
function contentsOf({ image, inputs }: Pick<JobSpec, 'image' | 'inputs'>): [string | undefined, string | undefined] {
  return [typeof image === 'string' ? image : image?.name, inputs?.rootDigest];
}

import { LRUCache } from 'lru-cache';
import type { NodeId } from '../base/ids.ts';
import type { LiveJob } from '../jobs/job.ts';
import { DEFAULT_NAME } from '../jobs/plan.ts';
import type { JobSpec } from '../jobs/spec.ts';

/** The number of images, input trees and caches that are remembered, and of runners for each. */
const MOST_CONTENTS = 1024;
const MOST_RUNNERS = 16;
/** The state does not know the size of a tree. It counts as large once a job with it took this long to start. */
const SLOW_START_MS = 3000;

/** `large`: the runner has a job's image, resident cache or large inputs. `small`: only inputs that load quickly. */
export type Warmth = 'large' | 'small';

/** What a machine may have of a job. */
type FilesOfJob = Pick<JobSpec, 'image' | 'inputs' | 'caches' | 'project'>;

interface Content {
  size: Warmth;
  /** The most recent is last. */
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
    const [tree, ...large] = contentsOf(job.spec);
    for (const key of large) if (key !== undefined) this.#add(key, runner).size = 'large';
    if (tree === undefined) return;
    const content = this.#add(tree, runner);
    const waitedMs = job.current.state === 'running' ? job.current.startedAt - assignedAt : 0;
    if (takesOverFrom === undefined && waitedMs >= SLOW_START_MS) content.size = 'large';
  }

  /** The runners that probably have files of such a job. Some may no longer exist. */
  of(spec: FilesOfJob): ReadonlyMap<NodeId, Warmth> {
    if (this.#contents === null || (spec.image ?? spec.inputs ?? spec.caches) === undefined) return NONE;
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

/** The digest of the tree, the name of the image, and the resident caches. */
function contentsOf({ image, inputs, caches, project = DEFAULT_NAME }: FilesOfJob): readonly (string | undefined)[] {
  // A malformed spec in the log must not stop the replicas.
  const resident = Array.isArray(caches) ? caches.filter((cache) => cache?.mode === 'resident') : [];
  const keys = resident.map(({ key }) => (typeof key === 'string' ? `${project} ${key}` : undefined));
  return [inputs?.rootDigest, typeof image === 'string' ? image : image?.name, ...keys];
}

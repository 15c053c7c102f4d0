import { type Identity, SYSTEM } from '../../../src/access/auth.ts';
import { SharedTasks } from '../../../src/async/shared-tasks.ts';
import { type ContentName, nameKey, needsRenewal } from '../../../src/content/content-name.ts';
import { manifestOf, unrecordedMs } from '../../../src/state/member.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import type { StateAccess } from './state-access.ts';

/** The identity with which the cluster uses names on behalf of a job or a client. */
export const CLUSTER_IDENTITY: Identity = { principal: SYSTEM, scopes: [] };

type DebugLogger = { debug(fields: object, message: string): void };

/** Records uses of named content, such as caches and images, to postpone its expiry. */
export class NameUses {
  readonly #state: Pick<StateAccess, 'propose'>;
  readonly #logger: DebugLogger;
  /** The proposals under way, shared by name because many jobs may begin with the same cache at once. */
  readonly #recording = new SharedTasks<unknown>();

  constructor(state: Pick<StateAccess, 'propose'>, logger: DebugLogger) {
    this.#state = state;
    this.#logger = logger;
  }

  /**
   * Records the use of a name in the background. A failure changes nothing for the user, because a later use is
   * recorded instead.
   */
  record(identity: Identity, name: ContentName): void {
    if (needsRenewal(name, Date.now())) this.#propose(identity, name);
  }

  /** Records that a tag or a manifest is pulled or run, as `record` does. The use is recorded at the manifest. */
  recordImage(state: Pick<ClusterState, 'names' | 'projects'>, image: ContentName): void {
    const manifest = manifestOf(state.names, image);
    if (manifest === undefined || Date.now() - manifest.usedAt <= unrecordedMs(state, image.project)) return;
    this.#propose(CLUSTER_IDENTITY, manifest);
  }

  #propose(identity: Identity, name: ContentName): void {
    const key = nameKey(name);
    const { space, project } = name;
    void this.#recording.run(key, () =>
      this.#state
        .propose(identity, { kind: 'useName', space, project, name: name.name }, () => undefined)
        .catch((err: unknown) => this.#logger.debug({ err, name: key }, 'the use of a name could not be recorded')),
    );
  }
}

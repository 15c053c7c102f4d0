import { findGroup } from '../../../../src/api/endpoints/groups.ts';
import { type GroupView, toGroupView } from '../../../../src/api/views/group-view.ts';
import type { GroupId } from '../../../../src/base/ids.ts';
import type { Replica } from '../../replica/replica.ts';
import type { JobWatch } from './job-watch.ts';

export interface GroupServiceDependencies {
  readonly replica: Pick<Replica, 'state' | 'barrier'>;
  readonly watch: Pick<JobWatch, 'until'>;
}

/** Waits for groups; everything else about them is answered from the state. */
export class GroupService {
  readonly #dependencies: GroupServiceDependencies;

  constructor(dependencies: GroupServiceDependencies) {
    this.#dependencies = dependencies;
  }

  /** @throws Rejection `unknownGroup` */
  async wait(id: GroupId, timeoutMs: number, signal: AbortSignal): Promise<GroupView> {
    const { replica, watch } = this.#dependencies;
    await replica.barrier();
    const over = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
    const finished = await watch.until(id, over, () => {
      const group = findGroup(replica.state, id);
      return group.state === 'finished' ? group : undefined;
    });
    return toGroupView(finished ?? findGroup(replica.state, id));
  }
}

import { levelOf } from '../../../src/state/tables/cluster-level.ts';
import type { Duty } from '../member/duty.ts';
import type { Member } from '../member/member.ts';
import type { DataFolder } from '../storage/data-folder.ts';
import type { Membership } from './membership.ts';

interface LevelFollowers {
  readonly folder: Pick<DataFolder, 'prepareLevel'>;
  readonly blobs: { setLevel(level: number): Promise<void> };
  readonly membership: Pick<Membership, 'levelChanged'>;
}

/**
 * Prepares the data folder and the blob thread whenever the cluster's level changes. The leader has usually had this
 * node prepared already, but not if the node joined while the level was raised.
 */
export class LevelWatch implements Duty {
  readonly #member: Member;
  readonly #followers: LevelFollowers;
  /** The level for which the data folder was last prepared. */
  #level = 0;

  constructor(member: Member, followers: LevelFollowers) {
    this.#member = member;
    this.#followers = followers;
  }

  start(): void {
    this.changed();
  }

  restored(): void {
    this.changed();
  }

  changed(): void {
    const level = levelOf(this.#member.replica.state);
    if (level === this.#level) return;
    this.#level = level;
    const { folder, blobs, membership } = this.#followers;
    // The call fails only when the blob thread has ended, which is reported elsewhere.
    void folder.prepareLevel(level).then(() => blobs.setLevel(level).catch(() => {}), this.#member.fatal);
    membership.levelChanged();
  }
}

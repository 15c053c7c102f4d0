import type { GroupId, JobId } from '../../base/ids.ts';
import type { Refusal } from '../../base/refusal.ts';

/** What a command answers its proposer. Every replica finds the same. */
export type CommandResult =
  | {
      readonly ok: true;
      readonly job?: JobId;
      readonly group?: GroupId;
      /** It was made before, under the same key. */
      readonly existed?: boolean;
    }
  | Refusal;

export const DONE: CommandResult = { ok: true };

import type { GroupId, JobId } from '../../base/ids.ts';
import type { Refusal } from '../../base/refusal.ts';

/** The result of a command. It is the same at every replica. */
export type CommandResult =
  | {
      readonly ok: true;
      readonly job?: JobId;
      readonly group?: GroupId;
      /** It was created earlier under the same key. */
      readonly existed?: boolean;
    }
  | Refusal;

export const DONE: CommandResult = { ok: true };

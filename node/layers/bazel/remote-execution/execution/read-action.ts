import type { Digest } from '../../../../../src/content/cas/digest.ts';
import { digestOf } from '../../translation/digests.ts';
import {
  type Action,
  ActionSchema,
  type Command,
  CommandSchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { parseMessage } from '../cas/messages.ts';
import { readNeeded } from '../cas/missing-inputs.ts';
import type { CasStore } from '../cas/store.ts';

export interface KnownAction {
  readonly digest: Digest;
  readonly action: Action;
  readonly command: Command;
  readonly inputRoot: Digest;
}

/** @throws MissingInputs; Rejection `invalidRequest` when the blob is not an action */
export async function readAction(store: CasStore, digest: Digest): Promise<KnownAction> {
  const action = parseMessage(ActionSchema, await readNeeded(store, digest));
  const commandDigest = digestOf(action.commandDigest, digest.function, 'command_digest');
  const inputRoot = digestOf(action.inputRootDigest, digest.function, 'input_root_digest');
  const command = parseMessage(CommandSchema, await readNeeded(store, commandDigest));
  return { digest, action, command, inputRoot };
}

import { posix } from 'node:path';
import { Rejection } from '../../../../../src/base/errors.ts';
import type { BlobName, Digest } from '../../../../../src/content/cas/digest.ts';
import { decodeDirectory } from '../../../../../src/content/cas/directory.ts';
import {
  type Action,
  ActionSchema,
  type Command,
  CommandSchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { readDigest } from '../../translation/digests.ts';
import { type CasStore, parseMessage } from '../cas/cas-store.ts';
import { readNeeded } from '../cas/missing-inputs.ts';

/** An action with the messages that it refers to, as read from the store. */
export interface KnownAction {
  readonly digest: Digest;
  readonly action: Action;
  readonly command: Command;
  readonly inputRoot: Digest;
}

/** @throws MissingInputs; Rejection `invalidRequest` when the blob is not an action */
export async function readAction(store: CasStore, digest: Digest): Promise<KnownAction> {
  const action = parseMessage(ActionSchema, await readNeeded(store, digest));
  const commandDigest = readDigest(action.commandDigest, digest.function, 'command_digest');
  const inputRoot = readDigest(action.inputRootDigest, digest.function, 'input_root_digest');
  const command = parseMessage(CommandSchema, await readNeeded(store, commandDigest));
  return { digest, action, command, inputRoot };
}

/**
 * Returns the arguments of a command, with the program's name replaced by its path if the input root contains it. This
 * applies only to a name without a slash in a command without a PATH, because clients before version 2.3 of the API
 * expect such a program in the input root. With a PATH, the name is searched there.
 */
export async function resolveArguments(
  store: Pick<CasStore, 'readFolder'>,
  { arguments: all, environmentVariables, workingDirectory }: Command,
  inputRoot: Digest,
): Promise<readonly string[]> {
  const [program = '', ...others] = all;
  if (program === '' || program.includes('/') || environmentVariables.some(({ name }) => name === 'PATH')) return all;
  const working = posix.normalize(workingDirectory);
  for (const folder of new Set([working, '.'])) {
    if (!(await treeHasFile(store, inputRoot, posix.join(folder, program)))) continue;
    const path = posix.relative(working, posix.join(folder, program));
    return [path.includes('/') ? path : `./${path}`, ...others];
  }
  return all;
}

async function treeHasFile(store: Pick<CasStore, 'readFolder'>, root: BlobName, path: string): Promise<boolean> {
  const parts = path.split('/');
  const last = parts.pop();
  let folder = root;
  try {
    for (const part of parts) {
      const next = decodeDirectory(await store.readFolder(folder), folder.function).directories.find(
        ({ name }) => name === part,
      );
      if (next === undefined) return false;
      folder = next.digest;
    }
    const { files, symlinks } = decodeDirectory(await store.readFolder(folder), folder.function);
    return [...files, ...symlinks].some(({ name }) => name === last);
  } catch (error) {
    // Missing and invalid folders are reported when the job fetches its inputs.
    if (error instanceof Rejection) return false;
    throw error;
  }
}

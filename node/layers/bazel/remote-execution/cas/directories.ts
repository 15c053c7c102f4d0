import type { Digest } from '../../../../../src/content/cas/digest.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import { digestOf } from '../../translation/digests.ts';
import {
  type Directory,
  DirectorySchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { GRPC_LIMITS } from '../../../grpc/limits.ts';
import { parseMessage } from './messages.ts';
import type { CasStore } from './store.ts';

export interface SizedDirectory {
  readonly directory: Directory;
  /** The size of the encoded message in bytes. */
  readonly size: number;
}

/**
 * The folders of a tree, each once, the root first. Missing folders are skipped.
 * @throws Rejection `notFound` for the root, `invalidRequest` for a blob that is not a folder, `tooLarge`
 */
export async function* directoriesOf(store: CasStore, root: Digest): AsyncGenerator<SizedDirectory, void> {
  const { treeFolders } = GRPC_LIMITS;
  const known = new Set([root.hash]);
  // The loop appends to this list while iterating over it.
  const digests = [root];
  for (const digest of digests) {
    const bytes = await store.readWhole(digest).catch((error: unknown) => {
      if (digest !== root && error instanceof Rejection && error.code === 'notFound') return null;
      throw error;
    });
    if (bytes === null) continue;
    const directory = parseMessage(DirectorySchema, bytes);
    yield { directory, size: bytes.length };
    for (const { digest: message } of directory.directories) {
      const next = digestOf(message, root.function, 'a folder of the tree');
      if (known.has(next.hash)) continue;
      if (known.size >= treeFolders) {
        const limit = { name: 'treeFolders', value: treeFolders };
        throw new Rejection('tooLarge', `the tree has more than ${treeFolders} folders`, { limit });
      }
      known.add(next.hash);
      digests.push(next);
    }
  }
}

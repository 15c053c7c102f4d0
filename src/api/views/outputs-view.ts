import { z } from 'zod';
import type { Wire } from '../fields/wire.ts';

export const outputItem = z.object({
  path: z.string(),
  kind: z.enum(['file', 'directory', 'symlink']),
  size: z.exactOptional(z.int()).describe('The size of a file in bytes.'),
  hash: z.exactOptional(z.string()).describe('SHA-256 of a file.'),
  executable: z.exactOptional(z.boolean()),
  mode: z
    .exactOptional(z.string())
    .describe('Permission bits of a file in octal, such as `600`, unless they are 644 or 755.'),
  target: z.exactOptional(z.string()).describe('The target of a symbolic link.'),
});
/** A file, folder or symbolic link among the outputs of a job. */
export type OutputItem = Wire<typeof outputItem>;

export const outputsView = z
  .object({
    rootDigest: z
      .string()
      .nullable()
      .describe('The root digest of the tree of output files, or null if the job has none.'),
    entries: z.int(),
    bytes: z.int(),
    items: z.array(outputItem),
    nextCursor: z.string().nullable(),
  })
  .meta({ id: 'Outputs' });
export type OutputsView = Wire<typeof outputsView>;

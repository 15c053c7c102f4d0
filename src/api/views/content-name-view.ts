import { z } from 'zod';
import { formatDuration } from '../../base/units.ts';
import { type ContentName, expiryOfName } from '../../content/content-name.ts';
import { count, time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { toTime } from './job-view.ts';

export const contentNameView = z
  .object({
    space: z.string().describe('The kind of name, such as `cache` or `image`.'),
    project: z.string(),
    name: z.string(),
    digest: z.string().describe('The digest of the blob, or of the root of the tree, as `sha256:…`.'),
    content: z.enum(['tree', 'blob']),
    parts: z.array(z.string()).describe('Further blobs that the name keeps from eviction.'),
    bytes: count.describe('The total size of the named files, in bytes.'),
    attributes: z.record(z.string(), z.string()),
    owner: z.string().describe('The principal that last set the name.'),
    createdAt: time,
    changedAt: time,
    usedAt: time.describe('Approximately when the name was last used; not every use is recorded.'),
    ttl: z.string().nullable().describe('How long the name is kept after its last use, or null if it does not expire.'),
    expiresAt: time
      .nullable()
      .describe('When the name expires unless it is used before then, or null if it does not expire.'),
  })
  .meta({ id: 'ContentName' });
export type ContentNameView = Wire<typeof contentNameView>;

export function toContentNameView(record: ContentName): ContentNameView {
  const {
    ttlMs,
    createdAt,
    changedAt,
    usedAt,
    byUnprotectedJob: _,
    byUnverifiedWriter: _by,
    sizes: _sizes,
    ...rest
  } = record;
  const expiresAt = expiryOfName(record);
  return {
    ...rest,
    createdAt: toTime(createdAt),
    changedAt: toTime(changedAt),
    usedAt: toTime(usedAt),
    ttl: ttlMs === null ? null : formatDuration(ttlMs),
    expiresAt: expiresAt === null ? null : toTime(expiresAt),
  };
}

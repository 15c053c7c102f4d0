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
    digest: z.string().describe('The blob, or the root of the tree, as `sha256:…`.'),
    content: z.enum(['tree', 'blob']),
    parts: z.array(z.string()).describe('Further blobs that the name keeps from eviction.'),
    bytes: count.describe('The size of all its files.'),
    attributes: z.record(z.string(), z.string()),
    owner: z.string().describe('The principal that set it last.'),
    createdAt: time,
    changedAt: time,
    usedAt: time.describe('The approximate time of its last use: not every use is recorded.'),
    ttl: z.string().nullable().describe('How long it is kept after its last use; null: no expiry.'),
    expiresAt: time.nullable().describe('When it expires unless it is used before.'),
  })
  .meta({ id: 'ContentName' });
export type ContentNameView = Wire<typeof contentNameView>;

export function toContentNameView(record: ContentName): ContentNameView {
  const { ttlMs, createdAt, changedAt, usedAt, byUnprotectedJob: _, ...rest } = record;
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

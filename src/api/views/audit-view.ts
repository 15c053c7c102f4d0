import { z } from 'zod';
import { AUDIT_CHAINS, type AuditEntry, ofEachChain } from '../../access/audit/entry.ts';
import { count, time } from '../fields/fields.ts';
import { toTime } from './job-view.ts';
import type { Wire } from '../fields/wire.ts';

export const auditChain = z.enum(AUDIT_CHAINS);

export const auditEntryView = z
  .object({
    chain: auditChain.describe(
      'The hash chain that the entry belongs to. `settings`: changes of tokens, members, queues and so on. `access`: commands in running jobs, exchanged identity tokens, backups. `secrets`: changes of secrets, and the jobs that received them. `activity`: jobs, groups, schedules, names. `refused`: refused requests.',
    ),
    number: count.describe('The position of the entry in its chain, from 1.'),
    at: time,
    index: count.describe('The index in the replicated log.'),
    principal: z.string().describe('The caller, such as `token:NAME` or `job:ID`; `nobody` if it had no valid token.'),
    token: z.string().nullable().describe("The id of the caller's token, or null if there is none."),
    address: z.string().nullable().describe('The address of the client, or null if unknown.'),
    action: z.string().describe('The name of the endpoint, such as `createToken`.'),
    kind: z.string().describe('The kind of the objects in `objects`.'),
    objects: z
      .array(z.string())
      .describe('The ids or names of the affected objects, at most 64. A token is listed with both.'),
    through: z
      .string()
      .nullable()
      .describe('The last job of a batch, whose first job is in `objects`; otherwise null.'),
    count: count.describe('The number of objects, or of refused requests.'),
    project: z.string().nullable(),
    refused: z.string().nullable().describe('The error code; null if the request was allowed.'),
    previous: z.string().describe('The hash of the previous entry in its chain.'),
    hash: z.string().describe('The SHA-256 of all other fields of the entry.'),
  })
  .meta({ id: 'AuditEntry' });
/** Who did what, from where, and whether it was allowed. */
export type AuditEntryView = Wire<typeof auditEntryView>;

const end = z.object({ number: count, hash: z.string() });
export const auditPage = z
  .object({
    items: z.array(auditEntryView),
    nextCursor: z.string().nullable(),
    ends: z.object(ofEachChain(() => end)).describe('The last entry of each chain.'),
  })
  .meta({ id: 'AuditPage' });
export type AuditPageView = Wire<typeof auditPage>;

export function toAuditView(entry: AuditEntry): AuditEntryView {
  const { chain, number, at, index, ...rest } = entry;
  return { chain, number, at: toTime(at), index, ...rest, objects: [...entry.objects] };
}

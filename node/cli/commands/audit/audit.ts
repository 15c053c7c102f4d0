import { AUDIT_CHAINS, type AuditEntry, ofEachChain } from '../../../../src/access/audit/entry.ts';
import { AuditCheck } from '../../../../src/access/audit/verify.ts';
import { type AuditEntryView, type AuditPageView, fromAuditView } from '../../../../src/api/views/audit-view.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { AuditQuery } from '../../../../src/client/resources/audit-client.ts';
import { EXIT } from '../../terminal/exit-codes.ts';
import { plain } from '../../terminal/plain-text.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { durationOf } from '../../flags/duration-flag.ts';
import { pageResult } from '../../terminal/list-result.ts';
import { printStream } from '../../terminal/print-stream.ts';
import type { AUDIT } from './audit-commands.ts';

const DEFAULT_LIMIT = 50;
const HEADING = ['TIME', 'WHO', 'FROM', 'ACTION', 'OBJECT', 'PROJECT', 'OUTCOME'];
const OPTIONAL = ['PROJECT', 'FROM'];

export const audit: Action<typeof AUDIT> = {
  async list(context, _, options) {
    const { principal, action, kind, object, project, outcome, since, until, limit = DEFAULT_LIMIT } = options;
    const filter = { principal, action, kind, object, project, outcome };
    const client = connect(context, options);
    if (options.follow) {
      if (since !== undefined || until !== undefined || options.limit !== undefined) {
        throw new UsageError('--follow shows only new entries and cannot be used with --since, --until or --limit');
      }
      return printStream(
        context,
        (signal) => client.audit.follow(filter, { signal }),
        (entry) => ({ value: entry, text: () => lineOf(entry) }),
      );
    }
    const now = Date.now();
    const times = { since: timeOf('--since', since, now), until: timeOf('--until', until, now) };
    if (times.since !== undefined && times.until !== undefined && times.since >= times.until) {
      throw new UsageError(
        '--since must be earlier than --until',
        'durations count back from now: --since 2h --until 1h',
      );
    }
    const found: AuditEntryView[] = [];
    // Pages may have fewer entries than requested, or none, if few match.
    for await (const { items } of pages(client, { ...filter, ...times, limit: Math.min(limit + 1, LIMITS.listMax) })) {
      found.push(...items);
      if (found.length > limit) break;
    }
    const page = { items: found.slice(0, limit), nextCursor: found.length > limit ? String(limit) : null };
    return pageResult(page, { heading: HEADING, rowOf, optional: OPTIONAL });
  },
  async verify(context, _, options) {
    const { checked, faults } = await checkHashes(connect(context, options));
    const lines = AUDIT_CHAINS.map((chain) => {
      const fault = faults.find((one) => one.chain === chain);
      const verdict = fault === undefined ? 'unaltered' : `entry ${fault.number} is ${fault.fault}`;
      return `${chain}: ${checked[chain]} entries, ${verdict}`;
    });
    return {
      value: { checked, faults },
      text: lines.join('\n'),
      exitCode: faults.length === 0 ? EXIT.done : EXIT.failed,
    };
  },
};

async function checkHashes(client: QuorateClient) {
  let started: AuditCheck | null = null;
  for await (const { items, ends } of pages(client, { limit: LIMITS.listMax })) {
    started ??= new AuditCheck(ends);
    for (const entry of items) started.add(fromAuditView(entry));
  }
  const { ends } = await client.audit.list({ limit: 1 });
  const check = started ?? new AuditCheck(ends);
  const faults = check.faults(ends);
  return { checked: ofEachChain((chain) => check.checked(chain)), faults };
}

async function* pages(client: QuorateClient, query: AuditQuery): AsyncGenerator<AuditPageView, void> {
  for (let cursor: string | undefined; ;) {
    const page = await client.audit.list({ ...query, ...(cursor !== undefined && { cursor }) });
    yield page;
    if (page.nextCursor === null) return;
    cursor = page.nextCursor;
  }
}

function lineOf(entry: AuditEntryView): string {
  const cells = rowOf(entry).filter((cell) => cell !== '');
  return cells.map(plain).join('  ');
}

function rowOf(entry: AuditEntryView): readonly string[] {
  const { at, principal, token, address, action, project, refused } = entry;
  const who = principal.startsWith('job:') && token !== null ? `${principal} for token ${token}` : principal;
  return [at, who, address ?? '', action, objectOf(entry), project ?? '', refused ?? 'allowed'];
}

function objectOf({
  kind,
  objects,
  through,
  count,
}: Pick<AuditEntry, 'kind' | 'objects' | 'through' | 'count'>): string {
  const [first] = objects;
  if (first === undefined) return count > 1 ? `${kind} (${count})` : kind;
  const more = through === null ? objects.slice(1).join(' ') : `to ${through}`;
  return [kind, first, more, count > 1 ? `(${count})` : ''].filter((part) => part !== '').join(' ');
}

/** A time, or a duration before now. @throws UsageError */
function timeOf(flag: string, text: string | undefined, now: number): string | undefined {
  if (text === undefined) return undefined;
  const at = /^\d{4}-/.test(text) ? Date.parse(text) : now - durationOf(flag, text);
  if (!Number.isFinite(at)) throw new UsageError(`${flag} must be a time such as 2030-01-31T08:00:00Z, or a duration`);
  return new Date(at).toISOString();
}

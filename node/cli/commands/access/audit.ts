import { AUDIT_CHAINS, type AuditEntry } from '../../../../src/access/audit/entry.ts';
import type { AuditEntryView } from '../../../../src/api/views/audit-view.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { auditPages, verifyAudit } from '../../../../src/client/resources/verify-audit.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { readTimeFlag } from '../../flags/flag-values.ts';
import { plain } from '../../terminal/plain-text.ts';
import { printStream } from '../../terminal/print-stream.ts';
import { EXIT } from '../../terminal/result.ts';
import { pageResult } from '../../terminal/table.ts';
import type { AUDIT } from './access-commands.ts';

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
    const times = { since: readTimeFlag('--since', since, now), until: readTimeFlag('--until', until, now) };
    if (times.since !== undefined && times.until !== undefined && times.since >= times.until) {
      throw new UsageError(
        '--since must be earlier than --until',
        'durations count back from now: --since 2h --until 1h',
      );
    }
    const found: AuditEntryView[] = [];
    // A page may be short or empty if few entries match, so pages are read until enough entries are found.
    for await (const { items } of auditPages(client.audit, {
      ...filter,
      ...times,
      limit: Math.min(limit + 1, LIMITS.listMax),
    })) {
      found.push(...items);
      if (found.length > limit) break;
    }
    const page = { items: found.slice(0, limit), nextCursor: found.length > limit ? String(limit) : null };
    return pageResult(page, { heading: HEADING, rowOf: auditRow, optional: OPTIONAL });
  },
  async verify(context, _, options) {
    const { checked, faults } = await verifyAudit(connect(context, options).audit);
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

function lineOf(entry: AuditEntryView): string {
  const cells = auditRow(entry).filter((cell) => cell !== '');
  return cells.map(plain).join('  ');
}

function auditRow(entry: AuditEntryView): readonly string[] {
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

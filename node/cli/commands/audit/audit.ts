import { type AuditEntryView, type AuditPageView, fromAuditView } from '../../../../src/api/views/audit-view.ts';
import { AUDIT_CHAINS, type AuditEntry, ofEachChain } from '../../../../src/access/audit/entry.ts';
import { AuditCheck } from '../../../../src/access/audit/verify.ts';
import type { AuditFilter, AuditQuery } from '../../../../src/client/resources/audit-client.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { durationOf } from '../../flags/duration-flag.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { followUntilStopped } from '../../terminal/follow-until-stopped.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { plain } from '../../../client/plain-text.ts';
import { table } from '../../terminal/table.ts';
import { UsageError } from '../../../client/usage-error.ts';

export interface AuditOptions extends ConnectionOptions, AuditFilter {
  readonly since?: string;
  readonly until?: string;
  readonly limit?: number;
  readonly follow?: true;
}

const DEFAULT_LIMIT = 50;
const HEADING = ['TIME', 'WHO', 'FROM', 'ACTION', 'OBJECT', 'PROJECT', 'OUTCOME'];
const OPTIONAL = ['PROJECT', 'FROM'];

export async function audit(context: CommandContext, _operands: readonly [], options: AuditOptions): Promise<number> {
  const { principal, action, kind, object, project, outcome, since, until, limit = DEFAULT_LIMIT } = options;
  const filter = { principal, action, kind, object, project, outcome };
  const client = connect(context, options);
  if (options.follow === true) {
    if (since !== undefined || until !== undefined || options.limit !== undefined) {
      throw new UsageError('--follow shows only new entries: leave out --since, --until and --limit');
    }
    return follow(context, client, filter, options);
  }
  const times = { since: timeOf('--since', since), until: timeOf('--until', until) };
  const found: AuditEntryView[] = [];
  // Pages may have fewer entries than requested, also none, if few match.
  for await (const { items } of pages(client, { ...filter, ...times, limit: Math.min(limit + 1, LIMITS.listMax) })) {
    found.push(...items);
    if (found.length > limit) break;
  }
  const shown = found.slice(0, limit);
  if (options.json === true) {
    for (const entry of shown) await context.stdout.json(entry);
    return EXIT.done;
  }
  await context.stdout.line(table(HEADING, shown.map(rowOf), context.stdout.columns, OPTIONAL));
  if (found.length > limit) await context.stderr.line(`There are more than these ${limit}: --limit N`);
  return EXIT.done;
}

/** Checks the hashes of all entries. The exit code is 1 if one was altered or is missing. */
export async function auditVerify(
  context: CommandContext,
  _operands: readonly [],
  options: ConnectionOptions,
): Promise<number> {
  const client = connect(context, options);
  let check: AuditCheck | null = null;
  for await (const { items, ends } of pages(client, { limit: LIMITS.listMax })) {
    check ??= new AuditCheck(ends);
    for (const entry of items) check.add(fromAuditView(entry));
  }
  const { ends } = await client.audit.list({ limit: 1 });
  check ??= new AuditCheck(ends);
  const faults = check.faults(ends);
  const verified = check;
  const checked = ofEachChain((chain) => verified.checked(chain));
  if (options.json === true) await context.stdout.json({ checked, faults });
  else {
    for (const chain of AUDIT_CHAINS) {
      const fault = faults.find((one) => one.chain === chain);
      const what = fault === undefined ? 'unaltered' : `the entry ${fault.number} is ${fault.fault}`;
      await context.stdout.line(`${chain}: ${checked[chain]} entries, ${what}`);
    }
  }
  return faults.length === 0 ? EXIT.done : EXIT.failed;
}

async function* pages(client: QuorateClient, query: AuditQuery): AsyncGenerator<AuditPageView, void> {
  for (let cursor: string | undefined; ;) {
    const page = await client.audit.list({ ...query, ...(cursor !== undefined && { cursor }) });
    yield page;
    if (page.nextCursor === null) return;
    cursor = page.nextCursor;
  }
}

async function follow(
  context: CommandContext,
  client: QuorateClient,
  filter: AuditFilter,
  { json }: ConnectionOptions,
): Promise<number> {
  const { stdout } = context;
  await followUntilStopped(
    context,
    (signal) => client.audit.follow(filter, { signal }),
    async (entry) => {
      const cells = rowOf(entry).filter((cell) => cell !== '');
      await (json === true ? stdout.json(entry) : stdout.line(cells.map(plain).join('  ')));
    },
  );
  return EXIT.done;
}

function rowOf(entry: AuditEntryView): readonly string[] {
  const { at, principal, address, action, project, refused } = entry;
  return [at, principal, address ?? '', action, objectOf(entry), project ?? '', refused ?? 'allowed'];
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
function timeOf(flag: string, text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const at = /^\d{4}-/.test(text) ? Date.parse(text) : Date.now() - durationOf(flag, text);
  if (!Number.isFinite(at)) throw new UsageError(`${flag} must be a time such as 2030-01-31T08:00:00Z, or a duration`);
  return new Date(at).toISOString();
}

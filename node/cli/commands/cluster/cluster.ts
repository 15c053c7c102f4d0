import type { ClusterView, MemberView } from '../../../../src/api/views/views.ts';
import { formatCount } from '../../../../src/api/wording/format.ts';
import { shortenIds } from '../../../../src/base/object-names.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { readMachineNames } from '../../../../src/client/find-objects.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { resolveId } from '../../flags/resolve-id.ts';
import { formatAge } from '../../terminal/format-values.ts';
import { plain } from '../../terminal/plain-text.ts';
import { type ActionContext, EXIT, type Result } from '../../terminal/result.ts';
import { formatFields, table } from '../../terminal/table.ts';
import { backupFields } from './backup-fields.ts';
import type { CLUSTER } from './cluster-commands.ts';

export const cluster: Action<typeof CLUSTER> = {
  async status(context, _, options) {
    const consistency = options.stale ? 'stale' : 'linearizable';
    const client = connect(context, options);
    return clusterResult(context, client, await client.cluster.get({ consistency }));
  },
  async add(context, { id }, { ttl, ...options }) {
    const client = connect(context, options);
    if (id === undefined) return invite(context, client, ttl);
    if (ttl !== undefined) throw new UsageError('--ttl applies only to a new machine', 'omit either the ID or --ttl');
    const member = await resolveId(client, 'member', id);
    return clusterResult(context, client, await client.cluster.setRole({ id: member, role: 'voter' }));
  },
  async remove(context, { id: text }, { force = false, ...options }) {
    const client = connect(context, options);
    const id = await resolveId(client, 'member', text);
    const view = await client.cluster.remove(id, { force });
    // If the contacted node was removed, no table is printed, because that node no longer knows the leader or the
    // health of the other members.
    await context.print(view.node === id ? { value: view } : await clusterResult(context, client, view));
    const others = view.members.flatMap((member) => (member.id === id ? [] : (member.http ?? [])));
    if (view.node === id) {
      const next = others.length > 0 ? ` Use another: --url ${others.join(',')}` : '';
      await context.print({ note: `The contacted node was removed and is stopping.${next}` });
    }
    return EXIT.done;
  },
  async demote(context, { id }, { force = false, ...options }) {
    const client = connect(context, options);
    const member = await resolveId(client, 'member', id);
    return clusterResult(context, client, await client.cluster.setRole({ id: member, role: 'learner', force }));
  },
  async release(context, { id }, options) {
    const client = connect(context, options);
    const member = await resolveId(client, 'member', id);
    return clusterResult(context, client, await client.cluster.setRole({ id: member, role: 'automatic' }));
  },
  async transfer(context, { id }, options) {
    const client = connect(context, options);
    return clusterResult(
      context,
      client,
      await client.cluster.transferLeadership(await resolveId(client, 'member', id)),
    );
  },
  async upgrade(context, _, options) {
    const client = connect(context, options);
    return clusterResult(context, client, await client.cluster.upgrade());
  },
  async 'rotate-key'(context, _, options) {
    const rotated = await connect(context, options).cluster.rotateKey();
    return {
      value: rotated,
      text: formatFields([
        ['key', rotated.keyId],
        ['members', rotated.members.join(' ')],
      ]),
      note: `The old key and all join tokens are refused now; quorate cluster add prints a new token.
Anyone who had the old key and a copy of the state still knows the secrets in it: set them again.`,
    };
  },
  async set(context, _, { voters, replaceDeadAfter, upgradeAfter, issuerUrl, ...options }) {
    const settings = omitUndefined({
      voters: voters === undefined ? undefined : Number(voters),
      replaceDeadAfter,
      upgradeAfter,
      issuerUrl: issuerUrl === 'none' ? null : issuerUrl,
    });
    if (Object.keys(settings).length === 0) throw new UsageError('no setting was given', 'quorate cluster set --help');
    const client = connect(context, options);
    return clusterResult(context, client, await client.cluster.set(settings));
  },
};

/**
 * Creates the join command for a new machine. Only the command goes to standard output, so that a script can run it.
 */
async function invite({ print }: ActionContext, client: QuorateClient, ttl: string | undefined): Promise<Result> {
  const invitation = await client.cluster.invite(omitUndefined({ ttl }));
  await print({ note: `Run this on the new machine before ${invitation.expiresAt}; it is valid for one node:` });
  return {
    value: invitation,
    text: invitation.command,
    note: `To make it reachable for the other nodes, add --http ADDRESS:8750 --p2p ADDRESS:8751.
It joins as a learner, and is promoted once it has caught up and a voter is needed: quorate cluster status`,
  };
}

/**
 * Returns the result that shows the cluster. Scripts read the columns by position, so only a terminal gets names and
 * short ids.
 */
async function clusterResult(
  { stdout, format }: ActionContext,
  client: QuorateClient,
  view: ClusterView,
): Promise<Result> {
  if (!stdout.isTerminal || format === 'json') return { value: view, text: () => describeCluster(view, null) };
  const read = { consistency: 'stale', signal: AbortSignal.timeout(NAMES_MS) } as const;
  // The command has already succeeded, so the result is shown without names if they cannot be read.
  const names = await readMachineNames(client, read).catch(() => undefined);
  return { text: (columns) => describeCluster(view, columns, names) };
}

const NAMES_MS = 2000;
const HEADING = ['ID', 'ROLE', '', 'HEALTH', 'COMMITTED', 'APPLIED', 'LAG', 'SEEN', 'VERSION', 'HTTP', 'ADDRESSES'];
const OPTIONAL = ['ADDRESSES', 'COMMITTED', 'APPLIED', 'VERSION', 'HTTP', 'SEEN', 'LAG'];

/**
 * Formats the settings, members and warnings of the cluster.
 * @param columns the width of the terminal, or null for no limit
 */
function describeCluster(
  view: ClusterView,
  columns: number | null,
  names?: ReadonlyMap<string, string | null>,
): string {
  const shorten = (text: string): string => (columns === null ? text : shortenIds(text));
  const withName = (row: readonly string[], name?: string | null) => (names ? row.toSpliced(1, 0, name ?? '') : row);
  const { settings, members, warnings, advice = [], nodeWarnings = [], upgrade = null } = view;
  const voting = members.filter(({ role }) => role === 'voter').length;
  const head = formatFields([
    ['cluster', view.clusterId],
    ['leader', shorten(view.leader ?? 'none')],
    ['term', String(view.term)],
    ['committed', String(view.commitIndex)],
    ['applied', `${view.appliedIndex} at ${shorten(view.node)}`],
    [
      'voters',
      `${voting} of ${settings.voters} desired; dead voters are replaced: ${replacedText(settings.replaceDeadAfter)}`,
    ],
    ...(view.level === undefined ? [] : [['level', String(view.level)] as const]),
    ...(upgrade === null ? [] : [['upgrade', upgradeText(upgrade)] as const]),
    ['survives', `the loss of ${formatCount(view.faultTolerance, 'more voter')}`],
    ['bucket', view.bucket?.address ?? null],
    ...(view.backups === undefined ? [] : backupFields(view.backups)),
  ]);
  const rows = table(
    withName(HEADING, 'NAME'),
    members.map((member) => withName(memberRow(member, view.leader), names?.get(member.id))),
    columns,
    OPTIONAL,
  );
  const ofNodes = nodeWarnings.map(({ code, detail, member }) => ({ code, detail: `${member}: ${detail}` }));
  const warningLines = [...warnings, ...ofNodes, ...advice]
    .map(({ code, detail }) => `warning: ${shorten(plain(detail))} (${code})`)
    .join('\n');
  return [head, rows, ...(warningLines === '' ? [] : [warningLines])].join('\n\n');
}

/** Describes what is left to do to finish an upgrade. */
function upgradeText({ tooOld, at }: NonNullable<ClusterView['upgrade']>): string {
  if (tooOld.length > 0) return `not finished: ${formatCount(tooOld.length, 'member')} to upgrade`;
  const when = at === null ? '' : `, or automatically at ${at}`;
  return `all members run the new version; raise the level with quorate cluster upgrade${when}`;
}

function replacedText(after: string): string {
  if (after === 'never') return 'never';
  return after === 'automatic' ? 'after 10m while there are more than three voters' : `after ${after}`;
}

function memberRow(member: MemberView, leader: string | null): readonly string[] {
  const { id, role, health, version, http, addresses, commitIndex, appliedIndex, lag, lastSeen } = member;
  return [
    id,
    role,
    noteOf(member, leader),
    health,
    numberOrUnknown(commitIndex),
    numberOrUnknown(appliedIndex),
    numberOrUnknown(lag),
    lastSeen === null ? '?' : formatAge(Date.now() - Date.parse(lastSeen)),
    version,
    http ?? '',
    addresses.join(' '),
  ];
}

function noteOf({ id, wish }: MemberView, leader: string | null): string {
  const notes = { voter: 'pinned as voter', learner: 'pinned as learner', leave: 'leaving' };
  return [...(id === leader ? ['leader'] : []), ...(wish === null ? [] : [notes[wish]])].join(', ');
}

/** Formats a number, or returns `?` if the member has not reported it. */
function numberOrUnknown(value: number | null): string {
  return value === null ? '?' : String(value);
}

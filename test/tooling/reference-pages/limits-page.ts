import { LIMITS, type LimitName } from '../../../src/base/limits.ts';
import { SHARING } from '../shared-limits/sharing.ts';
import { markdownTable } from './markdown-table.ts';

/** @param source the text of src/base/limits.ts, whose comments are the descriptions */
export function limitsPage(source: string): string {
  const comments = new Map(
    [...source.matchAll(/^ {2}\/\*\* (.+) \*\/\n {2}(\w+):/gm)].map(([, text, name]) => [name, text]),
  );
  const rows = Object.entries(LIMITS).map(([name, value]) => {
    const description = comments.get(name);
    if (description === undefined) throw new Error(`src/base/limits.ts has no comment of one line above ${name}`);
    return [
      `\`${name}\``,
      describeValue(name, value),
      SHARED[SHARING[name as LimitName]?.kind ?? 'separate'],
      description,
    ];
  });
  return `# Limits

A request that exceeds a limit is refused, and the [error](errors.md) has the name and value of the limit. These limits are the same on every node and cannot be changed, except where the table names a flag.

${markdownTable(['limit', 'value', 'shared', 'applies to'], rows)}

## Shared limits

Most limits apply to one job, request or other object. Those with an entry under "shared" apply to all projects together.

**reserve**: below the limit nothing is refused, and a project that is alone gets all of it. On top of it there is a reserve of a quarter, and a project may hold four fifths of what the others leave of both together. If one team has 1,000 secrets, the next one can still set 200, and a third one 40. The same applies at each level of a name: all projects in \`team-a/*\` together leave room for \`team-b\`, and \`acme/a\` for \`acme/b\`.

**largest loses**: above the limit, the projects that hold most lose their oldest records. The audit log has a [reserve](../operations/audit.md#limits) for this.

Requests, uploads, tokens and logins count for the project of their token. All tokens for the whole cluster count as one project. For the limits of the cluster this applies from [level 3](../operations/upgrading.md#levels).

**see below**: these are shared in other ways.

${markdownTable(['limits', 'why'], explained())}
`;
}

const SHARED = { separate: '', refusing: 'reserve', removing: 'largest loses', explained: 'see below' } as const;

function explained(): string[][] {
  const all = Object.entries(SHARING).flatMap(([name, one]) => (one.kind === 'explained' ? [{ name, ...one }] : []));
  const byReason = Map.groupBy(all, ({ reason }) => reason);
  return Array.from(byReason, ([reason, limits]) => [limits.map(({ name }) => `\`${name}\``).join(', '), reason]);
}

const DAY_MS = 24 * 60 * 60 * 1000;
const MINUTE_MS = 60 * 1000;

function describeValue(name: string, value: number): string {
  if (name.endsWith('Bytes')) return describeBytes(value);
  if (name.endsWith('Ms'))
    return value % DAY_MS === 0 ? count(value / DAY_MS, 'day') : count(value / MINUTE_MS, 'minute');
  if (name.endsWith('Length') || name.endsWith('Characters')) return count(value, 'character');
  return value.toLocaleString('en-US');
}

function describeBytes(value: number): string {
  const units = ['bytes', 'KiB', 'MiB', 'GiB'];
  let unit = 0;
  let scaled = value;
  while (unit + 1 < units.length && scaled >= 1024 && scaled % 1024 === 0) {
    scaled /= 1024;
    unit += 1;
  }
  return `${scaled.toLocaleString('en-US')} ${units[unit] ?? ''}`;
}

function count(value: number, unit: string): string {
  return `${value.toLocaleString('en-US')} ${unit}${value === 1 ? '' : 's'}`;
}

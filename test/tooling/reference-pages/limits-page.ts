import { FEATURES } from '../../../src/base/features.ts';
import { type LimitName, LIMITS } from '../../../src/base/limits.ts';
import { limitAtLevel } from '../../../src/state/tables/limit-of.ts';
import { SHARING } from '../shared-limits/sharing.ts';
import { codeList, markdownTable } from './markdown-table.ts';

const DOCUMENTED_FIELD = /^ {2}\/\*\*((?:(?!\*\/)[^])+)\*\/\n {2}(\w+):/gm;

/** @param source the text of src/base/limits.ts, whose comments are the descriptions */
export function limitsPage(source: string): string {
  const comments = new Map(
    [...source.matchAll(DOCUMENTED_FIELD)].map(([, text = '', name]) => [name, text.replaceAll('\n   *', '').trim()]),
  );
  const rows = Object.entries(LIMITS).map(([name, value]) => {
    const description = comments.get(name);
    if (description === undefined) throw new Error(`src/base/limits.ts has no comment above ${name}`);
    return [`\`${name}\``, describeValue(name, value), description];
  });
  return `# Limits

A request that exceeds a limit is refused, and the [error](errors.md) has the name and value of the limit. These limits are the same on every node and cannot be changed, except where the table names a flag.

${markdownTable(['limit', 'value', 'applies to'], rows)}

Below [level ${FEATURES.raisedLimits}](../operations/upgrading.md#levels), these limits are lower: ${earlierValues()}.

## Shared limits

Some limits apply to all projects together. A request is counted against the project of its token. All cluster-wide tokens together count as one project.

These limits have a reserve, so that one project cannot lock out the others: ${sharedBy('refusing')}.

The reserve adds a quarter to the limit, and each project may use four fifths of what the other projects leave free. For example, if one team has all 10,000 secrets, a second team can still set 2,000, and a third 400. For limits of the whole cluster, this needs [level 3](../operations/upgrading.md#levels).

When one of the following limits is exceeded, the projects with the most records lose their oldest ones: ${sharedBy('removing')}.

The remaining limits are shared in other ways:

${markdownTable(['limits', 'how it is shared'], explained())}
`;
}

function earlierValues(): string {
  const described = (Object.keys(LIMITS) as LimitName[]).flatMap((name) => {
    const value = limitAtLevel(FEATURES.raisedLimits - 1, name);
    return value === LIMITS[name] ? [] : [`\`${name}\` ${describeValue(name, value)}`];
  });
  return described.join('; ');
}

function sharedBy(kind: 'refusing' | 'removing'): string {
  return codeList(Object.entries(SHARING).flatMap(([name, one]) => (one.kind === kind ? [name] : [])));
}

function explained(): string[][] {
  const all = Object.entries(SHARING).flatMap(([name, one]) => (one.kind === 'explained' ? [{ name, ...one }] : []));
  const byReason = Map.groupBy(all, ({ reason }) => reason);
  return Array.from(byReason, ([reason, limits]) => [codeList(limits.map(({ name }) => name)), reason]);
}

const DAY_MS = 24 * 60 * 60 * 1000;
const MINUTE_MS = 60 * 1000;

function describeValue(name: string, value: number): string {
  if (name.endsWith('Bytes')) return describeBytes(value);
  if (name.endsWith('Ms')) return describeDuration(value);
  if (name.endsWith('Length') || name.endsWith('Characters')) return count(value, 'character');
  return value.toLocaleString('en-US');
}

function describeDuration(ms: number): string {
  if (ms % DAY_MS === 0) return count(ms / DAY_MS, 'day');
  return ms % MINUTE_MS === 0 ? count(ms / MINUTE_MS, 'minute') : count(ms / 1000, 'second');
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

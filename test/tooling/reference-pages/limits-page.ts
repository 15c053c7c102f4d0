import { LIMITS } from '../../../src/base/limits.ts';
import { markdownTable } from './markdown-table.ts';

/** @param source the text of src/base/limits.ts, whose comments are the descriptions */
export function limitsPage(source: string): string {
  const comments = new Map(
    [...source.matchAll(/^ {2}\/\*\* (.+) \*\/\n {2}(\w+):/gm)].map(([, text, name]) => [name, text]),
  );
  const rows = Object.entries(LIMITS).map(([name, value]) => {
    const description = comments.get(name);
    if (description === undefined) throw new Error(`src/base/limits.ts has no comment of one line above ${name}`);
    return [`\`${name}\``, describeValue(name, value), description];
  });
  return `# Limits

A request that exceeds a limit is refused, and the [error](errors.md) has the name and value of the limit. These limits are the same on every node and cannot be changed, except where the table names a flag.

${markdownTable(['limit', 'value', 'applies to'], rows)}
`;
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

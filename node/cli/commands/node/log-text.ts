import { type DestinationStream, levels } from 'pino';
import { formatShortDuration, formatSize } from '../../../../src/api/wording/format.ts';
import { isGeneratedId, shortId } from '../../../../src/base/object-names.ts';
import { plain } from '../../terminal/plain-text.ts';

type Field = readonly [name: string, value: unknown];

/** The fields that can state a cause. The first one in an entry is appended to its message. */
const CAUSES = new Set(['detail', 'reason', 'err']);
/** Matches the names of the fields that hold Quorate's own ids, which may be shortened. */
const OWN_IDS = /^(job|pipeline|runner|worker|member|node|nodeId|leader|manager|peer|from|to)s?$/;

/** Formats the JSON lines of the node's logger as readable text for a terminal. */
export function textLog(terminal: DestinationStream): DestinationStream {
  return { write: (line) => terminal.write(`${textOf(line)}\n`) };
}

/**
 * Formats one JSON line as the time of day, level, message and fields:
 * `08:15:30 warn  a member is away: no answer  member=ttwQBR2K for=500ms`.
 */
function textOf(line: string): string {
  const { time, level, msg = '', ...fields } = JSON.parse(line) as Readonly<Record<string, unknown>>;
  const timeOfDay = new Date(String(time)).toTimeString().slice(0, 8);
  const label = levels.labels[Number(level)] ?? String(level);
  const entries = Object.entries(fields).flatMap(([name, value]) => flatten(name, value));
  const cause = entries.find(([name, value]) => CAUSES.has(name) && typeof value === 'string');
  const message = cause === undefined ? String(msg) : `${String(msg)}: ${String(cause[1])}`;
  const shown = entries.filter((entry) => entry !== cause).map(formatField);
  return plain(`${timeOfDay} ${label.padEnd(5)} ${message}  ${shown.join(' ')}`.replaceAll('\n', ' ').trimEnd());
}

/** Flattens a nested value into fields with dotted names. An error becomes its message: only JSON has the stack. */
function flatten(name: string, value: unknown): readonly Field[] {
  if (value === null) return [];
  if (typeof value !== 'object' || Array.isArray(value)) return [[name, value]];
  if ('stack' in value && 'message' in value) return [[name, value.message]];
  return Object.entries(value).flatMap(([key, inner]) => flatten(`${name}.${key}`, inner));
}

function formatField([name, value]: Field): string {
  if (typeof value === 'number' && value >= 0) {
    if (name.endsWith('Ms')) return `${name.slice(0, -'Ms'.length)}=${formatShortDuration(value)}`;
    if (name.endsWith('Bytes')) return `${name.slice(0, -'Bytes'.length)}=${formatSize(value)}`;
  }
  // Only Quorate's own ids are shortened. The ids from a pool's engine, such as Kubernetes, must stay whole.
  const shorten = (one: unknown): unknown =>
    OWN_IDS.test(name) && typeof one === 'string' && isGeneratedId(one) ? shortId(one) : one;
  return `${name}=${[value].flat().map(shorten).map(quoteUnlessWord).join(',')}`;
}

function quoteUnlessWord(value: unknown): string {
  return typeof value === 'string' && /^[^\s"=,]+$/.test(value) ? value : JSON.stringify(value);
}

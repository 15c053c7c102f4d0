import { type DestinationStream, levels } from 'pino';
import { plain } from '../../terminal/plain-text.ts';

/** Formats the JSON lines of the node's logger as readable text for a terminal. */
export function textLog(terminal: DestinationStream): DestinationStream {
  return { write: (line) => terminal.write(`${textOf(line)}\n`) };
}

/** Time of day, level, message and fields: `08:15:30 warn  a member is away  member=12D3 forMs=500`. */
function textOf(line: string): string {
  const { time, level, msg = '', ...fields } = JSON.parse(line) as Readonly<Record<string, unknown>>;
  const at = new Date(String(time)).toTimeString().slice(0, 8);
  const label = levels.labels[Number(level)] ?? String(level);
  const shown = Object.entries(fields).map(([name, value]) => `${name}=${valueOf(value)}`);
  return plain([`${at} ${label.padEnd(5)} ${String(msg)}`, shown.join(' ')].join('  ').trimEnd());
}

/** Uses JSON unless the value is a single word. Only the JSON log contains the stack of an error. */
function valueOf(value: unknown): string {
  const isError = typeof value === 'object' && value !== null && 'stack' in value && 'message' in value;
  const text = isError ? value.message : value;
  return typeof text === 'string' && /^[^\s"=]+$/.test(text) ? text : JSON.stringify(text);
}

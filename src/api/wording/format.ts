import { quote } from '../../base/text.ts';

// These functions format values for the console, the command line and reports. Scripts read the texts that the command
// line prints.

const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'] as const;
const SECOND = 1000;
const MINUTE = 60_000;
const HOUR = 3_600_000;
const DAY = 86_400_000;

/** Formats a number of bytes, such as `512B` or `1.5GiB`. */
export function formatSize(bytes: number): string {
  const power = SIZE_UNITS.findLastIndex((_, exponent) => exponent === 0 || bytes >= 1024 ** exponent);
  return `${trimZero(bytes / 1024 ** power)}${SIZE_UNITS[power] ?? ''}`;
}

/** Formats a duration with at most two units: `850ms`, `12.5s`, `3m 5s`, `2h 10m`, `4d 2h`. */
export function formatShortDuration(ms: number): string {
  if (ms < SECOND) return `${Math.max(0, Math.round(ms))}ms`;
  if (ms < MINUTE) return `${trimZero(ms / SECOND)}s`;
  if (ms < HOUR) return inTwoUnits(ms, MINUTE, 'm', SECOND, 's');
  if (ms < DAY) return inTwoUnits(ms, HOUR, 'h', MINUTE, 'm');
  return inTwoUnits(ms, DAY, 'd', HOUR, 'h');
}

function inTwoUnits(ms: number, large: number, largeName: string, small: number, smallName: string): string {
  const rest = Math.floor((ms % large) / small);
  const whole = `${Math.floor(ms / large)}${largeName}`;
  return rest === 0 ? whole : `${whole} ${rest}${smallName}`;
}

/** Formats a duration in whole seconds, for a display that keeps growing, in which fractions would flicker. */
export function formatSeconds(ms: number): string {
  return ms < SECOND / 2 ? '0s' : formatShortDuration(Math.round(ms / SECOND) * SECOND);
}

/** Formats the distance of a time from now in its largest unit: `3m ago`, `now`, `in 2h`. */
export function formatRelativeTime(time: string, now: number): string {
  const ms = now - Date.parse(time);
  const unit = [DAY, HOUR, MINUTE, SECOND].find((length) => Math.abs(ms) >= length);
  if (unit === undefined) return 'now';
  const amount = formatShortDuration(Math.abs(ms - (ms % unit)));
  return ms > 0 ? `${amount} ago` : `in ${amount}`;
}

/** Formats a number such as `12,345.68`. It avoids `Intl`, because loading that would delay the start of a command. */
export function formatNumber(value: number): string {
  return String(Number(value.toFixed(2))).replaceAll(/\B(?=(?:\d{3})+\b)/g, ',');
}

/** Formats a count with its noun, such as `1 job` or `2,000 jobs`. */
export function formatQuantity(count: number, one: string, many = `${one}s`): string {
  return `${formatNumber(count)} ${count === 1 ? one : many}`;
}

/** Formats a count without separators, such as `2000 jobs`, for messages from which a script may read the number. */
export function formatCount(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** Splits an identifier into words: `timedOut` becomes `timed out`. */
export function inWords(name: string): string {
  return name.replaceAll(/[A-Z]|_/g, (letter) => ` ${letter === '_' ? '' : letter.toLowerCase()}`);
}

/** Formats counts by state, such as `2,000 running, 1 timed out`. Zeros are left out. */
export function formatStateCounts(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([state, count]) => `${formatNumber(count)} ${inWords(state)}`)
    .join(', ');
}

/** Joins the words of a command, and quotes those that a shell would otherwise interpret. */
export function formatCommand(command: readonly string[]): string {
  return command.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : quote(word))).join(' ');
}

/** Formats a fraction as a percentage, such as `12.5%`. */
export function formatShare(share: number): string {
  return `${(100 * share).toFixed(1)}%`;
}

/** Formats a number with one decimal, which is omitted if it is zero. */
export function trimZero(value: number): string {
  return value.toFixed(1).replace(/\.0$/, '');
}

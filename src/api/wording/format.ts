import { quote } from '../../base/text.ts';

// How the console, the command line and reports show values. Scripts read these texts from the command line.

const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'] as const;
const SECOND = 1000;
const MINUTE = 60_000;
const HOUR = 3_600_000;
const DAY = 86_400_000;

/** `512B`, `1.5GiB` */
export function formatSize(bytes: number): string {
  const power = SIZE_UNITS.findLastIndex((_, at) => at === 0 || bytes >= 1024 ** at);
  return `${trimZero(bytes / 1024 ** power)}${SIZE_UNITS[power] ?? ''}`;
}

/** At most two units: `850ms`, `12.5s`, `3m 5s`, `2h 10m`, `4d 2h`. */
export function formatDuration(ms: number): string {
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

/** For a duration that keeps growing, where fractions would flicker. */
export function formatSeconds(ms: number): string {
  return ms < SECOND / 2 ? '0s' : formatDuration(Math.round(ms / SECOND) * SECOND);
}

/** In the largest unit: `3m ago`, `now`, `in 2h`. */
export function formatRelativeTime(time: string, now: number): string {
  const ms = now - Date.parse(time);
  const unit = [DAY, HOUR, MINUTE, SECOND].find((length) => Math.abs(ms) >= length);
  if (unit === undefined) return 'now';
  const amount = formatDuration(Math.abs(ms - (ms % unit)));
  return ms > 0 ? `${amount} ago` : `in ${amount}`;
}

/** `12,345.68`. Loading `Intl` would delay the start of a command. */
export function formatNumber(value: number): string {
  return String(Number(value.toFixed(2))).replaceAll(/\B(?=(?:\d{3})+\b)/g, ',');
}

/** `1 job`, `2,000 jobs` */
export function formatQuantity(count: number, one: string, many = `${one}s`): string {
  return `${formatNumber(count)} ${count === 1 ? one : many}`;
}

/** `2000 jobs`, for messages from which a script may read the number. */
export function formatCount(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** `timedOut` becomes `timed out`. */
export function inWords(name: string): string {
  return name.replaceAll(/[A-Z]|_/g, (letter) => ` ${letter === '_' ? '' : letter.toLowerCase()}`);
}

/** `2,000 running, 1 timed out`. Zeros are left out. */
export function formatStateCounts(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([state, count]) => `${formatNumber(count)} ${inWords(state)}`)
    .join(', ');
}

/** Quotes the words as a shell needs them. */
export function formatCommand(command: readonly string[]): string {
  return command.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : quote(word))).join(' ');
}

export function formatShare(share: number): string {
  return `${(100 * share).toFixed(1)}%`;
}

export function trimZero(value: number): string {
  return value.toFixed(1).replace(/\.0$/, '');
}

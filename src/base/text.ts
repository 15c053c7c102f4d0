import { LIMITS } from './limits.ts';

/** Quotes text as a single shell word. */
export function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/**
 * Makes a valid name or label from text that only describes something, such as the target of a build. Text that
 * identifies something, or is passed on to a job, must be refused instead of shortened.
 */
export function shorten(text: string): string {
  return text.slice(0, LIMITS.nameLength).replaceAll('\0', '\uFFFD').toWellFormed();
}

/** Orders by UTF-16 code units, which is the same on every machine. */
export function compareText(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}

import { existsSync } from 'node:fs';
import { open, rm, stat } from 'node:fs/promises';
import { formatShortDuration, formatSize } from '../../../src/api/wording/format.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { JobCache } from '../../../src/jobs/caches.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';

/**
 * The lines of `logTransfers`, for the time before or after a job's command. Each line is added at the end of its step,
 * so a step has taken the time since the previous line.
 */
export class TransferLog {
  readonly #caches = new Set<JobCache>();
  #text = '';
  #stepBeganAt = performance.now();

  get text(): string {
    return this.#text;
  }

  inputsWritten(): void {
    this.#add(`got its files in ${this.#elapsed()}`);
  }

  cacheRestored(cache: JobCache, { name, bytes }: { readonly name: string; readonly bytes: number }): void {
    const hit = name === cache.key ? 'hit' : `miss, restored the fallback "${name}"`;
    this.cacheResult(cache, `${hit}, ${formatSize(bytes)} in ${this.#elapsed()}`);
  }

  cacheStored(cache: JobCache, bytes: number): void {
    this.cacheResult(cache, `stored ${formatSize(bytes)} in ${this.#elapsed()}`);
  }

  /** Adds a line with any other result for a cache. */
  cacheResult(cache: JobCache, result: string): void {
    this.#caches.add(cache);
    this.#add(`cache "${cache.key}": ${result}`);
  }

  /** Returns whether there is a line about this cache. */
  has(cache: JobCache): boolean {
    return this.#caches.has(cache);
  }

  outputsStored(bytes: number): void {
    this.#add(`stored its outputs, ${formatSize(bytes)} in ${this.#elapsed()}`);
  }

  /**
   * Adds the lines to the log of an ended attempt if that is open, and closes it, so that its followers end. A log
   * that was cut gets no lines, and its followers end with the commit.
   * @returns the end with the present size of the log
   * @throws a system error
   */
  async complete(layout: AttemptLayout, end: AttemptEnd): Promise<AttemptEnd> {
    if (end.logBytes === undefined || end.cut !== undefined) return end;
    if (existsSync(layout.logOpenMarker)) await this.#appendTo(layout.stdout);
    await rm(layout.logOpenMarker, { force: true });
    const [stdout, stderr] = await Promise.all([stat(layout.stdout), stat(layout.stderr)]);
    return { ...end, logBytes: stdout.size + stderr.size };
  }

  async #appendTo(path: string): Promise<void> {
    if (this.#text === '') return;
    await using file = await open(path, 'a+');
    const { size } = await file.stat();
    if (size + Buffer.byteLength(this.#text) >= LIMITS.logBytes) return;
    const { buffer: last } = await file.read(Buffer.alloc(1), 0, 1, Math.max(0, size - 1));
    await file.appendFile(last.toString() === '\n' ? this.#text : `\n${this.#text}`);
  }

  #add(line: string): void {
    this.#text += `quorate: ${line}\n`;
    this.#stepBeganAt = performance.now();
  }

  #elapsed(): string {
    return formatShortDuration(performance.now() - this.#stepBeganAt);
  }
}

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { signalProcess } from '../../node/runner/processes/process-group.ts';
import { processTree } from './process-tree.ts';
import { type Failure, shorten, type Skip, type TestEvent } from './reporter.ts';

export interface Step {
  readonly name: string;
  /** For the shell. */
  readonly command: string;
  /** Steps of one lane run one after another, and the lanes side by side. */
  readonly lane: string;
  /**
   * The step is killed if it reports nothing for this long. Vitest's own limits end neither a test that blocks its
   * thread nor the loading of a file.
   */
  readonly silenceMs?: number;
}

/** The command of a step that runs these projects of `vitest.config.ts`. */
export function vitest(...projects: readonly string[]): string {
  const reporter = join(import.meta.dirname, 'reporter.ts');
  return `vitest run ${projects.map((name) => `--project '${name}' `).join('')}--reporter '${reporter}'`;
}

/** One run of a step, and its results so far. */
export class StepRun {
  readonly step: Step;
  /** Has everything that the step has printed. */
  readonly logPath: string;
  readonly failures: Failure[] = [];
  readonly skips: Skip[] = [];
  readonly files: { readonly file: string; readonly ms: number }[] = [];
  /** The files that have not ended, each with its last test that has. */
  readonly openFiles = new Map<string, string | null>();
  state: 'waiting' | 'running' | 'ended' = 'waiting';
  /** Null for a step without test files. */
  expectedFiles: number | null = null;
  passed = 0;
  ms = 0;
  readonly #onFailure: (failure: Failure) => void;

  constructor(step: Step, logFolder: string, onFailure: (failure: Failure) => void) {
    this.step = step;
    this.logPath = join(logFolder, `${step.name}.log`);
    this.#onFailure = onFailure;
  }

  async run(): Promise<void> {
    this.state = 'running';
    const began = performance.now();
    const log = openSync(this.logPath, 'w');
    const env = { ...process.env, NO_COLOR: '1' };
    const child = spawn('/bin/sh', ['-c', this.step.command], { env, stdio: ['ignore', log, log, 'pipe'] });
    closeSync(log);
    const events = createInterface({ input: child.stdio[3] as Readable });
    const { silenceMs } = this.step;
    const silence = silenceMs === undefined ? undefined : setTimeout(() => this.#endHang(child), silenceMs);
    events.on('line', (line) => {
      silence?.refresh();
      this.#note(JSON.parse(line) as TestEvent);
    });
    await once(child, 'close');
    clearTimeout(silence);
    this.#judge(child.exitCode ?? child.signalCode);
    this.ms = performance.now() - began;
    this.state = 'ended';
  }

  #note(event: TestEvent): void {
    switch (event.kind) {
      case 'start':
        this.expectedFiles = event.files;
        return;
      case 'queued':
        this.openFiles.set(event.file, null);
        return;
      case 'test':
        if (this.openFiles.has(event.file)) this.openFiles.set(event.file, event.title);
        return;
      case 'failure':
        return this.#fail(event.failure);
      case 'file':
        this.openFiles.delete(event.file);
        this.files.push(event);
        this.passed += event.passed;
        this.skips.push(...event.skips);
    }
  }

  #endHang({ pid }: ChildProcess): void {
    const processes = pid === undefined ? [] : processTree(pid);
    const files = Array.from(this.openFiles, ([file, test]) =>
      test === null ? `${file} has reported no test` : `${file} last reported: ${test}`,
    );
    const details = [...files, ...shorten(processes.map(({ line }) => line))];
    this.#fail({ title: 'it hangs, and is killed', details, file: null });
    for (const process of processes) signalProcess(process.pid, 'SIGKILL');
  }

  #judge(end: number | string | null): void {
    if (this.failures.length > 0) return;
    const unfinished = (this.expectedFiles ?? 0) - this.files.length;
    if (end !== 0 || unfinished > 0) {
      const details = shorten(readFileSync(this.logPath, 'utf8').trimEnd().split('\n'));
      const title = `it ended with ${end}${unfinished > 0 ? `, and ${unfinished} files have no result` : ''}`;
      this.#fail({ title, details, file: null });
    } else if (this.expectedFiles === null) this.passed = 1;
  }

  #fail(failure: Failure): void {
    this.failures.push(failure);
    this.#onFailure(failure);
  }
}

import { writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import { inspect } from 'node:util';
import type { Reporter, SerializedError, TestCase, TestModule, TestSpecification } from 'vitest/node';
import type { Need } from '../support/needs/requirements.ts';

/** A message may contain the logs of nodes, which have the cause at their end. */
const SHOWN = { firstLines: 10, lastLines: 20, lineLength: 240, causes: 3 };

export interface Failure {
  readonly title: string;
  readonly details: readonly string[];
  /** Null if vitest does not know it. */
  readonly file: string | null;
}

export interface Skip {
  readonly title: string;
  readonly file: string;
  readonly missing: readonly Need[];
}

export type TestEvent =
  | { readonly kind: 'start'; readonly files: number }
  | { readonly kind: 'queued'; readonly file: string }
  | { readonly kind: 'test'; readonly file: string; readonly title: string }
  | { readonly kind: 'failure'; readonly failure: Failure }
  | {
      readonly kind: 'file';
      readonly file: string;
      readonly ms: number;
      readonly passed: number;
      readonly skips: readonly Skip[];
    };

/**
 * Sends events to `scripts/test`, as lines of JSON on descriptor 3. What tests print goes to standard output. The JSON
 * report of vitest comes only at the end, and omits errors of hooks in `describe`, unhandled errors, and all causes.
 */
export default class EventReporter implements Reporter {
  readonly #began = new Map<string, number>();

  onTestRunStart(files: readonly TestSpecification[]): void {
    send({ kind: 'start', files: files.length });
  }

  onUserConsoleLog({ content }: { readonly content: string }): void {
    process.stdout.write(content);
  }

  onTestModuleQueued(module: TestModule): void {
    this.#began.set(module.id, performance.now());
    send({ kind: 'queued', file: nameOf(module) });
  }

  onTestCaseResult(test: TestCase): void {
    const { module, fullName } = test;
    send({ kind: 'test', file: nameOf(module), title: fullName });
    sendFailure(module, fullName, test.result().state === 'failed' ? test.result().errors : []);
  }

  onTestModuleEnd(module: TestModule): void {
    const file = module.relativeModuleId;
    sendFailure(module, 'loading it or a hook failed', module.errors());
    for (const suite of module.children.allSuites())
      sendFailure(module, `${suite.fullName}: a hook failed`, suite.errors());
    // After a failed hook, vitest marks the remaining tests as skipped.
    const skipped = module.state() === 'failed' ? [] : [...module.children.allTests('skipped')];
    const skips = skipped.map((test) => ({ title: test.fullName, file, missing: test.meta().missing ?? [] }));
    const ms = performance.now() - (this.#began.get(module.id) ?? 0);
    send({
      kind: 'file',
      file: nameOf(module),
      ms,
      passed: [...module.children.allTests('passed')].length,
      skips,
    });
  }

  onTestRunEnd(_modules: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    for (const error of unhandled) {
      const path = error['VITEST_TEST_PATH'];
      const file = typeof path === 'string' ? relative(process.cwd(), path) : null;
      send({ kind: 'failure', failure: { title: 'an unhandled error', details: explain(error), file } });
    }
  }
}

function send(event: TestEvent): void {
  writeFileSync(3, `${JSON.stringify(event)}\n`);
}

function nameOf(module: TestModule): string {
  return module.relativeModuleId + runnersNote(module);
}

/** The tests of jobs run both with members and with workers, and the differential tests also in sandboxes. */
function runnersNote({ project }: TestModule): string {
  if (project.name === 'sandboxes') return ' (with TEST_SANDBOXES=1)';
  return project.name.endsWith(':workers') ? ' (with workers)' : '';
}

/** Sends nothing if there are no errors. */
function sendFailure(module: TestModule, title: string, errors: readonly SerializedError[] = []): void {
  if (errors.length === 0) return;
  const details = errors.flatMap((error) => explain(error));
  send({ kind: 'failure', failure: { title: title + runnersNote(module), details, file: module.relativeModuleId } });
}

/** A test may throw any value, and give any value as a cause. */
function textOf(error: Partial<SerializedError>): string {
  if (typeof error.message !== 'string') return inspect(error);
  const text = error.stack?.includes(error.message) ? error.stack : error.message;
  return typeof error['diff'] === 'string' ? `${text}\n${error['diff']}` : text;
}

function explain(error: SerializedError, depth = 0): string[] {
  const all = textOf(error)
    .split('\n')
    .filter((line) => !/^\s+at .*(node_modules|node:internal)/.test(line));
  const lines = shorten(all);
  const { cause } = error;
  if (!cause || depth === SHOWN.causes) return lines;
  return [...lines, 'caused by:', ...explain(cause, depth + 1)];
}

/** Keeps the first and the last lines. */
export function shorten(lines: readonly string[]): string[] {
  const omitted = lines.length - SHOWN.firstLines - SHOWN.lastLines;
  const shown = omitted > 0 ? lines.toSpliced(SHOWN.firstLines, omitted, `(${omitted} more lines)`) : lines;
  return shown.map((line) => line.slice(0, SHOWN.lineLength));
}

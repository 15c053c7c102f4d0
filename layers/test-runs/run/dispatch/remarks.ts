import { glob } from 'node:fs/promises';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { z } from 'zod';
import { errorMessage } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { parseJsonOrNull } from '../../../../src/base/parse-json.ts';
import type { TestStepResult } from '../frameworks/common/framework.ts';
import { linesIn } from '../frameworks/common/step-files.ts';
import { clipOutput, withRelativePaths } from '../results/describe-case.ts';
import type { Remark } from '../results/run-report.ts';

/** A line that a plugin in the framework appends to `$QUORATE_TEST_OUT/remarks.jsonl`. */
const Line = z.discriminatedUnion('kind', [
  z.object({ kind: z.enum(['output', 'warning']), source: z.string(), text: z.string() }),
  // The user has asked for the slowest `count` entries of the whole run, or with 0 for all of them.
  z.object({ kind: z.literal('duration'), source: z.string(), ms: z.number(), count: z.number() }),
  // The framework passes on what tests print without seeing it, so the remark is the output of the whole batch.
  z.object({ kind: z.literal('uncaptured') }),
]);
const BATCH_SOURCE = 'a batch';
const CUT_START = '[… earlier output left out …]\n';

type Mask = (text: string) => string;

/** Collects what frameworks show besides their results. Batches and retries repeat much of it, which is kept once. */
export class Remarks {
  /** The sources of each text. */
  readonly #texts = { output: new Map<string, Set<string>>(), warning: new Map<string, Set<string>>() };
  /** The duration in milliseconds of each source. */
  readonly #durations = new Map<string, number>();
  #slowestCount = Infinity;
  #lengthLeft: number = LIMITS.testRemarksLength;

  /** Reads the remarks of a step, including those of the steps inside it, each of which has a subfolder. */
  async add({ folder, root, output }: TestStepResult, mask: Mask): Promise<void> {
    const readable: Mask = (text) => clipOutput(withRelativePaths(mask(stripVTControlCharacters(text)), root));
    for await (const file of glob(['remarks.jsonl', '*/remarks.jsonl'], { cwd: folder })) {
      // Remarks do not decide the result, so a file that cannot be read must not fail the run.
      await this.#addFile(join(folder, file), output, readable).catch((error: unknown) => {
        this.#addText('warning', BATCH_SOURCE, `its output and warnings cannot be read: ${errorMessage(error)}`);
      });
    }
  }

  notices(): readonly string[] {
    if (this.#lengthLeft >= 0) return [];
    return [`output and warnings beyond ${LIMITS.testRemarksLength} characters are left out (testRemarksLength)`];
  }

  all(): readonly Remark[] {
    const texts = (['output', 'warning'] as const).flatMap((kind) =>
      Array.from(this.#texts[kind], ([text, sources]) => ({ kind, sources: [...sources], text })),
    );
    const slowest = [...this.#durations].toSorted(([, a], [, b]) => b - a).slice(0, this.#slowestCount);
    return [...texts, ...slowest.map(([source, ms]) => durationRemark(source, ms))];
  }

  async #addFile(path: string, output: string, readable: Mask): Promise<void> {
    for await (const text of linesIn(path)) {
      if (this.#lengthLeft < 0) return;
      const line = Line.safeParse(parseJsonOrNull(text)).data;
      if (line === undefined) continue;
      if (line.kind === 'uncaptured') this.#addText('output', BATCH_SOURCE, markedIfCut(output, readable));
      else if (line.kind === 'duration') this.#addDuration(readable(line.source), line.ms, line.count);
      else this.#addText(line.kind, readable(line.source), readable(line.text));
    }
  }

  #addText(kind: 'output' | 'warning', source: string, text: string): void {
    const sources = this.#texts[kind].get(text);
    if (text.trim() === '' || sources?.has(source)) return;
    if (this.#reserve(source.length + (sources === undefined ? text.length : 0)))
      this.#texts[kind].set(text, (sources ?? new Set<string>()).add(source));
  }

  #addDuration(source: string, ms: number, count: number): void {
    this.#slowestCount = count > 0 ? count : Infinity;
    if (!this.#durations.has(source) && this.#reserve(source.length)) this.#durations.set(source, ms);
  }

  #reserve(length: number): boolean {
    this.#lengthLeft -= length;
    return this.#lengthLeft >= 0;
  }
}

/** Returns the output of a step, with a marker at its start if it was so long that only its end was kept. */
function markedIfCut(output: string, readable: Mask): string {
  return (output.length < LIMITS.testOutputLength ? '' : CUT_START) + readable(output);
}

function durationRemark(source: string, ms: number): Remark {
  return { kind: 'duration', sources: [source], text: `${(ms / 1000).toFixed(2)}s` };
}

import type { Problem } from '../../../../src/api/views/views.ts';
import { assert, Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import type { BatchLineSpec } from '../../../../src/jobs/batch-line.ts';
import { toRejection } from '../../../../src/base/refusal.ts';
import type { BatchKey } from '../../../../src/state/proposal.ts';
import type { SubmitItem, SubmitResult } from '../../service/jobs/submitter.ts';
import type { LineNames, NamedLine } from './line-names.ts';
import { problem } from '../requests/problem.ts';

export type LineOutcome =
  | { readonly kind: 'accepted'; readonly id: JobId }
  | { readonly kind: 'refused'; readonly error: Problem };

/** A line that was read. One without a spec is refused from the start. */
export interface ChunkLine {
  readonly spec: BatchLineSpec | null;
  readonly id: JobId;
  readonly batch?: BatchKey;
  readonly name: NamedLine | null;
  outcome: LineOutcome | null;
}

export interface ChunkDependencies {
  readonly names: LineNames;
  readonly submit: (items: readonly SubmitItem[]) => Promise<readonly SubmitResult[]>;
  /** The problem to report for an error of `submit`. */
  readonly problemOf: (error: unknown) => Problem;
}

export function settleLine(line: ChunkLine, outcome: LineOutcome): void {
  line.outcome = outcome;
  if (line.name === null) return;
  if (outcome.kind === 'accepted') {
    line.name.state = 'accepted';
    line.name.id = outcome.id;
  } else {
    line.name.state = 'refused';
    line.name.refusedAs = outcome.error.code;
  }
}

/**
 * Submits the lines of a chunk while earlier chunks may still be undecided. A line usually finds the job of an earlier
 * line that it depends on, because proposals are applied in order. If not, it is submitted again once the outcome of
 * that line is known, with the final id of its job. Never rejects: each line gets an outcome.
 *
 * @param earlier settles when all lines before this chunk have their outcomes
 */
export async function submitChunk(
  lines: readonly ChunkLine[],
  earlier: Promise<unknown>,
  dependencies: ChunkDependencies,
): Promise<void> {
  let open = await submitOnce(lines, dependencies);
  if (open.length === 0) return;
  await earlier;
  // Each round decides at least the first undecided line, so the loop ends.
  for (let before = Infinity; open.length > 0 && open.length < before;) {
    before = open.length;
    open = await submitOnce(
      open.map(({ line }) => line),
      dependencies,
    );
  }
  for (const { line, refusal } of open) {
    if (specOf(line, dependencies) !== null) settleLine(line, { kind: 'refused', error: problemOfResult(refusal) });
  }
}

type Refusal = Extract<SubmitResult, { ok: false }>;

/** A line that was refused because it depends on jobs that may not exist yet. */
interface OpenLine {
  readonly line: ChunkLine;
  readonly refusal: Refusal;
}

async function submitOnce(lines: readonly ChunkLine[], dependencies: ChunkDependencies): Promise<readonly OpenLine[]> {
  const items: SubmitItem[] = [];
  const submitted: ChunkLine[] = [];
  for (const line of lines) {
    const spec = specOf(line, dependencies);
    if (spec === null) continue;
    const { id, batch } = line;
    items.push({ id, spec, idempotency: null, ...(batch === undefined ? {} : { batch }) });
    submitted.push(line);
  }
  if (items.length === 0) return [];
  try {
    const results = await dependencies.submit(items);
    assert(results.length === items.length, 'the core answers every item of a chunk');
    return submitted.flatMap((line, i) => settleByResult(line, results[i] as SubmitResult));
  } catch (error) {
    const problem = dependencies.problemOf(error);
    for (const line of submitted) settleLine(line, { kind: 'refused', error: problem });
    return [];
  }
}

/** The job's spec; null for a line that is refused, or that depends on one that is. */
function specOf(line: ChunkLine, { names }: ChunkDependencies) {
  if (line.spec === null || line.outcome !== null) return null;
  try {
    return names.specOf(line.spec);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    settleLine(line, { kind: 'refused', error: problem(error.code, error.message, error.details) });
    return null;
  }
}

function settleByResult(line: ChunkLine, result: SubmitResult): readonly OpenLine[] {
  if (result.ok) {
    settleLine(line, { kind: 'accepted', id: result.id });
    return [];
  }
  const mayExistLater =
    result.code === 'unknownDependency' && line.spec?.dependsOn?.some(({ ref }) => ref !== undefined);
  if (mayExistLater === true) return [{ line, refusal: result }];
  settleLine(line, { kind: 'refused', error: problemOfResult(result) });
  return [];
}

function problemOfResult(refusal: Refusal): Problem {
  const { code, message, details } = toRejection(refusal);
  return problem(code, message, details);
}

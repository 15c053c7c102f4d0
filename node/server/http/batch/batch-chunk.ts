import type { Problem } from '../../../../src/api/views/views.ts';
import { assert, Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import { toRejection } from '../../../../src/base/refusal.ts';
import { type BatchLineSpec, refsIn, resolveLine } from '../../../../src/jobs/batch-line.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { BatchKey } from '../../../../src/state/member.ts';
import type { SharedLimit } from '../../../platform/shared-limit.ts';
import type { SubmitItem, SubmitResult } from '../../service/jobs/submitter.ts';
import { createProblem } from '../requests/problem.ts';

export type LineOutcome =
  | { readonly kind: 'accepted'; readonly id: JobId }
  | { readonly kind: 'refused'; readonly error: Problem };

/** A line that was read. A line without a spec is refused from the start. */
export interface ChunkLine {
  readonly spec: BatchLineSpec | null;
  readonly id: JobId;
  readonly batch?: BatchKey;
  readonly name: NamedLine | null;
  outcome: LineOutcome | null;
}

/** The outcome of a line with a name: `open` while it is undecided, else its job, or the code of its refusal. */
export interface NamedLine {
  state: 'open' | 'accepted' | 'refused';
  /** The line's job. For a line that was already submitted under the same key, this is the job of that submission. */
  id: JobId;
  refusedAs: string | null;
}

type Refusal = Extract<SubmitResult, { ok: false }>;

/** A line that was refused because it depends on jobs that may not exist yet. */
interface OpenLine {
  readonly line: ChunkLine;
  readonly refusal: Refusal;
}

export interface ChunkDependencies {
  readonly names: LineNames;
  readonly submit: (items: readonly SubmitItem[]) => Promise<readonly SubmitResult[]>;
  /** Returns the problem to report for an error of `submit`. */
  readonly problemOf: (error: unknown) => Problem;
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
    if (resolveOrRefuse(line, dependencies) !== null)
      settleLine(line, { kind: 'refused', error: refusalToProblem(refusal) });
  }
}

async function submitOnce(lines: readonly ChunkLine[], dependencies: ChunkDependencies): Promise<readonly OpenLine[]> {
  const items: SubmitItem[] = [];
  const submitted: ChunkLine[] = [];
  for (const line of lines) {
    const spec = resolveOrRefuse(line, dependencies);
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

/** Returns the job's spec, or null for a line that is refused. Refuses a line that depends on a refused one. */
function resolveOrRefuse(line: ChunkLine, { names }: ChunkDependencies) {
  if (line.spec === null || line.outcome !== null) return null;
  try {
    return names.specOf(line.spec);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    settleLine(line, { kind: 'refused', error: createProblem(error.code, error.message, error.details) });
    return null;
  }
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

function settleByResult(line: ChunkLine, result: SubmitResult): readonly OpenLine[] {
  if (result.ok) {
    settleLine(line, { kind: 'accepted', id: result.id });
    return [];
  }
  const mayExistLater =
    result.code === 'unknownDependency' && line.spec?.dependsOn?.some(({ ref }) => ref !== undefined);
  if (mayExistLater === true) return [{ line, refusal: result }];
  settleLine(line, { kind: 'refused', error: refusalToProblem(result) });
  return [];
}

function refusalToProblem(refusal: Refusal): Problem {
  const { code, message, details } = toRejection(refusal);
  return createProblem(code, message, details);
}

/** The names of the lines of one batch, for later lines that depend on them. */
export class LineNames {
  readonly #refs: SharedLimit;
  readonly #project: string;
  readonly #lines = new Map<string, NamedLine>();

  /** @param project the project whose share of `refs` the batch uses */
  constructor(refs: SharedLimit, project: string) {
    this.#refs = refs;
    this.#project = project;
  }

  /** @throws Rejection `conflict` for a name that an earlier line has; `tooManyRequests` */
  add(name: string, id: JobId): NamedLine {
    if (this.#lines.has(name)) {
      throw new Rejection('conflict', `ref: an earlier line of the batch has the ref ${JSON.stringify(name)}`, {
        field: 'ref',
      });
    }
    this.#refs.acquire(this.#project, 'ref');
    const line: NamedLine = { state: 'open', id, refusedAs: null };
    this.#lines.set(name, line);
    return line;
  }

  /**
   * Checks that all lines that this one refers to come before it, and that none of them is known to be refused.
   * @param own the line itself, where it has a name
   * @throws Rejection `unknownRef`, `dependencyRefused`
   */
  check(line: BatchLineSpec, own: NamedLine | null): void {
    for (const { name, at } of refsIn(line)) {
      const named = this.#lines.get(name);
      if (named === undefined || named === own) throw unknownRef(name, at);
      if (named.state === 'refused') throw dependencyRefused(name, at, named);
    }
  }

  /**
   * Returns the spec of the job, with the ids of other lines as far as they are known.
   * @throws Rejection `dependencyRefused`; `invalidRequest` if two names refer to one job
   */
  specOf(line: BatchLineSpec): JobSpec {
    this.check(line, null);
    return resolveLine(line, (name) => (this.#lines.get(name) as NamedLine).id);
  }

  /** Releases the batch's share of the limit `refs`. No names are looked up after this. */
  release(): void {
    this.#refs.release(this.#project, this.#lines.size);
    this.#lines.clear();
  }
}

function unknownRef(name: string, at: number): Rejection {
  const field = `dependsOn[${at}].ref`;
  const why = 'a line can refer only to earlier lines';
  return new Rejection('unknownRef', `${field}: no earlier line has the ref ${JSON.stringify(name)}; ${why}`, {
    field,
  });
}

function dependencyRefused(name: string, at: number, { refusedAs }: NamedLine): Rejection {
  const field = `dependsOn[${at}].ref`;
  const what = `${field}: the line with the ref ${JSON.stringify(name)} was not accepted (${refusedAs ?? 'unknown'})`;
  return new Rejection('dependencyRefused', `${what}, so this line is refused too; submit both again`, {
    field,
  });
}

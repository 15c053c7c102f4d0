import { Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import { type BatchLineSpec, refsIn, resolveLine } from '../../../../src/jobs/batch-line.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { SharedLimit } from '../../../platform/shared-limit.ts';

/** The outcome of a line with a name: `open` while it is undecided, else its job, or the code of its refusal. */
export interface NamedLine {
  state: 'open' | 'accepted' | 'refused';
  /** Its job; for a line that was already submitted under the same key, the job of that submission. */
  id: JobId;
  refusedAs: string | null;
}

/** The names of the lines of one batch, for later lines that depend on them. */
export class LineNames {
  readonly #refs: SharedLimit;
  readonly #project: string;
  readonly #lines = new Map<string, NamedLine>();

  /** @param project whose share of `refs` the batch uses */
  constructor(refs: SharedLimit, project: string) {
    this.#refs = refs;
    this.#project = project;
  }

  /** @throws Rejection `conflict` for a name that an earlier line has; `tooManyRequests` */
  add(name: string, id: JobId): NamedLine {
    if (this.#lines.has(name)) {
      throw new Rejection('conflict', `ref: an earlier line of the batch has the ref ${quoted(name)}`, {
        field: 'ref',
      });
    }
    this.#refs.take(this.#project, 'ref');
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
   * The spec of the job, as far as the ids of other lines are known.
   * @throws Rejection `dependencyRefused`; `invalidRequest` when two names refer to one job
   */
  specOf(line: BatchLineSpec): JobSpec {
    this.check(line, null);
    return resolveLine(line, (name) => (this.#lines.get(name) as NamedLine).id);
  }

  /** No further names are looked up after this. */
  release(): void {
    this.#refs.release(this.#project, this.#lines.size);
    this.#lines.clear();
  }
}

function unknownRef(name: string, at: number): Rejection {
  const field = `dependsOn[${at}].ref`;
  const why = 'a line can refer only to earlier lines';
  return new Rejection('unknownRef', `${field}: no earlier line has the ref ${quoted(name)}; ${why}`, { field });
}

function dependencyRefused(name: string, at: number, { refusedAs }: NamedLine): Rejection {
  const field = `dependsOn[${at}].ref`;
  const what = `${field}: the line with the ref ${quoted(name)} was not accepted (${refusedAs ?? 'unknown'})`;
  return new Rejection('dependencyRefused', `${what}, so this line is refused too; submit both again`, {
    field,
  });
}

function quoted(name: string): string {
  return JSON.stringify(name);
}

import type { BatchLine, Problem } from '../../api/views/views.ts';

/** The text that is sent to the node for a line, with the line's `ref`, or the reason why the line is not sent. */
export type PreparedLine =
  | { readonly kind: 'send'; readonly text: string; readonly ref: string | null }
  | { readonly kind: 'refused'; readonly error: Problem };

type KnownLine =
  | { readonly kind: 'accepted'; readonly id: string }
  | { readonly kind: 'refused'; readonly code: string };

/**
 * Resolves the `ref` names of a batch that is sent in several requests. A node knows only the refs of one request, so a
 * ref to a line of an earlier request is replaced by the id of that line's job. A line that depends on a refused line
 * is not sent.
 */
export class BatchNames {
  readonly #known = new Map<string, KnownLine>();

  prepare(text: string): PreparedLine {
    // A line without refs, or one that is not JSON, is sent unchanged. The node reports what is wrong with it.
    const line = text.includes('"ref"') ? parse(text) : null;
    if (line === null) return { kind: 'send', text, ref: null };
    const ref = typeof line.ref === 'string' ? line.ref : null;
    if (ref !== null && this.#known.has(ref)) {
      const detail = `ref: an earlier line of the batch has the ref ${JSON.stringify(ref)}`;
      return { kind: 'refused', error: refusal('conflict', 409, 'ref', detail) };
    }
    const error = this.#replaceNames(line);
    if (error === null) return { kind: 'send', text: JSON.stringify(line), ref };
    if (ref !== null) this.#known.set(ref, { kind: 'refused', code: error.code });
    return { kind: 'refused', error };
  }

  /** Prepares a line whose answer was lost, for a node that knows no earlier line. */
  prepareAgain(line: PreparedLine): PreparedLine {
    const fields = line.kind === 'send' && line.text.includes('"ref"') ? parse(line.text) : null;
    if (line.kind === 'refused' || fields === null) return line;
    const error = this.#replaceNames(fields);
    if (error === null) return { ...line, text: JSON.stringify(fields) };
    if (line.ref !== null) this.#known.set(line.ref, { kind: 'refused', code: error.code });
    return { kind: 'refused', error };
  }

  /** Records the node's answer to the line with this `ref`. */
  note(ref: string, answer: BatchLine): void {
    this.#known.set(
      ref,
      'id' in answer ? { kind: 'accepted', id: answer.id } : { kind: 'refused', code: answer.error.code },
    );
  }

  /**
   * Replaces the refs of answered lines by job ids, and returns the problem if the line depends on a refused one. Refs
   * of the same request stay, because the node knows them.
   */
  #replaceNames(line: Fields): Problem | null {
    if (!Array.isArray(line.dependsOn)) return null;
    for (const [index, dependency] of (line.dependsOn as readonly unknown[]).entries()) {
      if (!isObject(dependency) || typeof dependency.ref !== 'string') continue;
      const known = this.#known.get(dependency.ref);
      if (known?.kind === 'refused') return dependencyRefused(dependency.ref, index, known.code);
      line.dependsOn[index] = this.#withId(dependency);
    }
    const { inputs } = line;
    if (isObject(inputs) && Array.isArray(inputs.outputsOf)) inputs.outputsOf = inputs.outputsOf.map(this.#withId);
    return null;
  }

  readonly #withId = (named: unknown): unknown => {
    if (!isObject(named) || typeof named.ref !== 'string') return named;
    const known = this.#known.get(named.ref);
    if (known?.kind !== 'accepted') return named;
    const { ref: _, ...rest } = named;
    return { job: known.id, ...rest };
  };
}

function dependencyRefused(ref: string, index: number, code: string): Problem {
  const field = `dependsOn[${index}].ref`;
  const what = `${field}: the line with the ref ${JSON.stringify(ref)} was not accepted (${code})`;
  return refusal('dependencyRefused', 422, field, `${what}, so this line is refused too; submit both again`);
}

function refusal(code: string, status: number, field: string, detail: string): Problem {
  return { type: 'about:blank', title: 'Refused', status, code, detail, field };
}

/** The fields that this file reads from a line, from its inputs, and from a reference to another line. */
interface Fields {
  ref?: unknown;
  dependsOn?: unknown;
  inputs?: unknown;
  outputsOf?: unknown;
}

function parse(text: string): Fields | null {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : null;
  } catch {
    // The line is sent as it is, and the node reports that it is not JSON.
    return null;
  }
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

import { Rejection } from '../../../../../src/base/errors.ts';
import type { Variable } from './received-job.ts';

/**
 * A part of a value. `private`: jobs of the cluster show their spec to everybody who may read them, so this is passed as
 * a secret. `folder`: the project's folder, and `file`: that of a variable; both are known only where the job runs.
 */
export type Part =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'private'; readonly text: string; readonly masked: boolean }
  | { readonly kind: 'folder' }
  | { readonly kind: 'file'; readonly key: string };

const REFERENCE = /\$(?:\{([A-Za-z_][A-Za-z0-9_]*)\}|([A-Za-z_][A-Za-z0-9_]*)|\$)/g;
/** Set where the job runs. */
const OWN = new Set(['CI_PROJECT_DIR', 'CI_BUILDS_DIR', 'CI_JOB_STATUS']);

/**
 * GitLab masks no shorter values. Short private ones, such as a port or the name of a branch, occur in other texts by
 * chance.
 */
const HIDDEN_LENGTH_MIN = 8;

/** The variables of a job. Of equal keys, the last one counts. */
export class Variables {
  readonly #all: ReadonlyMap<string, Variable>;
  readonly #private: readonly string[];
  readonly #masked: readonly string[];

  constructor(given: readonly Variable[]) {
    const hidden = given.filter((one) => !isPublic(one) && one.value.length >= HIDDEN_LENGTH_MIN);
    this.#private = hidden.map(({ value }) => value);
    this.#masked = hidden.filter(({ masked }) => masked).map(({ value }) => value);
    // Shells cannot set others.
    const known = given.filter(({ key }) => /^[A-Za-z_][A-Za-z0-9_]*$/.test(key) && !OWN.has(key));
    this.#all = new Map(known.map((one) => [one.key, this.#protect(one)]));
  }

  [Symbol.iterator](): Iterator<Variable> {
    return this.#all.values();
  }

  valueOf(variable: Variable): readonly Part[] {
    const own = this.#protect(variable);
    return own.raw ? [ownPart(own)] : this.expand(own.value, own);
  }

  /** For public fields. Null: the variable is a file, or its value has private parts. */
  publicValueOf(variable: Variable): string | null {
    const parts = this.valueOf(variable);
    return variable.file || parts.some(({ kind }) => kind === 'private') ? null : textOf(parts);
  }

  /**
   * Replaces references once, as GitLab's own runner does: the server has expanded nested ones.
   * @param from the variable whose value it is; its text is as private as the variable
   */
  expand(value: string, from: Pick<Variable, 'public' | 'masked'> = PUBLIC): readonly Part[] {
    const parts: Part[] = [];
    let end = 0;
    for (const found of value.matchAll(REFERENCE)) {
      if (found.index > end) parts.push(ownPart({ ...from, value: value.slice(end, found.index) }));
      end = found.index + found[0].length;
      parts.push(...this.#partsOf(found[1] ?? found[2]));
    }
    if (end < value.length) parts.push(ownPart({ ...from, value: value.slice(end) }));
    return parts;
  }

  /** For values that are needed before the job runs and are never shown. Paths are relative to the project. */
  plain(value: string): string {
    return textOf(this.expand(value));
  }

  /**
   * As `plain`, for names and paths that everybody may read who may read the job. Variables that are private but not
   * masked may be in them: GitLab shows them in its logs, too.
   * @throws Rejection when a masked value would be in it
   */
  shown(value: string): string {
    const text = this.plain(value);
    if (!this.#masked.some((hidden) => text.includes(hidden))) return text;
    throw new Rejection('invalidRequest', 'names of images and artifacts, and paths, must not have masked variables');
  }

  /** GitLab has replaced references between variables, but still calls a variable public that has a private one now. */
  #protect(variable: Variable): Variable {
    if (!isPublic(variable) || !this.#private.some((hidden) => variable.value.includes(hidden))) return variable;
    return { ...variable, public: false };
  }

  #partsOf(key: string | undefined): readonly Part[] {
    if (key === undefined) return [{ kind: 'text', text: '$' }];
    if (key === 'CI_PROJECT_DIR') return [{ kind: 'folder' }];
    const known = this.#all.get(key);
    if (known === undefined) return [];
    return [known.file ? { kind: 'file', key } : ownPart(known)];
  }
}

const PUBLIC = { public: true, masked: false };

function isPublic({ public: isReadable, masked }: Pick<Variable, 'public' | 'masked'>): boolean {
  return isReadable && !masked;
}

function ownPart(variable: Pick<Variable, 'value' | 'public' | 'masked'>): Part {
  const { value: text, masked } = variable;
  return isPublic(variable) ? { kind: 'text', text } : { kind: 'private', text, masked };
}

function textOf(parts: readonly Part[]): string {
  return parts.map((part) => ('text' in part ? part.text : '')).join('');
}

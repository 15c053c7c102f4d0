import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { findCycle } from '../../../../src/base/find-cycle.ts';

/** The values of variables by their names. */
export type VariableValues = Readonly<Record<string, string>>;

export interface CiVariable {
  readonly key: string;
  readonly value: string;
  /** Whether references in the value stay unexpanded. */
  readonly raw?: true;
  /** Whether the job gets the path of a file with the value. */
  readonly file?: true;
  /** Whether the value must stay out of plans, job specs and messages. */
  readonly private?: true;
  /**
   * Whether the variable is private and `value` is only a reference to a secret of the cluster (see `storedAt`). The
   * real value is never empty.
   */
  readonly stored?: true;
  /** The environments whose jobs get the variable, such as `review/*`. Without a scope, all jobs get it. */
  readonly scope?: string;
}

/** The variables that do not come from the configuration. If a key occurs twice, the last one counts. */
export interface GivenVariables {
  /** The variables that GitLab sets for the event. The configuration overrides them. */
  readonly predefined: readonly CiVariable[];
  /** The variables of the project's settings. They override the configuration. */
  readonly project: readonly CiVariable[];
  /** The variables that were given for this pipeline, or forwarded by its parent. They override all others. */
  readonly pipeline: readonly CiVariable[];
}

/** What determines the variables of one job, besides the given ones. */
export interface JobVariables {
  /** The variables that GitLab sets for this job, such as `CI_JOB_NAME`, `CI_NODE_INDEX` and `CI_ENVIRONMENT_NAME`. */
  readonly predefined: readonly CiVariable[];
  /** The unexpanded variables from the configuration: global, workflow, job, matrix and rule. Each key occurs once. */
  readonly variables: readonly CiVariable[];
  /** The environment of the job. Its name is expanded, but not its URL, which may use variables of dotenv reports. */
  readonly environment: { readonly name: string; readonly action: string; readonly url: string | null } | null;
}

/** A part of a value: text, or a variable whose value is known only where the job runs. */
export type ValuePart = string | CiVariable;

/**
 * The references that a GitLab server and a runner each replace. Only a server knows `%NAME%`. A runner gets the
 * server's result, and removes what a shell would take for a reference, such as `$1` and `${NAME:-default}`. The bound
 * on the length keeps the time linear for braces that are not closed.
 */
const REFERENCES = {
  server: /\$\$|\$\{([A-Za-z_]\w*)\}|\$([A-Za-z_]\w*)|%([A-Za-z_]\w*)%/g,
  runner: /\$\$|\$\{([^}$]*|[^}]{1,255})\}|\$([A-Za-z_]\w*|[-\d*#@!?{])/g,
};

/** The variables of a job or a pipeline, with GitLab's expansion of nested references. */
export class Variables {
  readonly #all: ReadonlyMap<string, CiVariable>;
  readonly #expanded = new Map<string, readonly ValuePart[]>();
  readonly #expanding = new Set<string>();
  readonly #pattern: RegExp;

  /** If a key occurs twice in `given`, the last one counts. */
  constructor(given: readonly CiVariable[], rules: keyof typeof REFERENCES = 'server') {
    this.#pattern = REFERENCES[rules];
    this.#all = new Map(given.map((variable) => [variable.key, variable]));
  }

  /**
   * Combines the variables of a job in GitLab's order of precedence.
   * @param dotenv the variables from the reports of its dependencies
   */
  static ofJob(given: GivenVariables, job: JobVariables, dotenv: readonly CiVariable[] = []): Variables {
    const project = inScope(given.project, job.environment?.name ?? null);
    const predefined = [...given.predefined, ...job.predefined].map(rawOnlyIfNeeded);
    const all = new Map<string, CiVariable>();
    for (const variable of [predefined, job.variables, dotenv, project, given.pipeline].flat()) {
      all.set(variable.key, override(all.get(variable.key), variable));
    }
    return new Variables([...all.values()]);
  }

  [Symbol.iterator](): Iterator<CiVariable> {
    return this.#all.values();
  }

  /** Returns a variable as it was written, without expanding it. */
  get(key: string): CiVariable | undefined {
    return this.#all.get(key);
  }

  /**
   * Expands the references in a text. Private and file variables stay as parts of their own, and unknown variables are
   * empty.
   * @throws Rejection `tooLarge`
   */
  parts(text: string): readonly ValuePart[] {
    return this.#replace(text, (key, written) => this.#reference(key, written, (variable) => this.partsOf(variable)));
  }

  /**
   * Expands the value of one of these variables, which for a file is its content. By the rules of a runner, the
   * inserted values are not expanded in turn.
   */
  partsOf(variable: CiVariable): readonly ValuePart[] {
    if (variable.private || variable.raw) return asWritten(variable);
    if (this.#pattern === REFERENCES.server)
      return this.#expandOnce(variable, this.#expanded, (text) => this.parts(text));
    return this.#replace(variable.value, (key, written) => this.#reference(key, written, asWritten));
  }

  /**
   * Returns the variables as a server sends them. The runner expands them again, so `${HOST_${TARGET}}` selects a
   * variable. As in GitLab, `$$` and references to unknown, raw and file variables are left for the runner. Here,
   * references to private variables are left too.
   * @throws Rejection `tooLarge`
   */
  forRunner(): readonly CiVariable[] {
    const known = new Map<string, readonly ValuePart[]>();
    const expand = (text: string): readonly ValuePart[] =>
      this.#replace(text, (key = '', written) => {
        const variable = this.#all.get(key);
        if (variable === undefined || variable.raw || variable.file || this.#expanding.has(key)) return [written];
        return variable.private ? [variable] : this.#expandOnce(variable, known, expand);
      });
    return [...this].map((variable) =>
      variable.raw || variable.private
        ? variable
        : { ...variable, value: textOf(this.#expandOnce(variable, known, expand)) },
    );
  }

  /** Expands a text that others may read. References to private and file variables stay as `${NAME}`. */
  expand(text: string): string {
    return textOf(this.parts(text));
  }

  /** Expands a text like `expand`, but references to unknown variables stay, because a path may contain `$`. */
  expandKnown(text: string): string {
    return textOf(this.knownParts(text));
  }

  /** Expands a text like `parts`, but references to unknown variables stay. */
  knownParts(text: string): readonly ValuePart[] {
    const escaped = text.replaceAll(this.#pattern, (written, braced?: string, bare?: string) =>
      this.#all.has(braced ?? bare ?? '') ? written : written.replaceAll('$', () => '$$'),
    );
    return this.parts(escaped);
  }

  /**
   * Returns keys that refer to each other in a cycle, with the first one repeated at the end, or null if there are
   * none. A variable that refers to itself is no cycle.
   */
  cycle(): readonly [string, ...string[]] | null {
    const edges = new Map<string, readonly string[]>();
    for (const variable of this) {
      if (variable.raw || variable.private || !variable.value.includes('$')) continue;
      const keys = [...variable.value.matchAll(this.#pattern)].flatMap((found) => found[1] ?? found[2] ?? []);
      const others = keys.filter((key) => key !== variable.key);
      edges.set(variable.key, others);
    }
    return findCycle(edges);
  }

  #replace(
    text: string,
    resolve: (key: string | undefined, written: string) => readonly ValuePart[],
  ): readonly ValuePart[] {
    const parts: ValuePart[] = [];
    let end = 0;
    let length = text.length;
    for (const found of text.matchAll(this.#pattern)) {
      const inner = resolve(found[1] ?? found[2] ?? found[3], found[0]);
      for (const part of inner) length += typeof part === 'string' ? part.length : part.key.length;
      if (length > LIMITS.pipelineVariableLength) throw tooLong();
      for (const part of [text.slice(end, found.index), ...inner]) append(parts, part);
      end = found.index + found[0].length;
    }
    append(parts, text.slice(end));
    return parts;
  }

  #expandOnce(
    { key, value }: CiVariable,
    results: Map<string, readonly ValuePart[]>,
    expand: (text: string) => readonly ValuePart[],
  ): readonly ValuePart[] {
    const known = results.get(key);
    if (known !== undefined) return known;
    if (this.#expanding.size >= LIMITS.pipelineNesting) throw tooDeep();
    this.#expanding.add(key);
    try {
      const parts = expand(value);
      results.set(key, parts);
      return parts;
    } finally {
      this.#expanding.delete(key);
    }
  }

  #reference(
    key: string | undefined,
    written: string,
    valueOf: (variable: CiVariable) => readonly ValuePart[],
  ): readonly ValuePart[] {
    if (key === undefined) return ['$'];
    const [, inner = ''] = /\$\{(\w+)$/.exec(key) ?? [];
    if (this.#all.get(inner)?.private) {
      throw new Rejection(
        'invalidRequest',
        `${inner} is private, so it cannot be within another reference: ${written}}`,
      );
    }
    // A reference in a cycle stays as it is.
    if (this.#expanding.has(key)) return [written];
    const variable = this.#all.get(key);
    if (written.startsWith('%') && (variable === undefined || variable.raw || variable.file)) return [written];
    if (variable === undefined) return [];
    return variable.file ? [variable] : valueOf(variable);
  }
}

/**
 * Returns the variables that a job with this environment gets: first those for all jobs, then those whose scope is a
 * pattern, then those for its exact name.
 */
export function inScope(variables: readonly CiVariable[], environment: string | null): readonly CiVariable[] {
  const rank = ({ scope }: CiVariable): number => {
    if (scope === undefined) return 0;
    return scope === environment ? 2 : 1;
  };
  const matches = (scope: string): boolean =>
    environment !== null && new RegExp(`^${scope.split('*').map(RegExp.escape).join('.*')}$`).test(environment);
  return variables.filter(({ scope }) => scope === undefined || matches(scope)).toSorted((a, b) => rank(a) - rank(b));
}

/** Converts a text to a valid part of a host name, as GitLab does for `CI_COMMIT_REF_SLUG`. */
export function slugOf(text: string): string {
  const plain = text.toLowerCase().replaceAll(/[^a-z0-9]/gu, '-');
  return plain.slice(0, 63).replaceAll(/^-+|-+$/g, '');
}

/**
 * Removes `raw` from a variable whose value has nothing to expand. A raw variable does not work as the inner reference
 * in `${HOST_${TARGET}}`, so use this for variables that Quorate marks as raw although GitLab does not.
 */
export function rawOnlyIfNeeded(variable: CiVariable): CiVariable {
  const { raw: _, ...expanded } = variable;
  return /[$%]/.test(variable.value) ? variable : expanded;
}

/**
 * Returns `next` as it overrides `previous`. A reference to its own key gets the value that it overrides.
 * @throws Rejection `tooLarge`
 */
function override(previous: CiVariable | undefined, next: CiVariable): CiVariable {
  if (previous === undefined || previous.file || [previous, next].some((variable) => variable.raw || variable.private))
    return next;
  // Braces keep a reference at the end of the inserted value apart from the text that follows.
  const inserted = previous.value.replaceAll(/\$\$|\$([A-Za-z_]\w*)$/g, (all, key?: string) =>
    key ? `\${${key}}` : all,
  );
  let { length } = next.value;
  const value = next.value.replaceAll(REFERENCES.server, (written, braced?: string, bare?: string) => {
    if ((braced ?? bare) !== next.key) return written;
    length += inserted.length;
    if (length > LIMITS.pipelineVariableLength) throw tooLong();
    return inserted;
  });
  return { ...next, value };
}

function asWritten(variable: CiVariable): readonly ValuePart[] {
  return [variable.private ? variable : variable.value];
}

/** Joins the parts of a value, with `${NAME}` for each variable. */
export function textOf(parts: readonly ValuePart[]): string {
  return parts.map((part) => (typeof part === 'string' ? part : `\${${part.key}}`)).join('');
}

function append(parts: ValuePart[], part: ValuePart): void {
  const last = parts.at(-1);
  if (typeof part === 'string' && typeof last === 'string') parts[parts.length - 1] = last + part;
  else if (part !== '') parts.push(part);
}

function tooLong(): Rejection {
  const limit = `${LIMITS.pipelineVariableLength} characters (pipelineVariableLength)`;
  return new Rejection('tooLarge', `variables expand to more than ${limit}`);
}

function tooDeep(): Rejection {
  return new Rejection('tooLarge', `variables are nested more than ${LIMITS.pipelineNesting} deep (pipelineNesting)`);
}

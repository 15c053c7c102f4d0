import {
  inScope,
  rawOnlyIfNeeded,
  textOf,
  Variables,
  type GivenVariables,
  type CiVariable,
} from '../../rules/job/variables.ts';
import type { TriggerJob } from '../plan/plan.ts';
import { keyOfCopy, keyOfOriginal, revealPrivate } from '../variables/private-variables.ts';
import { withCredentials } from '../variables/registry-variables.ts';
import { withReuseSettings } from './job-inputs.ts';
import { derivedNumericId, findProblemOfNames, type PipelineJobStart } from './job-spec.ts';

// GitLab expands the variables that a trigger job forwards. Private values must stay out of the record of the child, so
// here the references to them stay, and each must lead to the value that the trigger job has.

export type Trigger = Pick<PipelineJobStart<TriggerJob>, 'job' | 'path' | 'given' | 'dotenv'>;

/** What the rules of a child pipeline can know about private values. */
export interface KnownValues {
  /** The variables of the project whose values this process knows. */
  readonly known: readonly CiVariable[];
  /**
   * Whether a rule fails if it compares a forwarded value with an unknown part. Otherwise it sees a reference in that
   * place, which is enough for a rule about the public part.
   */
  readonly refusesUnknownParts?: boolean;
}

const NAME_PREFIX = 'QUORATE_NAME_OF_';

/** Returns the variables that a trigger job gives to its child. */
export function variablesOfChild({ job, path, given, dotenv }: Trigger): GivenVariables {
  const own = withCredentials(Variables.ofJob(given, job, dotenv));
  const { yamlVariables, pipelineVariables } = job.forward;
  const forwarded = [
    ...(yamlVariables ? job.variables : []),
    ...(pipelineVariables ? [...dotenv, ...given.pipeline.map(asWritten)] : []),
  ];
  const predefined = [
    ...given.predefined,
    { key: 'CI_PIPELINE_SOURCE', value: 'parent_pipeline' },
    { key: 'CI_PIPELINE_ID', value: derivedNumericId(given, job.name) },
    { key: 'CI_UPSTREAM_PIPELINE_ID', value: own.expand('$CI_PIPELINE_ID') },
  ];
  const copies = new Map<string, CiVariable>();
  // A private variable needs a copy if a forwarded one replaces it, or if it depends on the environment. The second
  // applies only if the environment of the trigger job is known.
  const scoped = findProblemOfNames(job) === null ? given.project.filter(({ scope }) => scope !== undefined) : [];
  const replaced = forwarded.filter(({ key, value }) => value !== `$${key}` && value !== `\${${key}}`);
  const mayDiffer = new Set([...scoped, ...replaced].map(({ key }) => key));
  const keyInChild = (variable: CiVariable): string => {
    const isCopy = keyOfOriginal(variable) !== variable.key;
    if (!isCopy && !(variable.private && mayDiffer.has(variable.key))) return variable.key;
    const key = isCopy ? variable.key : keyOfCopy(variable, path.length);
    copies.set(key, { ...variable, key });
    return key;
  };
  const pipeline = withReuseSettings(forwarded, own, job).flatMap((variable) => forward(variable, own, keyInChild));
  return { predefined, project: given.project, pipeline: [...pipeline, ...copies.values()] };
}

/**
 * Returns the variables with the private values that are known. Rules expand no references, so a variable that
 * refers to a private one becomes private too.
 */
export function variablesForRules(
  variables: GivenVariables,
  { known, refusesUnknownParts }: KnownValues,
): GivenVariables {
  const project = revealPrivate(variables.project, known);
  const forwarded = variables.pipeline.map((variable) => revealCopy(variable, known));
  const all = new Variables([...inScope(project, null), ...forwarded]);
  const pipeline = forwarded.map((variable): CiVariable => {
    const parts = all.partsOf(variable);
    const hidden = parts.filter((part) => typeof part !== 'string');
    if (hidden.length === 0) return variable;
    const unknown = hidden.find(({ stored }) => stored);
    if (unknown !== undefined)
      return refusesUnknownParts || keyOfOriginal(unknown) === variable.key
        ? { ...unknown, key: variable.key }
        : variable;
    const value = parts.map((part) => (typeof part === 'string' ? part : part.value)).join('');
    return { key: variable.key, value, private: true };
  });
  return { ...variables, project, pipeline };
}

/** Does for the copy of a private variable what `revealPrivate` does for the original. */
function revealCopy(variable: CiVariable, known: readonly CiVariable[]): CiVariable {
  const key = keyOfOriginal(variable);
  if (key === variable.key) return variable;
  const [revealed = variable] = revealPrivate([{ ...variable, key }], known);
  return { ...revealed, key: variable.key };
}

/**
 * Returns a variable as the child pipeline gets it, expanded with the values of the parent. References to private and
 * file variables stay.
 * @param keyInChild returns the name under which the child has such a variable
 */
function forward(
  variable: CiVariable,
  own: Variables,
  keyInChild: (variable: CiVariable) => string,
): readonly CiVariable[] {
  if (variable.raw) return [variable];
  const parts = own
    .parts(variable.value)
    .map((part) => (typeof part === 'string' ? part : { ...part, key: keyInChild(part) }));
  // The parent turns `${HOST_${TARGET}}` into a reference, which the child expands.
  if (hasNestedReference(variable, own)) return [{ ...variable, value: textOf(parts) }];
  if (parts.every((part) => typeof part === 'string'))
    return [rawOnlyIfNeeded({ ...variable, value: parts.join(''), raw: true })];
  // A variable such as `TOKEN: $TOKEN` is not forwarded, because it would shadow the variable that it refers to.
  // Another one names that, so that a job which lists its inputs gets it too.
  if (parts.some((part) => typeof part !== 'string' && part.key === variable.key))
    return [{ key: NAME_PREFIX + variable.key, value: variable.key }];
  const written = parts.map((part) =>
    typeof part === 'string' ? part.replaceAll('$', () => '$$') : `\${${part.key}}`,
  );
  return [{ ...variable, value: written.join('') }];
}

/** Turns what `forward` has made of `TOKEN: $TOKEN` back, so that it overrides other forwarded values of that name. */
function asWritten(variable: CiVariable): CiVariable {
  const { key, value } = variable;
  return key === NAME_PREFIX + value ? { key: value, value: `$${value}` } : variable;
}

function hasNestedReference({ value }: CiVariable, own: Variables): boolean {
  const texts = new Set([value]);
  // The loop also visits the texts that it adds.
  for (const text of texts) {
    for (const [, nested, key = ''] of text.matchAll(/\$\$|(\$\{\w*\$)|\$\{?(\w+)/g)) {
      if (nested !== undefined) return true;
      const other = own.get(key);
      if (other && !other.raw && !other.file) texts.add(other.value);
    }
  }
  return false;
}

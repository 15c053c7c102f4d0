import type { CiVariable } from '../../layers/gitlab/rules/job/variables.ts';

type Texts = Readonly<Record<string, string>>;

export function variableList(values: Texts): CiVariable[] {
  return Object.entries(values).map(([key, value]) => ({ key, value }));
}

export function valuesOf(variables: Iterable<CiVariable>): Texts {
  return Object.fromEntries([...variables].map(({ key, value }) => [key, value]));
}

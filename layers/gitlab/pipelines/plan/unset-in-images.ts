// This module warns about image names that use unset variables. Variables that a GitLab server or its project settings
// would provide may be missing here.
import type { ConfigProblem } from '../config/problem.ts';
import { type GivenVariables, Variables } from '../../rules/job/variables.ts';
import type { Definitions } from './definitions.ts';
import { Findings } from './findings.ts';
import { type ImageKeyword, listOf } from './keywords.ts';
import type { PlannedJob } from './plan.ts';

/** A job, with the variables that expand the names of its image and services. */
export interface JobImageVariables {
  /** The key of the job in the configuration. */
  readonly definition: string;
  readonly variables: Variables;
  /**
   * Whether all variables of the job are known. With `some`, it may get more from rules, dotenv reports or a trigger
   * job. These are assumed not to set the `CI_*` and `GITLAB_*` variables, which come from a GitLab server.
   */
  readonly known: 'all' | 'some';
}

const REFERENCE = /\$\$|\$\{?([A-Za-z_]\w*)/g;
const OF_SERVER = /^(?:CI|GITLAB)_/;
/** Matches the name of an image that is empty, or has nothing between two separators. */
const HAS_EMPTY_PART = /(?:^|[/:@])(?:[-./:@_]|$)|[-._](?:[/:@]|$)/;

/** Returns the variables of each job for expanding its images, by the name of the job. */
export function imageUsersOf(
  jobs: readonly PlannedJob[],
  given: GivenVariables,
): ReadonlyMap<string, JobImageVariables> {
  const reporters = new Set(
    jobs.filter((job) => job.kind === 'script' && 'dotenv' in job.reports).map(({ name }) => name),
  );
  return new Map(
    jobs.map((job) => {
      const getsMore =
        job.dependencies.some((name) => reporters.has(name)) || (job.kind === 'script' && job.pipelineNeeds.length > 0);
      const variables = Variables.ofJob(given, job);
      return [job.name, { definition: job.definition, variables, known: getsMore ? 'some' : 'all' }];
    }),
  );
}

/** Returns an explanation if unset variables make the name of an image invalid, and otherwise null. */
export function whyNoImage(name: string, { variables, known }: Omit<JobImageVariables, 'definition'>): string | null {
  const unset = unsetIn(name, variables);
  const mayBeSet = known === 'some' && !unset.some((key) => OF_SERVER.test(key));
  const expanded = variables.expand(name);
  return unset.length > 0 && !mayBeSet && HAS_EMPTY_PART.test(expanded) ? explain(expanded, unset) : null;
}

/**
 * Returns warnings about unset variables that make an image invalid, and about unset variables of a server in any
 * image.
 */
export function imageWarnings({ config, jobs }: Definitions, users: Iterable<JobImageVariables>): ConfigProblem[] {
  const warnings = new Findings(config);
  for (const user of users) {
    const definition = jobs.get(user.definition);
    for (const keyword of ['image', 'services'] as const) {
      for (const [index, image] of listOf<string | ImageKeyword>(definition?.keywords[keyword]).entries()) {
        const name = typeof image === 'string' ? image : image.name;
        const path = [...(definition?.pathOf(keyword) ?? []), index];
        const message = warnings.attempt(path, () => whyNoImage(name, user) ?? withoutServer(name, user.variables));
        if (message !== null) warnings.add(path, message);
      }
    }
  }
  return warnings.list();
}

function withoutServer(name: string, variables: Variables): string | null {
  const unset = unsetIn(name, variables).filter((key) => OF_SERVER.test(key));
  return unset.length === 0 ? null : explain(variables.expand(name), unset);
}

function explain(image: string, unset: readonly string[]): string {
  const subject = unset.length === 1 ? `${unset[0]} is` : `${unset.join(', ')} are`;
  return `the image is "${image}", because ${subject} not set: use --variable or --variables-file`;
}

/**
 * Returns the unset variables that a text refers to, directly or through other variables. `CI_JOB_ID` is left out,
 * because a job gets its id when it starts.
 */
function unsetIn(text: string, variables: Variables): readonly string[] {
  const keysIn = (value: string): string[] => [...value.matchAll(REFERENCE)].flatMap(([, key]) => key ?? []);
  const keys = new Set(keysIn(text));
  // The loop also visits the keys that it adds.
  for (const key of keys) {
    const variable = variables.get(key);
    if (variable && !variable.raw && !variable.private) for (const inner of keysIn(variable.value)) keys.add(inner);
  }
  return [...keys].filter((key) => variables.get(key) === undefined && key !== 'CI_JOB_ID');
}

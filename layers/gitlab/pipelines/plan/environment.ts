import { hash } from 'node:crypto';
import type { Definition } from './definitions.ts';
import { type EnvironmentKeyword, environmentOf } from './keywords.ts';
import type { GraphContext } from './needs.ts';

const NAME = /^(?!\/)[\w/${}. -]{1,255}(?<!\/)$/;
const NAME_RULE = 'can contain only up to 255 letters, digits, spaces and - _ / $ { } . and cannot start or end with /';
const SLUG_LENGTH = 24;
const SUFFIX_LENGTH = 6;

/** The patterns by which GitLab guesses the tier of an environment from its name. The first match counts. */
const TIERS: Readonly<Record<string, RegExp>> = {
  development: /dev|review|trunk/i,
  testing: /te?st|int|ac(ce)?pt|qa|qc|control|quality/i,
  staging: /sta?g|mode?l|pre|demo|non/i,
  production: /pro?d|live/i,
};

export function guessTier(name: string): string {
  return Object.entries(TIERS).find(([, pattern]) => pattern.test(name))?.[0] ?? 'other';
}

/**
 * Returns the value of `CI_ENVIRONMENT_SLUG`. A name that has to be changed gets a part of its hash as a suffix, so
 * that different names have different slugs.
 */
export function environmentSlug(name: string): string {
  const lower = name.toLowerCase();
  const slug = (/^[a-z]/.test(lower) ? lower : `env-${lower}`).replaceAll(/[^a-z0-9]+/g, '-');
  if (slug === name && slug.length <= SLUG_LENGTH) return slug.replace(/-$/, '');
  const suffix = BigInt(`0x${hash('sha256', name)}`)
    .toString(36)
    .slice(-SUFFIX_LENGTH);
  return `${slug.slice(0, SLUG_LENGTH - SUFFIX_LENGTH - 1).replace(/-$/, '')}-${suffix}`;
}

export function checkEnvironment({ jobs, findings }: GraphContext, { name, keywords }: Definition): void {
  const environment = environmentOf(keywords);
  if (environment === undefined) return;
  if (!NAME.test(environment.name)) findings.invalid([name, 'environment', 'name'], NAME_RULE);
  const { on_stop: stopJob, deployment_tier: tier = 'other' } = environment;
  const tiers = [...Object.keys(TIERS), 'other'];
  if (!tiers.includes(tier) && !tier.includes('$')) {
    findings.invalid([name, 'environment', 'deployment_tier'], `must be one of ${tiers.join(', ')}`);
  }
  const problem = stopJob === undefined ? null : stopJobProblem(environment, jobs.get(stopJob));
  if (problem !== null) {
    findings.add([name, 'environment', 'on_stop'], `${name} job: on_stop job ${stopJob} ${problem}`);
  }
}

function stopJobProblem(started: EnvironmentKeyword, stopJob: Definition | undefined): string | null {
  if (stopJob === undefined) return 'is not defined';
  const stopped = environmentOf(stopJob.keywords);
  if (stopped === undefined) return 'does not have environment defined';
  if (stopped.name !== started.name) return 'has a different environment name';
  return stopped.action === 'stop' ? null : 'needs to have action stop defined';
}

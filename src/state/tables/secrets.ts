import { isSecretOfVariable, type Secret, secretKey } from '../../access/secret.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Job } from '../../jobs/job.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { ClusterState } from './state.ts';

interface NamedSecret {
  readonly name: string;
  /** The field of the spec that names it. */
  readonly field: string;
}

const NONE: never[] = [];

/**
 * Returns all secrets that a job uses, including those that only its machine sees, such as the credentials of its
 * images.
 */
export function secretsOf({ secrets = NONE, image, services: given }: JobSpec): readonly NamedSecret[] {
  if (secrets === NONE && image === undefined && given === undefined) return NONE;
  // A malformed spec in the log is refused only later, so `services` may have any type here.
  const services = Array.isArray(given) ? given : [];
  const containers = [
    ...(typeof image === 'object' ? [{ ...image, field: 'image' }] : []),
    ...services.map((service, i) => ({ ...service, field: `services[${i}]` })),
  ];
  return [
    ...secrets.map((name, i) => ({ name, field: `secrets[${i}]` })),
    ...containers.flatMap(({ credentials: name, field }) =>
      name === undefined ? [] : [{ name, field: `${field}.credentials` }],
    ),
  ];
}

/** The names under which the private variables of one GitLab job or of one pipeline are stored. */
const PRIVATE_SECRET = /^(GITLAB_JOB_|PIPELINE_[0-9a-f]{16}$)/;

interface Parent extends Pick<JobSpec, 'secrets'> {
  readonly inCi?: Job['inCi'] | undefined;
}

/**
 * Refuses a child that names private variables which its parent lacks. A job with access to its project may use the
 * project's secrets, but must not read the variables of other jobs through them.
 */
export function refusePrivateSecrets({ secrets = [], inCi }: Parent, child: JobSpec): Refusal | null {
  const lacking = secretsOf(child).filter(({ name }) => !secrets.includes(name));
  const other = lacking.find(({ name }) => PRIVATE_SECRET.test(name));
  if (other !== undefined)
    return refuse('forbidden', `secrets: ${other.name} has the variables of another job or pipeline`, other.field);
  const denied = inCi && lacking.find(({ name }) => isSecretOfVariable(name));
  if (denied === undefined) return null;
  const why =
    'a job of a pipeline or of a GitLab server passes on only the stored private variables that it has itself';
  return refuse('forbidden', `secrets: ${why}, not ${denied.name}; see --no-settings of pipeline run`, 'secrets');
}

/** Refuses to set or delete a secret that belongs to something else. */
export function refuseSecretChange(secret: Secret | undefined, by: 'admin' | 'other'): Refusal | null {
  if (secret?.forPools && by !== 'admin')
    return refuse('forbidden', `the secret ${secret.name} is for pools, so this needs the scope admin`, 'name');
  if (secret?.partOf === undefined) return null;
  const whose =
    secret.partOf === 'pipeline' ? 'a pipeline, and is removed with it' : 'the pipeline settings: change those';
  return refuse('forbidden', `the secret ${secret.name} belongs to ${whose}`, 'name');
}

const REMEDIES = {
  project: 'set it first, or name the project that has it',
  pipeline: 'start a new pipeline',
  settings: 'set the variable again in the pipeline settings',
} as const;

/** Refuses a job that names a secret which its project does not have. */
export function checkSecrets({ secrets }: ClusterState, project: string, spec: JobSpec): Refusal | null {
  for (const { name, field } of secretsOf(spec)) {
    const secret = secrets.get(secretKey({ project, name }));
    if (secret?.forPools)
      return refuse('forbidden', `secrets: ${name} is for the engines of pools, not for jobs`, field);
    if (typeof secret?.sealed === 'string') continue;
    const why = secret === undefined ? 'has no secret' : 'has no value any more, since a backup was restored, for';
    const next = REMEDIES[secret?.partOf ?? 'project'];
    return refuse('unknownSecret', `secrets: the project ${project} ${why} ${name}: ${next}`, field);
  }
  return null;
}

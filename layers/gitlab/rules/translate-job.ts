import { levelHas } from '../../../src/base/features.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isDockerDaemon } from '../../../src/content/images/docker-daemon.ts';
import { INPUT_TIME_VARIABLE } from '../../../src/jobs/input-time.ts';
import { AFTER_FOR_ALL_USERS, BEFORE_IN_IMAGE, SHM_SIZE } from '../../../src/jobs/isolation.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { planCaches } from './job/caches.ts';
import { type CiJob, FOLDERS, hasHooks } from './job/ci-job.ts';
import { isJobToken } from './job/cluster-registry.ts';
import { containersOf } from './job/containers.ts';
import { unprivilegedWarning, withPrivilegedDaemons } from './job/docker-service.ts';
import { ATTRIBUTES_SUFFIX } from '../../../src/content/file-attributes.ts';
import { projectFolderOf } from './job/project-folder.ts';
import { withRunnerVariables } from './job/runner-variables.ts';
import { listsModes, logsTransfers } from './job/script/file-stages.ts';
import { helperOf } from './job/script/helper-stages.ts';
import { jobScript } from './job/script/job-script.ts';
import { SHELL } from './job/script/shell.ts';
import { readSettings, type CiJobSettings } from './job/settings.ts';
import { secretLocationOf } from './job/stored-values.ts';
import type { Variables } from './job/variables.ts';

export interface Translation {
  /**
   * The spec, without the fields that the cluster's level lacks. The caller adds the inputs, the name and the labels.
   */
  readonly spec: JobSpec;
  readonly settings: CiJobSettings;
  /** Where the job's inputs must have the uploaded checkout. Without this, it stays in `FOLDERS.checkout`. */
  readonly subtree?: { readonly path: string; readonly at: string };
  /** The variables for expanding texts that every reader of the job may see. */
  readonly names: Variables;
}

/** The time that a cancelled job gets for keeping its artifacts after `after_script`. */
const ARCHIVE_MS = 60_000;

/**
 * Translates a job of GitLab to a job of the cluster that does what gitlab-runner would do.
 * @param template the fields that the spec has in common with those of other jobs
 * @throws Rejection when the cluster cannot run such a job
 */
export function translateJob(job: CiJob, template: Omit<JobSpec, 'command'>, level: number): Translation {
  const variables = withRunnerVariables(job.variables, job);
  const names = withRunnerVariables([...job.variables, ...job.unmasked], job);
  const settings = readSettings(names, job.sources.kind, job.usesDeclaredSize);
  const containers = containersOf(job, { variables, names }, level);
  const project = projectFolderOf(job, settings, level);
  // GitLab appends `-protected` to the cache keys of protected refs. Ignore a fallback key with that suffix, because it
  // would let any job read those caches.
  const isProtected = /-protected[. ]*$/.test(settings.cacheFallbackKey.slice(-LIMITS.nameLength));
  const caches = planCaches(job, names, isProtected ? '' : settings.cacheFallbackKey, level);
  const { whyUnprivileged } = job;
  const { services } = containers.fields;
  const daemons = services?.filter(({ image }) => isDockerDaemon(image)) ?? [];
  const warnings = [
    ...job.warnings,
    ...settings.warnings,
    ...containers.warnings,
    ...(whyUnprivileged === undefined ? [] : daemons.map(({ image }) => unprivilegedWarning(image, whyUnprivileged))),
    ...(isProtected ? ['CACHE_FALLBACK_KEY is ignored: it must not end with -protected'] : []),
  ];
  const secrets = [...variables]
    .filter((variable) => variable.private && !isJobToken(variable))
    .map((variable) => secretLocationOf(variable).secret);
  const graceMs = Math.min(settings.afterScriptTimeoutMs + ARCHIVE_MS, LIMITS.cancelGraceMaxMs);
  const hasHooksInHelper = containers.hasHelper && settings.needsSources && hasHooks(job);
  const shmSize = containers.fields.image === undefined ? '' : variables.expand(`$${SHM_SIZE}`);
  // The machine reads these before the script can define any variable.
  const forMachine = {
    // The script dates the checkout and the artifacts itself.
    [INPUT_TIME_VARIABLE]: 'fixed',
    ...(containers.hasHelper && { [AFTER_FOR_ALL_USERS]: 'true' }),
    ...(hasHooksInHelper && { [BEFORE_IN_IMAGE]: 'true' }),
    ...(shmSize !== '' && { [SHM_SIZE]: shmSize }),
  };
  const spec: JobSpec = {
    ...template,
    ...containers.fields,
    // As with gitlab-runner, a service that does not start fails only a script that needs it.
    ...(services !== undefined &&
      levelHas(level, 'spec.services.optional') && {
        services: services.map((service) => ({ ...service, optional: true })),
      }),
    command: ['sh', '-c', SHELL],
    ...(containers.hasHelper && { helper: helperOf(job) }),
    env: { ...template.env, ...forMachine },
    ...(project.isMounted && { buildsFolder: true }),
    stdin: jobScript(job, { variables, names, settings, project, containers, caches, warnings, level }),
    secrets: [...new Set([...(template.secrets ?? []), ...secrets])],
    outputs: [
      FOLDERS.artifacts,
      FOLDERS.artifacts + ATTRIBUTES_SUFFIX,
      FOLDERS.reports,
      ...(listsModes(job, level) ? [FOLDERS.modes] : []),
      ...(template.outputs ?? []),
    ],
    caches: [...(template.caches ?? []), ...caches.map((cache) => cache.spec)],
    ...(logsTransfers(job, level) && { logTransfers: true }),
    constraints: [...(template.constraints ?? []), ...containers.constraints],
    timeout: `${job.timeoutMs}ms`,
    ...(job.afterScript.length > 0 &&
      levelHas(level, 'spec.cancelGracePeriod') && { cancelGracePeriod: `${graceMs}ms` }),
  };
  return {
    spec: whyUnprivileged === undefined ? withPrivilegedDaemons(spec) : spec,
    settings,
    ...(project.getsCheckout && { subtree: { path: FOLDERS.checkout, at: project.path } }),
    names,
  };
}

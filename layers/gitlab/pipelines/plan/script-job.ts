import { type Cache, type Image, type KeptFiles, selectsFiles, type CiService } from '../../rules/job/ci-job.ts';
import type { Variables } from '../../rules/job/variables.ts';
import type { CacheKeys } from './cache-keys.ts';
import type { Definition } from './definitions.ts';
import { durationMs } from './duration.ts';
import {
  type CacheKeyword,
  type ImageKeyword,
  isList,
  type JobKeywords,
  listOf,
  needsOf,
  variablesOfKeyword,
} from './keywords.ts';
import type { PlannedJob, ScriptJob } from './plan.ts';
import { unsupportedScript } from './support.ts';

type ScriptFields = Omit<ScriptJob, Exclude<keyof PlannedJob, 'kind'>>;

/** Returns the fields that only a job with a script has. */
export async function scriptFieldsOf(
  definition: Definition,
  cacheKeys: CacheKeys,
  variables: Variables,
): Promise<ScriptFields> {
  const { keywords } = definition;
  const caches = listOf(keywords.cache).filter(selectsFiles);
  return {
    kind: 'script',
    preGetSourcesScript: listOf(keywords.hooks?.pre_get_sources_script),
    script: [...listOf(keywords.before_script), ...listOf(keywords.script)],
    afterScript: listOf(keywords.after_script),
    image: keywords.image === undefined ? null : imageOf(keywords.image),
    services: listOf(keywords.services).map(serviceOf),
    tags: keywords.tags ?? [],
    timeoutMs: durationMs(keywords.timeout ?? 0) || null,
    retry: retryOf(keywords),
    artifacts: artifactsOf(definition),
    ...expiryOf(keywords),
    reports: reportsOf(keywords),
    caches: await Promise.all(
      caches.map(async (cache, index) => cacheOf(cache, await cacheKeys.keyOf(cache, index, variables))),
    ),
    pipelineNeeds: needsOf(keywords.needs).flatMap(({ pipeline, job, artifacts = true, optional = false }) =>
      pipeline !== undefined && job !== undefined && artifacts ? [{ pipeline, job, optional }] : [],
    ),
    idTokens: Object.fromEntries(Object.entries(keywords.id_tokens ?? {}).map(([key, { aud }]) => [key, listOf(aud)])),
    coverage: keywords.coverage?.trim().slice(1, -1) ?? null,
    unsupported: unsupportedScript(definition),
  };
}

/** Returns the folder that a job for GitLab Pages publishes, or null for any other job. */
export function publishedFolder({ name, keywords }: Definition): string | null {
  const { pages = name === 'pages', publish = 'public' } = keywords;
  if (typeof pages === 'object') return pages.publish ?? publish;
  return pages ? publish : null;
}

function imageOf(image: string | ImageKeyword): Image {
  if (typeof image === 'string') return imageOf({ name: image });
  const { user = null, platform } = image.docker ?? {};
  return { name: image.name, entrypoint: image.entrypoint ?? null, user, ...(platform && { platform }) };
}

function serviceOf(service: string | ImageKeyword): CiService {
  if (typeof service === 'string') return serviceOf({ name: service });
  return {
    ...imageOf(service),
    aliases: service.alias?.match(/[^\s,]+/g) ?? [],
    command: service.command ?? null,
    variables: variablesOfKeyword(service.variables),
  };
}

function retryOf({ retry = 0 }: JobKeywords): ScriptJob['retry'] {
  if (retry === 'never') return { ...retryOf({}), isNever: true };
  if (typeof retry === 'number') return retryOf({ retry: { max: retry } });
  const exitCodes = listOf(retry.exit_codes);
  return { max: retry.max ?? 0, when: listOf(retry.when ?? (exitCodes.length > 0 ? [] : 'always')), exitCodes };
}

function artifactsOf(definition: Definition): KeptFiles | null {
  const written = keptFilesOf(definition.keywords.artifacts ?? {});
  const folder = publishedFolder(definition);
  if (folder !== null) return { ...written, paths: [...new Set([...written.paths, folder])] };
  return selectsFiles(written) ? written : null;
}

function expiryOf({ artifacts }: JobKeywords): Pick<ScriptJob, 'artifactsTtlMs'> {
  const written = artifacts?.expire_in ?? 'never';
  const artifactsTtlMs = /^never$/i.test(written) ? 0 : durationMs(written);
  return artifactsTtlMs === 0 ? {} : { artifactsTtlMs };
}

function reportsOf({ artifacts }: JobKeywords): ScriptJob['reports'] {
  return Object.fromEntries(
    Object.entries(artifacts?.reports ?? {}).map(([kind, files]) => [
      kind,
      listOf(typeof files === 'string' || isList(files) ? files : files.path),
    ]),
  );
}

function cacheOf(cache: CacheKeyword, key: string): Cache {
  const { fallback_keys: fallbackKeys = [], policy = 'pull-push', unprotect = false } = cache;
  return { ...keptFilesOf(cache), key, fallbackKeys, policy, unprotect };
}

function keptFilesOf({
  paths = [],
  exclude = [],
  untracked = false,
  when = 'on_success',
}: Partial<KeptFiles>): KeptFiles {
  return { paths, exclude, untracked, when };
}

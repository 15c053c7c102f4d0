import { hash } from 'node:crypto';
import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { parseDuration, quoted } from '../../../../src/base/units.ts';
import { namesOfPath } from '../../../../src/jobs/caches.ts';
import { FileSelection } from '../../../../src/jobs/file-selection.ts';
import { expandBraces } from '../../../../src/jobs/path-pattern.ts';
import type { Cache, CiJob } from '../../rules/job/ci-job.ts';
import { secretLocationOf } from '../../rules/job/stored-values.ts';
import { type CiVariable, type GivenVariables, Variables } from '../../rules/job/variables.ts';
import type { ScriptJob, TriggerJob } from '../plan/plan.ts';
import { keyOfOriginal } from '../variables/private-variables.ts';
import { needsRepository } from './needs-repository.ts';

// A job that lists its inputs in `QUORATE_INPUTS` asks for reuse. It gets only the listed files, and no variable that
// differs between pipelines unless it names that variable, so that the jobs of two pipelines can be equal.

const INPUTS = 'QUORATE_INPUTS';
const MAX_AGE = 'QUORATE_REUSE_MAX_AGE';
/** The `QUORATE_REUSE_MAX_AGE` of the pipelines above a child, which must not replace a stricter one of the child. */
const PARENT_MAX_AGE = 'QUORATE_REUSE_PARENT_MAX_AGE';
const SYSTEM = 'QUORATE_REUSE_SYSTEM';
/** The `QUORATE_REUSE_SYSTEM` of the pipelines above a child, which only adds to a name of the child's. */
const PARENT_SYSTEM = 'QUORATE_REUSE_PARENT_SYSTEM';
const FRESH = 'QUORATE_REUSE_FRESH';
/** The variable with the hashes of `cache:key:files`, which puts those files into the key even if they are not listed. */
const CACHE_KEYS = 'QUORATE_CACHE_KEYS';
/** A job with a list never gets these settings. With another key, its result would not replace the earlier one. */
const OUTSIDE_KEY: ReadonlySet<string> = new Set([MAX_AGE, PARENT_MAX_AGE, FRESH]);
const SETTINGS: ReadonlySet<string> = new Set([INPUTS, SYSTEM, PARENT_SYSTEM, ...OUTSIDE_KEY]);

/** Matches the predefined variables that describe the commit, the pipeline or the user who started it. */
const OF_EVENT =
  /^(?:CI_(?:COMMIT_|MERGE_REQUEST_|PIPELINE_|UPSTREAM_|OPEN_MERGE_REQUESTS$|JOB_(?:ID|URL)$)|GITLAB_USER_)/;
const NOT_FRESH = /^(?:false|0|)$/i;
/** Matches the key of a cache that is named after its job. */
const OF_JOB = /(?<!\$)\$\{?CI_JOB_NAME(?:_SLUG)?\b/;
/** Matches the end of a key from `key:files`. */
const HASH_OF_FILES = /\b[\da-f]{64}$/;
/** Matches an entry of the list that names a variable. With `!`, the job does not get it. */
const VARIABLE_ENTRY = /^(!?)env:(\w+)$/;
/** Stands before the name of an empty variable. No value can contain it. */
const EMPTY_MARK = '\0';
/** Only a pattern that matches all files matches both of these. */
const UNLIKELY_PATHS = ['§¶†', '‡/¤/¬'];

/** What the variables of a job say about its inputs. */
export interface DeclaredInputs {
  readonly kind: 'declared';
  /** The value for `inputs.only`. */
  readonly only: readonly string[];
  readonly reuse: NonNullable<JobSpec['reuse']>;
  /** The variables that the list names. */
  readonly listedVariables: readonly string[];
  /** The variables that are defined explicitly for the job. */
  readonly definedVariables: ReadonlySet<string>;
  readonly withheldVariables: ReadonlySet<string>;
  readonly calledScripts: readonly string[];
}

interface IgnoredInputs {
  readonly kind: 'ignored';
  readonly warning: string;
}

/** The parts of a due job that decide about its inputs. */
interface DueJob {
  readonly job: ScriptJob;
  readonly given: GivenVariables;
  readonly dotenv: readonly CiVariable[];
  readonly artifactsFrom: readonly string[];
  readonly producers?: ReadonlyMap<string, { readonly listsModes: boolean }>;
  /** The secrets of the jobs whose artifacts or dotenv variables it gets. */
  readonly earlierSecrets?: ReadonlySet<string>;
  /** How often a user has retried the job. */
  readonly generation?: number;
  /** The environment of the trigger job above it, if that has one. */
  readonly environmentAbove?: string | undefined;
  /** The texts of the listed scripts that it calls. */
  readonly calledScripts?: readonly string[];
}

/**
 * Returns the inputs that a job lists, a warning if it must run in any case, or null if it lists none.
 * @param refusal why the cluster has refused the patterns
 * @throws Rejection `invalidRequest`
 */
export function declaredInputsOf(
  due: DueJob,
  variables: Variables,
  refusal?: string,
): DeclaredInputs | IgnoredInputs | null {
  const { job, given, dotenv, earlierSecrets, generation = 0, calledScripts = [] } = due;
  const read = (name: string): string => variables.expand(`$${name}`).trim();
  const entries = entriesIn(variables);
  if (entries === null) return null;
  const why =
    refusal?.replace('inputs.only: ', '') ??
    whyMustRun(due, variables) ??
    findEmptyExclusion(variables) ??
    findUseOfGit([codeOf(job), ...calledScripts], entries);
  if (why !== null) return { kind: 'ignored', warning: `the job ignores ${INPUTS}, because ${why}` };
  // A log masks only the secrets that its job has, and an earlier job may have passed on the value of one.
  const isGiven = (variable: CiVariable): boolean =>
    !variable.private || earlierSecrets?.has(secretLocationOf(variable).secret) === true;
  const defined = [...job.variables, ...dotenv, ...given.project.filter(isGiven), ...given.pipeline.filter(isGiven)];
  // A nightly pipeline exists to notice what no key covers. A child pipeline has its parent's variables too.
  const isScheduled = given.predefined.some(({ key, value }) => key === 'CI_PIPELINE_SOURCE' && value === 'schedule');
  const maxAge = maxAgeIn(variables);
  const named = entries.map((entry) => VARIABLE_ENTRY.exec(entry)).filter((found) => found !== null);
  const namesWith = (sign: string): string[] => named.flatMap(([, own, name = '']) => (own === sign ? name : []));
  return {
    kind: 'declared',
    only: patternsOf(entries),
    reuse: {
      ...(maxAge !== undefined && { maxAge }),
      ...(read(SYSTEM) !== '' && { system: systemsIn(variables) }),
      ...((generation > 0 || isScheduled || parseFresh(read(FRESH))) && { fresh: true }),
    },
    listedVariables: namesWith(''),
    definedVariables: new Set(defined.map(({ key }) => key)),
    withheldVariables: new Set([...namesWith('!'), ...OUTSIDE_KEY]),
    calledScripts,
  };
}

/** Returns the files that a job lists, or null if it has no list. */
export function listedFilesOf(variables: Variables): FileSelection | null {
  const entries = entriesIn(variables);
  return entries && FileSelection.of(patternsOf(entries));
}

/** Returns the scripts of a job together with its own variables, which may hold commands too. */
export function codeOf({ script, afterScript, variables }: ScriptJob): string {
  return [...script, ...afterScript, ...variables.flatMap(({ key, value }) => (key === INPUTS ? [] : value))].join(
    '\n',
  );
}

function entriesIn(variables: Variables): readonly string[] | null {
  return variables.expand(`$${INPUTS}`).match(/\S+/g);
}

/** Returns why a job must run with all files although it lists its inputs, or null if it need not. */
function whyMustRun({ job, artifactsFrom, producers, environmentAbove }: DueJob, variables: Variables): string | null {
  if (job.environment !== null || job.when === 'manual' || Object.keys(job.idTokens).length > 0)
    return 'it is manual, or has an environment or id_tokens';
  if (environmentAbove !== undefined) return 'its trigger job has an environment';
  const hidden = SETTINGS.values().find((name) => !isPublic(variables, name));
  if (hidden !== undefined) return `${hidden} is private or a file, or uses such a variable`;
  if (job.artifacts?.untracked === true || job.caches.some(({ untracked }) => untracked))
    return 'it keeps untracked files, which needs .git';
  if (job.preGetSourcesScript.length > 0 && variables.expand(`$${SYSTEM}`).trim() === '')
    return `its hook can use the programs of its machine; name those in ${SYSTEM}`;
  if (artifactsFrom.some((id) => producers?.get(id)?.listsModes === false))
    return 'it gets artifacts from before the upgrade of the cluster';
  // The artifacts of a job take two entries of `inputs.outputsOf`.
  if (2 * artifactsFrom.length > LIMITS.dependencies)
    return `it gets the artifacts of more than ${LIMITS.dependencies / 2} jobs`;
  if (job.caches.some((cache) => mayPassFiles(cache, variables)))
    return 'it shares a cache with other jobs; put $CI_JOB_NAME into the key, or use key:files with policy: pull';
  return null;
}

/** Without `.git`, a check such as `test -z "$(git status --porcelain)"` passes, because git fails and prints nothing. */
function findUseOfGit(scripts: readonly string[], entries: readonly string[]): string | null {
  if (!scripts.some(needsRepository)) return null;
  if (entries.some((entry) => namesGitFolder(entry.replace(/^!/, '')))) return null;
  return 'it or one of its scripts calls git, which needs .git; if the job does not need that, add !.git to the list';
}

function markedAsEmpty(key: string): CiVariable {
  return { key, value: `${EMPTY_MARK}${key}` };
}

/** An unset variable in `!$FOLDER/**` would leave out other files than meant, and a test runner may pass without them. */
function findEmptyExclusion(variables: Variables): string | null {
  // Each variable gets a mark in place of an empty value, which the expansion then carries into the list.
  const marked = [...variables].map((one) => (one.private || one.value.trim() !== '' ? one : markedAsEmpty(one.key)));
  const named = marked.flatMap(({ value }) => Array.from(value.matchAll(/\$\{?(\w+)/g), ([, key = '']) => key));
  const unset = [...new Set(named)].filter((key) => variables.get(key) === undefined).map(markedAsEmpty);
  const list = new Variables([...marked, ...unset]).expand(`$${INPUTS}`);
  const exclusions = list.match(/(?<!\S)!\S*/g) ?? [];
  const withEmpty = exclusions.find((entry) => entry.includes(EMPTY_MARK));
  if (withEmpty !== undefined) return `a variable in ${withEmpty.replaceAll(EMPTY_MARK, '$')} is empty`;
  // Inputs and the variables of a parent pipeline are replaced earlier, so only the result can show an empty one.
  const excludesAll = (entry: string): boolean =>
    UNLIKELY_PATHS.every((path) => !FileSelection.of([entry]).at(path, 'file').isSelected);
  const total = exclusions.find((entry) => entry !== '!**' && excludesAll(entry));
  return total === undefined ? null : `${total} leaves out all files; if that is meant, write !**`;
}

/**
 * Returns whether a cache may pass files between jobs. A reused job would neither store nor see such files. Which jobs
 * use a key cannot be known in advance, so only two kinds are exempt: a cache that is named after its job, and one that
 * is only read and is determined by `key:files`.
 */
function mayPassFiles({ key, fallbackKeys, policy }: Cache, variables: Variables): boolean {
  const mode = variables.expand(policy);
  if (mode === 'push') return true;
  const commonFallback = variables.get('CACHE_FALLBACK_KEY')?.value || [];
  return [key, ...fallbackKeys]
    .concat(commonFallback)
    .some((one) => !OF_JOB.test(one) && !(mode === 'pull' && HASH_OF_FILES.test(one)));
}

/**
 * Returns the variables that a child pipeline gets, given those that GitLab would forward. The parent's list of inputs
 * would replace those of the child's jobs, and so would a laxer setting. A request for newer results applies to all jobs.
 * A manual trigger job counts as such a request, because a user plays it for the sake of its effects.
 */
export function withReuseSettings(
  forwarded: readonly CiVariable[],
  parent: Variables,
  { when }: Pick<TriggerJob, 'when'>,
): readonly CiVariable[] {
  const others = forwarded.filter(({ key }) => !SETTINGS.has(key));
  const system = systemsIn(parent);
  const maxAge = maxAgeIn(parent);
  // An invalid value is passed on too, so that the child's jobs report it.
  const fresh = when === 'manual' ? 'true' : parent.expand(`$${FRESH}`).trim();
  return [
    ...others,
    ...(NOT_FRESH.test(fresh) ? [] : [{ key: FRESH, value: fresh }]),
    ...(maxAge === undefined ? [] : [{ key: PARENT_MAX_AGE, value: maxAge }]),
    ...(system === '' ? [] : [{ key: PARENT_SYSTEM, value: system }]),
  ];
}

/** Returns one name for a job's own system and that of the pipelines above it, or an empty text if they name none. */
function systemsIn(variables: Variables): string {
  const names = [PARENT_SYSTEM, SYSTEM].filter((name) => isPublic(variables, name));
  return names.flatMap((name) => variables.expand(`$${name}`).trim() || []).join(', ');
}

function isPublic(variables: Variables, name: string): boolean {
  return variables.parts(`$${name}`).every((part) => typeof part === 'string');
}

/**
 * Returns the stricter of a job's own maximum age and that of the pipelines above it.
 * @throws Rejection `invalidRequest`
 */
function maxAgeIn(variables: Variables): string | undefined {
  const ages = [MAX_AGE, PARENT_MAX_AGE].flatMap((name) => variables.expand(`$${name}`).trim() || []);
  return ages.toSorted((a, b) => parseDuration(a) - parseDuration(b))[0];
}

/** Returns the patterns for the files of the project. `.git` differs in every pipeline, so it has to be named. */
function patternsOf(entries: readonly string[]): readonly string[] {
  const written = entries.filter((entry) => !VARIABLE_ENTRY.test(entry));
  const patterns = written.map((pattern) => pattern.replace(/^(!?)\/+/, '$1./'));
  return patterns.some(namesGitFolder) ? patterns : [...patterns, '!.git'];
}

function namesGitFolder(pattern: string): boolean {
  return (expandBraces(pattern) ?? [pattern]).some((alternative) => namesOfPath(alternative)[0] === '.git');
}

function parseFresh(value: string): boolean {
  if (NOT_FRESH.test(value)) return false;
  if (/^(?:true|1)$/i.test(value)) return true;
  throw new Rejection('invalidRequest', `${FRESH} is ${quoted(value)}, not true or false`);
}

/**
 * Returns the job without the private variables, those of the event and the settings of reuse, except for those that it
 * lists or that its definition or its scripts name. A name counts wherever it appears as a word, so `printenv NAME` works like
 * `$NAME`.
 */
export function withDeclaredVariables(job: CiJob, declared: DeclaredInputs): CiJob {
  const { listedVariables, definedVariables, withheldVariables, calledScripts } = declared;
  const offered = job.variables.filter((variable) => !withheldVariables.has(keyOfOriginal(variable)));
  const isPrivateOrOfEvent = (variable: CiVariable): boolean =>
    variable.private === true || (OF_EVENT.test(variable.key) && !definedVariables.has(variable.key));
  const isOnRequest = (variable: CiVariable): boolean => isPrivateOrOfEvent(variable) || SETTINGS.has(variable.key);
  const named = new Set([
    ...listedVariables,
    ...definedVariables.difference(SETTINGS),
    ...[...textsOf(job), ...calledScripts].flatMap(wordsIn),
  ]);
  // A private variable in a cache's key would expand to nothing if it were withheld. Those of the event stay withheld.
  const inKeys = new Set(job.caches.flatMap(({ key, fallbackKeys }) => [key, ...fallbackKeys].flatMap(wordsIn)));
  for (const variable of offered) if (variable.private && inKeys.has(variable.key)) named.add(variable.key);
  const given = new Set(offered.filter((variable) => !isOnRequest(variable) || named.has(variable.key)));
  const byKey = new Map(offered.map((variable) => [variable.key, variable]));
  // A value can name a variable too, as for `${!NAME}`. The loop also visits what it adds.
  for (const { value } of given.values().filter((variable) => !isPrivateOrOfEvent(variable))) {
    for (const variable of wordsIn(value).map((key) => byKey.get(key))) if (variable !== undefined) given.add(variable);
  }
  const listHash = hash('sha256', declared.only.join(' ')).slice(0, 8);
  const keys = new Set(given.values().map(({ key }) => key));
  return {
    ...job,
    listsInputs: true,
    // What a job builds from a part of the files may be incomplete for a job with other files.
    cacheName: (key, cache) => job.cacheName(mayStoreIn(cache) ? `${key} (inputs ${listHash})` : key, cache),
    variables: [...job.variables.filter((variable) => given.has(variable)), ...cacheKeysOf(job)],
    publicKeys: job.publicKeys.filter((key) => keys.has(key)),
    // The names of caches, which no key covers, and the settings of the runner may still use the other variables.
    unmasked: [...job.unmasked, ...job.variables.filter((variable) => !given.has(variable) && !variable.private)],
  };
}

/** Whether a job with a list may store a cache. `mayPassFiles` lets it do so only in one that is named after it. */
function mayStoreIn({ key, policy }: Cache): boolean {
  return policy !== 'pull' && OF_JOB.test(key);
}

function cacheKeysOf({ caches }: CiJob): readonly CiVariable[] {
  const hashes = caches.flatMap(({ key }) => HASH_OF_FILES.exec(key) ?? []);
  return hashes.length === 0 ? [] : [{ key: CACHE_KEYS, value: hashes.join(' ') }];
}

/** Returns the parts of a job's definition in which variables are expanded for the job. */
function textsOf({ preGetSourcesScript, steps, afterScript, image, services, artifacts, caches }: CiJob): string[] {
  const files = [...artifacts.values(), ...caches].flatMap(({ paths, exclude }) => [...paths, ...exclude]);
  const containers = [...(image === null ? [] : [image]), ...services];
  return [
    ...preGetSourcesScript,
    ...steps.flat(),
    ...afterScript,
    ...files,
    ...containers.flatMap(({ name, entrypoint, user, platform }) =>
      [name, entrypoint, user, platform].flatMap((text) => text ?? []),
    ),
    ...services.flatMap(({ aliases, command }) => [...aliases, ...(command ?? [])]),
    ...services.flatMap(({ variables }) => variables.map(({ value }) => value)),
  ];
}

function wordsIn(text: string): readonly string[] {
  return text.match(/\w+/g) ?? [];
}

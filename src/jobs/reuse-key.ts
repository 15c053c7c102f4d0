import { canonicalJson } from '../base/canonical-json.ts';
import { imagesOf } from './isolation.ts';
import type { KeyFacts, KeyPart } from './reuse.ts';
import type { JobSpec } from './spec.ts';

/** For each field of an object, whether the key of a job covers it. `partly` refers to a table for the nested fields. */
type KeyRules<Fields> = { readonly [Name in keyof Required<Fields>]: 'inside' | 'outside' | 'partly' };

type Inputs = NonNullable<JobSpec['inputs']>;

/**
 * The fields of the spec. A field is outside the key only if it cannot change what an attempt does: it describes the
 * job, decides when it runs, or says how long its result is kept.
 */
export const SPEC_IN_KEY: KeyRules<JobSpec> = {
  command: 'inside',
  isolation: 'inside',
  image: 'inside',
  services: 'inside',
  helper: 'inside',
  buildsFolder: 'inside',
  network: 'inside',
  env: 'inside',
  baseEnv: 'inside',
  commandLine: 'inside',
  access: 'inside',
  secrets: 'inside',
  workdir: 'inside',
  stdin: 'inside',
  outputs: 'inside',
  logTransfers: 'inside',
  resources: 'inside',
  limits: 'inside',
  // The constraints include the pools to which the submitter's token is limited.
  constraints: 'inside',
  timeout: 'inside',
  idleTimeout: 'inside',
  inputs: 'partly',
  caches: 'partly',
  reuse: 'partly',
  // Each project has results of its own, so the project is a part of the name under which a result is stored.
  project: 'outside',
  name: 'outside',
  labels: 'outside',
  queue: 'outside',
  priority: 'outside',
  avoidRunners: 'outside',
  cancelGracePeriod: 'outside',
  queueTimeout: 'outside',
  notBefore: 'outside',
  dependsOn: 'outside',
  group: 'outside',
  parent: 'outside',
  awaitedBy: 'outside',
  detach: 'outside',
  resourceGroup: 'outside',
  retry: 'outside',
  infeasible: 'outside',
  retention: 'outside',
  outputsRetention: 'outside',
};

export const INPUTS_IN_KEY: KeyRules<Inputs> = {
  rootDigest: 'inside',
  subtree: 'inside',
  folders: 'inside',
  writable: 'inside',
  outputsOf: 'partly',
  // `rootDigest` names the files that the patterns have selected.
  only: 'outside',
};

/** The key covers the files that the other job has left, not which job that is. */
export const OUTPUTS_OF_IN_KEY: KeyRules<NonNullable<Inputs['outputsOf']>[number]> = {
  job: 'outside',
  at: 'inside',
  path: 'inside',
};

/** The key cannot cover the contents of a cache, so it does not cover the fields that choose them either. */
export const CACHE_IN_KEY: KeyRules<NonNullable<JobSpec['caches']>[number]> = {
  path: 'inside',
  mode: 'inside',
  keepTimes: 'inside',
  key: 'outside',
  fallback: 'outside',
  on: 'outside',
  ttl: 'outside',
};

export const REUSE_IN_KEY: KeyRules<NonNullable<JobSpec['reuse']>> = {
  system: 'inside',
  maxAge: 'outside',
  fresh: 'outside',
};

/** Matches a line of a shell script that sets a variable. */
const EXPORT_LINE = /^export (\w+)=.*$/gm;

/** Returns the text whose hash is the key of a job. */
export function keyText(spec: JobSpec, facts: KeyFacts): string {
  return canonicalJson({ spec: keyedFields(spec), facts });
}

/**
 * Returns what differs between the keys of two jobs, except files and the outputs of dependencies, which the caller
 * compares in the blob store.
 */
export function changedParts(
  earlier: { readonly spec: JobSpec; readonly facts: KeyFacts },
  { spec, facts }: { readonly spec: JobSpec; readonly facts: KeyFacts },
): readonly KeyPart[] {
  const named = (kind: KeyPart['kind'], names: readonly string[]) => names.map((name) => ({ kind, name }));
  const images = imagesOf(spec).filter((_, at) => facts.images[at] !== earlier.facts.images[at]);
  const ofScript = changedNames(exportsIn(earlier.spec.stdin), exportsIn(spec.stdin));
  const fields = changedNames(comparedFields(earlier.spec, earlier.facts), comparedFields(spec, facts));
  return [
    ...named('variable', [...changedNames(earlier.spec.env, spec.env), ...ofScript]),
    ...named('secret', changedNames(earlier.facts.secrets, facts.secrets)),
    ...named('image', images),
    ...named('field', fields),
  ];
}

/** Returns the spec without the fields that are outside the key. A field that no table lists is inside. */
function keyedFields(spec: JobSpec) {
  const { inputs = {}, caches = [], reuse = {} } = spec;
  return {
    ...withoutOutside(spec, SPEC_IN_KEY),
    inputs: {
      ...withoutOutside(inputs, INPUTS_IN_KEY),
      outputsOf: (inputs.outputsOf ?? []).map((entry) => withoutOutside(entry, OUTPUTS_OF_IN_KEY)),
    },
    caches: caches.map((cache) => withoutOutside(cache, CACHE_IN_KEY)),
    reuse: withoutOutside(reuse, REUSE_IN_KEY),
  };
}

function withoutOutside<Fields extends object>(fields: Fields, rules: KeyRules<Fields>): Partial<Fields> {
  const kept = Object.entries(fields).filter(([name]) => rules[name as keyof Fields] !== 'outside');
  return Object.fromEntries(kept) as Partial<Fields>;
}

/** Returns the fields of a key, without the values that a more exact kind of `KeyPart` reports. */
function comparedFields(spec: JobSpec, { memoryRule, version }: KeyFacts): Readonly<Record<string, unknown>> {
  const { env: _env, stdin, inputs, ...fields } = keyedFields(spec);
  return {
    ...fields,
    stdin: stdin?.replaceAll(EXPORT_LINE, '').replaceAll(/\n+/g, '\n'),
    inputs: { ...inputs, rootDigest: undefined },
    'memory rule of the queue': memoryRule,
    'version of quorate': version,
  };
}

/** Returns the lines of a script that set variables, by the names of these. A pipeline passes its variables that way. */
function exportsIn(script = ''): Readonly<Record<string, string>> {
  return Object.fromEntries(script.matchAll(EXPORT_LINE).map(([line, name = '']) => [name, line]));
}

function changedNames(
  before: Readonly<Record<string, unknown>> = {},
  after: Readonly<Record<string, unknown>> = {},
): readonly string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...names].filter((name) => canonicalJson(before[name] ?? null) !== canonicalJson(after[name] ?? null));
}

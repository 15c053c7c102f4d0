import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import type { Timestamp } from '../../../../src/base/time.ts';

/** What all pipelines of a project get, unless their command line says otherwise. */
export interface PipelineSettings {
  readonly project: string;
  /** The variables, sorted by `idOfVariable`. */
  readonly variables: readonly StoredVariable[];
  /** The hosts that `include` may fetch from. A host without a port stands for all its ports. */
  readonly allowIncludes: readonly string[];
  /** The image for jobs that specify none. */
  readonly defaultImage: string | null;
  /** The hosts that members may contact for the project's repositories and notifications, like `allowIncludes`. */
  readonly allowHosts?: readonly string[];
  /** Set if only the protected refs of connected repositories get the protected variables, caches and results. */
  readonly protectedBy?: 'forge';
  readonly changedAt: Timestamp;
}

/** The identity of a variable. A project has one value for each key and scope. */
export interface VariableName {
  readonly key: string;
  /** The environments whose jobs get the variable, such as `review/*`. `*` stands for all jobs. */
  readonly scope: string;
}

export interface StoredVariable extends VariableName {
  /** The value, or null if it is private. A private value is in the secret that `secretOfVariable` names. */
  readonly value: string | null;
  /** Whether only pipelines of protected refs get the variable. */
  readonly protected: boolean;
  /** Whether the job gets the path of a file with the value. */
  readonly file: boolean;
  /** Whether references in the value stay unexpanded. */
  readonly raw: boolean;
}

export const ALL_ENVIRONMENTS = '*';
export const VARIABLE_KEY = /^\w{1,90}$/;

export function idOfVariable({ key, scope }: VariableName): string {
  return `${key} ${scope}`;
}

/**
 * Returns the name of the secret for a private variable. The name contains the key and shows whether the variable is
 * protected, so that the limit `secrets` of a token can select by both.
 */
export function secretOfVariable(variable: Pick<StoredVariable, 'key' | 'scope' | 'protected'>): string {
  const id = bytesToHex(sha256(utf8ToBytes(idOfVariable(variable)))).slice(0, 16);
  return `PIPELINE_${variable.protected ? 'PROTECTED' : 'VARIABLE'}_${variable.key}_${id}`;
}

/** Returns the names of the secrets with the values of the private variables. */
export function secretsOfSettings(settings: PipelineSettings | undefined): readonly string[] {
  return (settings?.variables ?? []).filter(({ value }) => value === null).map(secretOfVariable);
}

/** The size that is counted for a record or a variable besides its texts. */
const OVERHEAD = 64;

/** Returns the size of the settings in characters. Private values are left out, because they count as secrets. */
export function sizeOfSettings(settings: PipelineSettings): number {
  const { project, variables, allowIncludes, allowHosts = [], defaultImage } = settings;
  const texts = [project, defaultImage ?? '', ...allowIncludes, ...allowHosts];
  for (const { key, scope, value } of variables) texts.push(key, scope, value ?? '');
  return texts.reduce((sum, text) => sum + text.length, OVERHEAD * (1 + variables.length));
}

/**
 * Returns whether members may contact a host for a project.
 * @param host a name or address, with its port unless that is the default
 */
export function allowsHost(settings: PipelineSettings | undefined, host: string): boolean {
  const names = [host, host.replace(/:\d+$/, '')];
  return settings?.allowHosts?.some((allowed) => names.includes(allowed.toLowerCase())) === true;
}

export function hostNotAllowed(project: string, host: string): string {
  const command = `quorate pipeline settings --project ${project} --allow-host ${host}`;
  return `members may not contact ${host}; an administrator can run: ${command}`;
}

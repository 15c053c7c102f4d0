import { randomBytes } from 'node:crypto';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { secretLocationOf, storedAt } from '../../rules/job/stored-values.ts';
import type { CiVariable } from '../../rules/job/variables.ts';

// The number of secrets is limited, so several private variables of one environment scope are packed into one secret.

/** The first line of each secret. The cluster refuses a secret unless one of its lines is long enough to be masked. */
const HEADING = 'private variables of a pipeline';
const OWN_SECRET = /^PIPELINE_[0-9a-f]{16}$/;

/** Variables whose private values were replaced by references, and the contents of the secrets that they refer to. */
export interface ConcealedVariables {
  readonly variables: readonly CiVariable[];
  readonly secrets: ReadonlyMap<string, string>;
}

/**
 * Moves the values of private variables into new secrets, and leaves references in their place.
 * @throws Rejection `tooLarge`
 */
export function concealPrivate(given: readonly CiVariable[]): ConcealedVariables {
  const secrets = new Map<string, string>();
  const lastOfScope = new Map<string | undefined, string>();
  const variables = given.map((variable): CiVariable => {
    if (!variable.private || variable.stored) return variable;
    const { key, value, scope } = variable;
    const fits = (before = HEADING): boolean => Buffer.byteLength(`${before}\n${value}`) <= LIMITS.secretBytes;
    if (!fits()) throw new Rejection('tooLarge', `${key} does not fit into ${LIMITS.secretBytes} bytes (secretBytes)`);
    const last = lastOfScope.get(scope);
    const name = last !== undefined && fits(secrets.get(last)) ? last : `PIPELINE_${randomBytes(8).toString('hex')}`;
    const before = secrets.get(name) ?? HEADING;
    secrets.set(name, `${before}\n${value}`);
    lastOfScope.set(scope, name);
    return storedAt(variable, {
      secret: name,
      lines: { first: before.split('\n').length, count: value.split('\n').length },
    });
  });
  return { variables, secrets };
}

/** Returns the variable for a secret that already exists in the project of the cluster. */
export function variableOfSecret(name: string): CiVariable {
  return { key: name, value: name, private: true, stored: true };
}

/** Returns the name of the copy of a private variable that a trigger job at this depth gives to its child. */
export function keyOfCopy({ key }: CiVariable, depth: number): string {
  return `QUORATE_FORWARDED_${depth}_${key}`;
}

/** Reverses `keyOfCopy`. Any other variable keeps its name. */
export function keyOfOriginal({ key }: CiVariable): string {
  return key.replace(/^QUORATE_FORWARDED_\d+_/, '');
}

/** Reverses `concealPrivate` for the variables that are known, so that rules can compare their values. */
export function revealPrivate(concealed: readonly CiVariable[], known: readonly CiVariable[]): readonly CiVariable[] {
  return concealed.map((variable) => {
    if (!variable.private || secretLocationOf(variable).lines === null) return variable;
    const { key, scope } = variable;
    return (
      known.findLast((candidate) => candidate.private && candidate.key === key && candidate.scope === scope) ?? variable
    );
  });
}

/** Stores the secrets of a pipeline, and deletes the expired secrets of abandoned pipelines. */
export async function storeSecrets(
  client: QuorateClient,
  project: string,
  { secrets }: ConcealedVariables,
): Promise<void> {
  if (secrets.size === 0) return;
  const all = await client.secrets.list({ project }).catch(ignoreDenied);
  const expired = (all ?? []).filter(({ createdAt }) => Date.now() - Date.parse(createdAt) > LIMITS.pipelineTtlMs);
  await deleteSecrets(
    client,
    project,
    expired.map(({ name }) => name),
  );
  for (const [name, value] of secrets) await client.secrets.set({ project, name }, value);
}

/**
 * Deletes those of the named secrets that belong to pipelines. If the token may not do that, they stay until they have
 * expired.
 */
export async function deleteSecrets(client: QuorateClient, project: string, names: readonly string[]): Promise<void> {
  for (const name of names)
    if (OWN_SECRET.test(name)) await client.secrets.delete({ project, name }).catch(ignoreDenied);
}

function ignoreDenied(error: unknown): undefined {
  if (!(error instanceof ApiError) || (error.code !== 'forbidden' && error.status !== 404)) throw error;
}

// This module lets a job find the registry of the cluster. The address and the job's token are known only where the job
// runs.
import { quote } from '../../../../src/base/text.ts';
import { REGISTRY_PLACEHOLDER } from '../../../../src/content/images/image-name.ts';
import { storedAt } from './stored-values.ts';
import type { CiVariable } from './variables.ts';

/**
 * The file in the work folder with the address that the job has used. Later jobs read it to recognise that address in
 * the job's artifacts.
 */
export const REGISTRY_ADDRESS_FILE = 'registry-address';

/** The password for the registry. The script reads it like a secret, but from a variable that it has set itself. */
export const REGISTRY_PASSWORD_VARIABLE = storedAt(
  { key: 'CI_REGISTRY_PASSWORD', value: '' },
  { secret: '_job_password', lines: null },
);

/**
 * The shell command that saves the registry's address and password. It must run before the job's variables are set,
 * because those may point `QUORATE_URL` and `QUORATE_TOKEN` to another cluster.
 */
export const FIND_REGISTRY = `_registry=\${QUORATE_URL#*://} ${REGISTRY_PASSWORD_VARIABLE.value}=$QUORATE_TOKEN`;
/** The shell command that writes `REGISTRY_ADDRESS_FILE`. */
export const RECORD_REGISTRY = `printf %s "$_registry" >${REGISTRY_ADDRESS_FILE} || return`;

/** Returns whether a private variable refers to the job's own token, the registry password, and not to a secret. */
export function isJobToken({ value }: CiVariable): boolean {
  return value === REGISTRY_PASSWORD_VARIABLE.value;
}

/** Quotes a text as one word of the script, in which the address of the registry replaces its placeholder. */
export function quoteWithRegistry(text: string): string {
  return text.split(REGISTRY_PLACEHOLDER).map(quote).join('"$_registry"');
}

import { onTestFinished } from 'vitest';
import { AUDIT_LIMITS } from '../../../src/access/audit/chain.ts';
import { AUDIT_CHAINS } from '../../../src/access/audit/entry.ts';
import { LIMITS, type LimitName } from '../../../src/base/limits.ts';

/** The value of a limit while projects compete for it. Filling some of the real ones would take minutes. */
export const LIMIT = 12;

/** Projects that compete for a limit that refuses, through the code that enforces it. */
export interface Contest {
  /** Asks for one more as a token of that project, and keeps it. @returns the text of the refusal; null: it got it */
  take(project: string): Promise<string | null>;
  /** Loads the replicated state from its records. Absent: the limit is one of a node. */
  restart?(): void;
}

/** Projects that compete for a limit that removes old records. */
export interface Flood {
  add(project: string): Promise<void>;
  /** How many records of the projects with this prefix can still be read, once the cluster has removed its surplus. */
  kept(prefix: string): Promise<number>;
}

/** Sets a limit until the end of the test. */
export function lower(name: LimitName, value = LIMIT): void {
  replace(LIMITS, name, value);
  const chain = AUDIT_CHAINS.find((one) => name.toLowerCase() === `audit${one}`);
  if (chain !== undefined) replace(AUDIT_LIMITS, chain, value);
}

function replace<Name extends string>(values: Readonly<Record<Name, number>>, name: Name, value: number): void {
  const before = values[name];
  Object.assign(values, { [name]: value });
  onTestFinished(() => void Object.assign(values, { [name]: before }));
}

/** @returns the message of the error that the work throws; null: none */
export async function refusalOf(work: () => unknown): Promise<string | null> {
  try {
    await work();
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

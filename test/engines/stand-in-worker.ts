import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Driver, EngineMachine } from '../../node/pools/driver.ts';
import { NEVER } from '../node/pools/program-context.ts';
import { waitUntil } from '../support/wait-until.ts';

/** A program for an engine. It writes its token, arguments and variables to `started`, and `ended` a while after TERM. */
export function standInWorker(folder: string): string[] {
  const script = `trap 'sleep 6; echo TERM >"${folder}/ended"; exit' TERM
{ cat; printf '%s\\n' "$@"; env; } >"${folder}/starting"; mv "${folder}/starting" "${folder}/started"
while :; do sleep 1 & wait || :; done`;
  writeFileSync(join(folder, 'stand-in'), script);
  return ['/bin/sh', join(folder, 'stand-in')];
}

export function awaitFile(folder: string, name: 'started' | 'ended'): Promise<string> {
  return waitUntil(`the file ${name}`, () => readFileSync(join(folder, name), 'utf8') || null);
}

export function awaitMachine(driver: Driver, isWanted: (machine: EngineMachine) => boolean): Promise<EngineMachine> {
  return waitUntil('the machine', async () => (await driver.list(NEVER)).find(isWanted) ?? null, { everyMs: 200 });
}

export async function awaitNoMachine(driver: Driver): Promise<void> {
  await waitUntil('an empty list', async () => (await driver.list(NEVER)).length === 0 || null, { everyMs: 200 });
}

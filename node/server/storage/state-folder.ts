import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Index } from '../../../raft/index.ts';
import { Fault } from '../../../src/base/errors.ts';
import { readIfPresent, removeTemporaryFiles, syncFolder, writeDurably } from '../../platform/fs/files.ts';

/**
 * The state database lies in a folder `state-N` of its parent, and `state.current` names the live one: a received
 * snapshot becomes the state by replacing that one small file. Without the file it is `state-1`.
 */
const POINTER = 'state.current';
/**
 * The file that names a received state which is complete but not live yet. The log decides whether that state becomes
 * live: once the log begins after its snapshot, the old state can no longer be used.
 */
const NEXT = 'state.next';
const FIRST = 'state-1';
const NAME = /^state-([1-9][0-9]{0,14})$/;

/**
 * Returns the name of the live state folder, which exists.
 * @throws Fault `corrupt` when the folder is lost
 */
export async function findLiveState(parent: string): Promise<string> {
  await mkdir(parent, { recursive: true, mode: 0o700 });
  const pointer = (await readIfPresent(join(parent, POINTER)))?.toString().trim() ?? null;
  const present = await stateFolders(parent);
  const live = pointer ?? FIRST;
  if (!NAME.test(live)) throw new Fault('corrupt', `${join(parent, POINTER)} does not name a state folder`);
  if (present.includes(live)) return live;
  if (pointer !== null || present.length > 0) {
    throw new Fault('corrupt', `the state folder ${join(parent, live)} is missing`);
  }
  await mkdir(join(parent, live), { mode: 0o700 });
  await syncFolder(parent);
  return live;
}

/** Returns the folder name for the next state. */
export function nextState(live: string): string {
  return `state-${Number(NAME.exec(live)?.[1]) + 1}`;
}

/**
 * Records that a received state is complete and durable. It becomes live as soon as the log begins after `applied`.
 */
export async function offerState(parent: string, name: string, applied: Index): Promise<void> {
  await syncFolder(join(parent, name));
  await writeDurably(join(parent, NEXT), `${name} ${applied}\n`, 0o600);
}

export async function withdrawState(parent: string): Promise<void> {
  await rm(join(parent, NEXT), { force: true });
}

/** Completes the switch to a received state after a crash between the change of the log and that of the state. */
export async function finishSwitch(parent: string, logBegin: Index): Promise<void> {
  const offer = (await readIfPresent(join(parent, NEXT)))?.toString().trim().split(' ');
  if (offer === undefined) return;
  const [name = '', applied] = offer;
  if (NAME.test(name) && Number(applied) === logBegin) await switchState(parent, name);
  await withdrawState(parent);
}

/** Makes the named folder the live state, durably. Its content must already be durable. */
export async function switchState(parent: string, name: string): Promise<void> {
  await syncFolder(join(parent, name));
  await syncFolder(parent);
  await writeDurably(join(parent, POINTER), `${name}\n`, 0o600);
}

/** Removes what a crash left: incomplete and replaced states, and temporary files. */
export async function removeOtherStates(parent: string, live: string): Promise<void> {
  await removeTemporaryFiles(parent);
  for (const name of await stateFolders(parent)) {
    if (name !== live) await rm(join(parent, name), { recursive: true, force: true });
  }
}

async function stateFolders(parent: string): Promise<readonly string[]> {
  return (await readdir(parent)).filter((name) => NAME.test(name));
}

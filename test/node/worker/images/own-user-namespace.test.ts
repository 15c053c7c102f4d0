import { execFile } from 'node:child_process';
import { chmodSync, chownSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { attemptLayout, runnerLayout } from '../../../../node/platform/attempts/attempt-layout.ts';
import { evaluateWithoutRoot, USER } from '../../../support/user-without-root.ts';
import { randomJob } from '../../runner/support.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';
import { needs } from '../../../support/needs/needs.ts';

const NODE = join(import.meta.dirname, '../../../../node');

async function openFolder(): Promise<string> {
  const folder = await tempFolder();
  chmodSync(folder, 0o755);
  mkdirSync(join(folder, 'place'));
  return folder;
}

describe('a node without root', needs('containers'), () => {
  it('opens one user namespace, however often it needs one', async () => {
    const module = `
const { asContainerRoot } = await import('${NODE}/worker/images/own-user-namespace.ts');
const first = await asContainerRoot();
console.log(first.length > 0 && String(first) === String(await asContainerRoot()));`;
    expect(await evaluateWithoutRoot(join(await openFolder(), 'place'), module)).toBe('true\n');
  });

  it('removes read-only folders of jobs, also without subordinate ids', async () => {
    const folder = await openFolder();
    const cache = join(folder, 'data/cache');
    mkdirSync(cache, { recursive: true });
    writeFileSync(join(cache, 'file'), '');
    for (const path of [folder, dirname(cache), cache]) chownSync(path, USER.uid, USER.uid);
    chmodSync(cache, 0o500);
    const module = `
const { removeFolder } = await import('${NODE}/worker/images/own-user-namespace.ts');
process.setgid(${USER.uid});
process.setuid(${USER.uid});
await removeFolder('${dirname(cache)}');`;
    await promisify(execFile)(process.execPath, ['--input-type=module', '-e', module]);
    expect(existsSync(cache)).toBe(false);
  });

  it('removes files of interrupted jobs that belong to users of an image', async () => {
    const folder = await openFolder();
    const root = join(folder, 'runner');
    const { work, container } = attemptLayout(runnerLayout(root).attempts, { job: randomJob(), attempt: 1 });
    const ofDatabase = join(container, 'service-1/upper/data');
    for (const path of [work, ofDatabase]) {
      mkdirSync(path, { recursive: true, mode: 0o700 });
      writeFileSync(join(path, 'file'), '');
      for (let at = path; at !== folder; at = dirname(at)) chownSync(at, USER.uid, USER.uid);
    }
    for (const path of [work, ofDatabase]) chownSync(path, USER.subordinate, USER.subordinate);
    const module = `
const { runnerLayout } = await import('${NODE}/platform/attempts/attempt-layout.ts');
const { removeInterrupted } = await import('${NODE}/runner/attempts/recover.ts');
const { removeFolder: remove } = await import('${NODE}/worker/images/own-user-namespace.ts');
await removeInterrupted({ logger: console, remove }, runnerLayout('${root}'));`;
    expect(await evaluateWithoutRoot(join(folder, 'place'), module)).toBe('');
    expect([work, container].filter((path) => existsSync(path))).toEqual([]);
  });
});

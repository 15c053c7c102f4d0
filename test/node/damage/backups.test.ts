import { existsSync } from 'node:fs';
import { cp, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { MANIFESTS, MARKER_KEY, PACKS } from '../../../node/backups/format/layout.ts';
import { FolderTarget } from '../../../node/backups/targets/folder-target.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { BackedUpCluster } from '../backups/engine/backed-up-cluster.ts';
import { memoryFolder } from '../server/storage/temp-folder.ts';
import { inflict } from '../../support/file-damage.ts';
import { forEachDamage, TIMEOUT_MS } from './for-each-damage.ts';

const ANOTHER_BACKUP = /use another backup/i;
const REWRITE_MARKER = /replace its content with (\S+)/;

/** A complete backup with every kind of object: a state, packs of folders and of files, and a list of missing blobs. */
async function backUp() {
  const cluster = await BackedUpCluster.create();
  const lost = cluster.add('lost');
  cluster.names.set('lost', { content: 'blob', digest: lost });
  cluster.names.set('tree', { content: 'tree', digest: cluster.addFolder([cluster.add('one'), cluster.add('two')]) });
  cluster.blobs.delete(lost.hash);
  const { backup } = await cluster.backUp();
  return { cluster, state: join(cluster.target.name, 'states', backup.state.sha256) };
}

function quorate(...args: readonly string[]) {
  return startHere(args).ended;
}

/** @returns the error of the verification */
async function expectRefused(backup: string, repair: RegExp): Promise<string> {
  const dataDir = join(await memoryFolder(), 'data');
  const verified = await quorate('backup', 'verify', backup);
  const restored = await quorate('restore', backup, '--data', dataDir);
  for (const { code, stderr } of [verified, restored]) {
    expect(code).not.toBe(0);
    expect(stderr).toMatch(repair);
  }
  expect(existsSync(dataDir)).toBe(false);
  return verified.stderr;
}

test('a damaged complete backup is refused, and the next one is intact', { timeout: TIMEOUT_MS }, async () => {
  const { cluster } = await backUp();
  await forEachDamage(cluster.target.name, async (copy, { file }) => {
    if (file === MARKER_KEY) return;
    await expectRefused(copy, ANOTHER_BACKUP);
    if (file.startsWith(MANIFESTS)) expect((await quorate('backup', 'list', copy)).stderr).toMatch(ANOTHER_BACKUP);
    if (file.startsWith(PACKS)) await rm(join(copy, file));
    const { backup } = await cluster.backUp({}, new FolderTarget(copy));
    expect(await quorate('backup', 'verify', copy, '--backup', backup.id)).toMatchObject({ code: 0 });
  });
});

test('a target with a damaged marker works again after the repair that it names', { timeout: TIMEOUT_MS }, async () => {
  const { cluster } = await backUp();
  const target = cluster.target.name;
  const marker = join(target, MARKER_KEY);
  const alone = await memoryFolder();
  await cp(marker, join(alone, MARKER_KEY));
  const expectRepair = async (): Promise<void> => {
    const error = await expectRefused(target, REWRITE_MARKER);
    expect(error).not.toMatch(ANOTHER_BACKUP);
    await writeFile(marker, REWRITE_MARKER.exec(error)?.[1] ?? '');
    expect(await quorate('backup', 'verify', target)).toMatchObject({ code: 0 });
  };
  await forEachDamage(alone, async (copy) => {
    await cp(join(copy, MARKER_KEY), marker);
    // The loss of the final line break is harmless.
    if ((await quorate('backup', 'verify', target)).code !== 0) await expectRepair();
  });
  // One bit separates this from the right format.
  await writeFile(marker, '{"format":3}');
  await expectRepair();
});

test('a damaged backup file is refused', { timeout: TIMEOUT_MS }, async () => {
  const { state } = await backUp();
  const folder = join(await memoryFolder(), 'files');
  await mkdir(folder);
  await cp(state, join(folder, 'backup'));
  expect(await quorate('backup', 'verify', join(folder, 'backup'))).toMatchObject({ code: 0 });
  const judge = async (copy: string): Promise<void> => {
    await expectRefused(join(copy, 'backup'), ANOTHER_BACKUP);
  };
  await forEachDamage(folder, judge, { count: 10 });
  // This byte is the level, so the backup seems to come from a later version.
  await inflict(folder, { file: 'backup', kind: 'flip', offset: 4, bit: 6 });
  await judge(folder);
});

import { chmodSync, chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { evaluateWithoutRoot, USER } from '../../../../support/user-without-root.ts';
import { tempFolder } from '../../../server/storage/temp-folder.ts';
import { needs } from '../../../../support/needs/needs.ts';

const MIB = 1024 * 1024;
const ROOT = join(import.meta.dirname, '../../../../..');
/** Prints the space that a folder takes, as a node without root finds it. */
const measure = (folder: string): string => `
const { chooseLauncher } = await import('${ROOT}/node/runner/launch/choose-launcher.ts');
const { diskUsageAsRoot, openContainerRoot } = await import('${ROOT}/node/runner/isolation/container/container-root.ts');
const launcher = await chooseLauncher({ logger: console }, { prefer: 'posixSpawn' });
const waiting = setInterval(() => {}, 1000);
const root = await openContainerRoot(launcher);
console.log(await diskUsageAsRoot(root, '${folder}', performance.now() + 2000));
clearInterval(waiting);
launcher.close();`;

test('files that only a user of a container can read are counted', needs('containers'), async () => {
  const temp = await tempFolder();
  chmodSync(temp, 0o755);
  const place = join(temp, 'place');
  const folder = join(temp, 'folder');
  for (const path of [place, folder, join(folder, 'database')]) mkdirSync(path);
  for (const path of [folder, join(folder, 'database')]) writeFileSync(join(path, 'file'), Buffer.alloc(MIB, 1));
  chownSync(join(folder, 'database'), USER.subordinate, USER.subordinate);
  chmodSync(join(folder, 'database'), 0o700);
  expect(Math.round(Number(await evaluateWithoutRoot(place, measure(folder))) / MIB)).toBe(2);
});

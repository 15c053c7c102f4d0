import { spawnSync } from 'node:child_process';
import { cp, mkdir, mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bundleProgram } from '../bundle-program.ts';
import { buildClient } from './client.ts';
import { buildDebian } from './debian.ts';
import { buildExecutable } from './executable.ts';
import { buildImage, findImageBuilder } from './image.ts';
import { bundleClient } from './libraries.ts';
import { nodeExecutableFor } from './node-binary.ts';
import { npmPack } from './npm-pack.ts';
import { buildRpm } from './rpm.ts';

/** Builds packages and prints their paths, as scripts/package describes: `main.ts KIND|all FOLDER [x64|arm64]`. */

const ROOT = join(import.meta.dirname, '../..');
const ARCHITECTURES: readonly string[] = ['x64', 'arm64'];
const FOR_LINUX = { executable: buildExecutable, deb: buildDebian, rpm: buildRpm, image: buildImage } as const;
type Kind = 'npm' | 'client' | keyof typeof FOR_LINUX;
const KINDS: readonly Kind[] = ['npm', 'client', 'executable', 'deb', 'rpm', 'image'];
/** Programs that npm does not install, each with the package of Debian and Fedora that contains it. */
const TOOLS: Partial<Readonly<Record<Kind, readonly [program: string, debian: string, fedora: string]>>> = {
  deb: ['dpkg-deb', 'dpkg', 'dpkg'],
  rpm: ['rpmbuild', 'rpm', 'rpm-build'],
};

async function buildPackages(kinds: readonly Kind[], destination: string, arch: string): Promise<void> {
  await using temp = await mkdtempDisposable(join(tmpdir(), 'quorate-packages-'));
  const workFor = async (name: string): Promise<string> => {
    const folder = join(temp.path, name);
    await mkdir(folder);
    return folder;
  };
  const bundled = await workFor('bundled');
  await mkdir(destination, { recursive: true });
  if (kinds.includes('npm')) {
    // npm calls scripts/prepare.sh, which bundles the program and the client into `dist/`.
    console.log(await npmPack(ROOT, destination));
    await cp(join(ROOT, 'dist'), bundled, { recursive: true });
  } else if (kinds.includes('client')) {
    await bundleClient(bundled);
  } else {
    await bundleProgram(bundled);
  }
  if (kinds.includes('client')) {
    console.log(await buildClient('quorate-client', bundled, await workFor('client'), destination));
  }
  const forLinux = kinds.filter((kind) => kind in FOR_LINUX) as readonly (keyof typeof FOR_LINUX)[];
  if (forLinux.length === 0) return;
  const parts = { folder: bundled, node: await nodeExecutableFor(arch, await workFor('node')), arch };
  for (const kind of forLinux) console.log(await FOR_LINUX[kind](parts, await workFor(kind), destination));
}

/** Returns why this machine cannot build a kind of package, or null if it can. */
function reasonAgainst(kind: Kind): string | null {
  if (kind === 'image' && findImageBuilder() === null) return 'image: needs podman, buildah or docker';
  const [program, debian, fedora] = TOOLS[kind] ?? [];
  if (program === undefined || spawnSync(program, ['--version']).status === 0) return null;
  return `${kind}: needs ${program}, which is not installed (apt install ${debian}, or dnf install ${fedora})`;
}

const [, , wanted, folder, arch = process.arch] = process.argv;
// `all` leaves out the image, because its base image would have to be downloaded.
const kinds = KINDS.filter((kind) => wanted === kind || (wanted === 'all' && kind !== 'image'));
if (folder === undefined || kinds.length === 0 || !ARCHITECTURES.includes(arch)) {
  throw new Error('usage: main.ts KIND|all FOLDER [x64|arm64]');
}
const reasons = kinds.map(reasonAgainst).filter((reason) => reason !== null);
for (const reason of reasons) console.error(`scripts/package: ${reason}`);
const possible = kinds.filter((kind) => reasonAgainst(kind) === null);
// The installed files must be readable by all users.
process.umask(0o022);
if (possible.length > 0) await buildPackages(possible, folder, arch);
// A kind that was requested by name is required; `all` skips those that this machine cannot build.
if (wanted !== 'all' && reasons.length > 0) process.exitCode = 1;

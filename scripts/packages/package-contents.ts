import { cp, mkdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

/** The contents of the packages for Linux, which are prepared once for all packages that are built together. */
export interface PackageContents {
  /** The folder with the bundled program and the client, laid out like `dist/`. */
  readonly folder: string;
  /** The path of an executable of Node for `arch`. */
  readonly node: string;
  /** Node's name for the architecture that the packages are built for. */
  readonly arch: string;
}

const PROGRAM = ['lib', 'scripts'];

/** Copies the program into a folder, without native code for other systems and architectures. */
export async function copyProgram({ folder, arch }: PackageContents, destination: string): Promise<void> {
  await mkdir(destination, { recursive: true });
  const isUsed = (path: string): boolean =>
    basename(dirname(path)) !== 'prebuilds' || basename(path) === `linux-${arch}`;
  for (const name of PROGRAM) {
    await cp(join(folder, name), join(destination, name), { recursive: true, filter: isUsed });
  }
}

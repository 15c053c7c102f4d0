import { chmodSync, mkdirSync } from 'node:fs';
import { posix } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import type { ContainerImage } from '../../protocol/container-image.ts';
import { pathInside, type SystemFiles } from '../users/path-inside.ts';
import type { SharedPath } from './container-config.ts';

/** The runner process handles nothing else while it makes their folders. */
const VOLUMES_MAX = 256;
/** A container has these from its runtime and from its job. */
const PROVIDED = /^\/(dev|proc|sys|quorate)(\/|$)/;

/**
 * Makes an empty folder for each volume that an image declares but does not contain. The others need nothing: as an
 * anonymous volume does, they start with the files of the image, are writable, and are removed with the container.
 * @param folder that of the container
 * @throws Rejection `invalidRequest` or a system error
 */
export function makeVolumes({ volumes = [] }: ContainerImage, system: SystemFiles, folder: string): SharedPath[] {
  if (volumes.length > VOLUMES_MAX) {
    throw new Rejection('invalidRequest', `the image has more than ${VOLUMES_MAX} Volumes`, { field: 'image' });
  }
  const paths = new Set(volumes.map((path) => posix.resolve('/', path)));
  const missing = [...paths].filter((path) => !PROVIDED.test(path) && isMissing(system, path));
  // A volume is mounted before those inside it.
  return missing.toSorted().map((destination, index) => {
    const source = `${folder}/volumes/${index}`;
    mkdirSync(source, { recursive: true });
    // Whatever the umask of the node: an entrypoint may switch to another user.
    chmodSync(source, 0o755);
    return { source, destination };
  });
}

function isMissing(system: SystemFiles, path: string): boolean {
  try {
    pathInside(system, path);
    return false;
  } catch (error) {
    // Without root, a closed folder of another user cannot be searched. An empty volume could hide its files.
    return (error as NodeJS.ErrnoException).code === 'ENOENT';
  }
}

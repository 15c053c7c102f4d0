import { join } from 'node:path';

/** The folder for images and what belongs to them, which no other process uses. */
export function imagesFolder(dataDir: string): string {
  return join(dataDir, 'images');
}

/** Emptied at each start of the node. @param images the folder for images */
export function temporaryImages(images: string): string {
  return join(images, 'tmp');
}

import type { Attachment } from '../testing/test.ts';

/** Only formats that cannot contain scripts. HTML and SVG are therefore missing. */
const INERT_TYPES: Readonly<Record<string, string>> = {
  '.png': 'image/png',
  '.jpg': 'image/jpeg',
  '.jpeg': 'image/jpeg',
  '.gif': 'image/gif',
  '.webp': 'image/webp',
  '.webm': 'video/webm',
  '.mp4': 'video/mp4',
  '.json': 'application/json',
  '.txt': 'text/plain',
  '.log': 'text/plain',
  '.md': 'text/plain',
};

/** Null: the file must be offered as a download. */
export function inertTypeOf({ path }: Pick<Attachment, 'path'>): string | null {
  return INERT_TYPES[path.slice(path.lastIndexOf('.')).toLowerCase()] ?? null;
}

import { extname } from 'node:path';
import type { Attachment } from '../../../src/testing/test.ts';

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
export function inertTypeOf({ path }: Attachment): string | null {
  return INERT_TYPES[extname(path).toLowerCase()] ?? null;
}

/** Tests choose the paths, and a report must not refer to a file outside of its folder. */
export function attachmentsOf(
  owner: { readonly attachments?: readonly Attachment[] } | undefined,
): readonly Attachment[] {
  return (owner?.attachments ?? []).filter(({ path }) => path.split('/').every((name) => name !== '' && name !== '..'));
}

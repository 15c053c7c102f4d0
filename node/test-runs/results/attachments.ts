import type { Attachment } from '../../../src/testing/test.ts';

/** Tests choose the paths, and a report must not refer to a file outside of its folder. */
export function attachmentsOf(
  owner: { readonly attachments?: readonly Attachment[] } | undefined,
): readonly Attachment[] {
  return (owner?.attachments ?? []).filter(({ path }) => path.split('/').every((name) => name !== '' && name !== '..'));
}

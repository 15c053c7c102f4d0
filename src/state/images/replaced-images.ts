// This file keeps `ContentName.replaced` up to date. A manifest is held (kept alive) by its tags, by the indexes that
// list it and by its subject. It becomes replaced when the last of these is gone or replaced. A manifest that nothing
// has ever held is not replaced, because its users know it by its digest.
import {
  type BarredWriter,
  type ContentName,
  IMAGE_SPACE,
  mayReplaceImage,
  nameKey,
} from '../../content/content-name.ts';
import { isIndex, type RepositoryLinks } from '../../content/images/manifest-links.ts';
import { isManifestName, pathOfImage, prefixesOf } from '../../content/images/repository.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { NameTable } from '../tables/name-table.ts';

type Image = Pick<ContentName, 'project' | 'name' | 'digest' | 'parts' | 'attributes'>;

/**
 * Returns the manifest that a name of the registry points to or, with `digest`, another manifest of the same
 * repository.
 */
export function manifestOf(names: NameTable, image: Image, digest = image.digest): ContentName | undefined {
  const { manifests } = prefixesOf({ path: pathOfImage(image.name) });
  return names.in(IMAGE_SPACE, image.project).get(manifests + digest);
}

export function linksOf(names: NameTable, { project, name }: Image): RepositoryLinks {
  return names.images.of(project, pathOfImage(name));
}

/** Returns the manifest's subject, such as the image that a signature signs, if the repository has it. */
export function subjectOf(names: NameTable, manifest: ContentName): ContentName | undefined {
  const subject = manifest.attributes['subject'];
  return subject === undefined ? undefined : manifestOf(names, manifest, subject);
}

/** Returns the replaced manifests that a push of this tag or manifest makes lasting again, besides the pushed one. */
export function restoredWith(names: NameTable, image: Image): readonly ContentName[] {
  const restored: ContentName[] = [];
  // The loop also visits the digests that it adds.
  const digests = new Set(heldBy(names, image));
  for (const digest of digests) {
    const manifest = manifestOf(names, image, digest);
    if (manifest?.replaced !== true) continue;
    restored.push(manifest);
    for (const next of heldBy(names, manifest)) digests.add(next);
  }
  return restored;
}

/**
 * Updates `replaced` and `usedAt` of manifests. Call this after tags or manifests were pushed, even if they existed.
 */
export function notePushedImages(changes: ChangeSet, pushed: readonly Image[]): void {
  const { state, now } = changes;
  for (const image of pushed) {
    const manifest = manifestOf(state.names, image);
    if (manifest === undefined) continue;
    if (manifest.replaced === true || manifest.usedAt < now.at) restore(changes, manifest);
    for (const held of restoredWith(state.names, manifest)) restore(changes, held);
  }
  // A signature may arrive after its image has lost its tag, and is then marked as replaced too.
  for (const image of pushed) {
    const manifest = manifestOf(state.names, image);
    if (manifest !== undefined && subjectOf(state.names, manifest)?.replaced === true) {
      markReplaced(changes, image, [manifest.digest]);
    }
  }
}

/**
 * Marks the manifests that nothing holds any more as replaced. Call this after tags were moved or deleted, or manifests
 * were deleted.
 * @param former the changed names as they were before the change
 */
export function noteRemovedImages(changes: ChangeSet, former: readonly ContentName[]): void {
  const { names } = changes.state;
  for (const image of former) {
    if (!isManifestName(image.name)) markReplaced(changes, image, [image.digest]);
    else if (manifestOf(names, image) === undefined) markReplaced(changes, image, heldBy(names, image));
  }
}

/**
 * Pins the unheld manifests that these names refer to. Call this before a job of an unprotected ref sets the names.
 * Such a job could otherwise delete the images of others, by tagging one that has no tag and then moving that tag.
 */
export function pinImages(changes: ChangeSet, writer: BarredWriter, images: readonly Image[]): void {
  const { names } = changes.state;
  for (const image of images) {
    for (const digest of [image.digest, ...image.parts]) {
      const manifest = manifestOf(names, image, digest);
      if (manifest === undefined || mayReplaceImage(writer, manifest) || !isUnheld(names, manifest)) continue;
      changes.put(names, nameKey(manifest), { ...manifest, pinned: true });
    }
  }
}

/**
 * Marks unheld manifests as replaced. An image counts as used until it is replaced, so the previous image of a tag is
 * the last to give way.
 */
function markReplaced(changes: ChangeSet, inRepositoryOf: Image, first: readonly string[]): void {
  const { state, now } = changes;
  // The loop also visits the digests that it adds.
  const digests = [...first];
  for (const digest of digests) {
    const manifest = manifestOf(state.names, inRepositoryOf, digest);
    if (manifest === undefined || !isUnheld(state.names, manifest)) continue;
    const usedAt = Math.max(manifest.usedAt, now.at);
    changes.put(state.names, nameKey(manifest), { ...manifest, replaced: true, usedAt });
    for (const next of heldBy(state.names, manifest)) digests.push(next);
  }
}

function restore(changes: ChangeSet, { replaced: _, ...manifest }: ContentName): void {
  const usedAt = Math.max(manifest.usedAt, changes.now.at);
  changes.put(changes.state.names, nameKey(manifest), { ...manifest, usedAt });
}

/** Returns whether nothing holds a manifest, and it is not yet `replaced` or `pinned`. */
function isUnheld(names: NameTable, manifest: ContentName): boolean {
  if (manifest.replaced === true || manifest.pinned === true) return false;
  const { tags, lastingIndexes } = linksOf(names, manifest);
  if (tags.of(manifest.digest).size > 0 || lastingIndexes.of(manifest.digest).size > 0) return false;
  const subject = subjectOf(names, manifest);
  return subject === undefined || subject.replaced === true;
}

/**
 * Returns the digests of the manifests that the given manifest lists or is the subject of, in the same order at every
 * member.
 */
function heldBy(names: NameTable, manifest: Image): readonly string[] {
  const referrers = Array.from(linksOf(names, manifest).referrers.of(manifest.digest), (name) =>
    name.slice(name.indexOf('@') + 1),
  );
  return [...(isIndex(manifest) ? manifest.parts : []), ...referrers.toSorted()];
}

import {
  type ChecksOf,
  isCount,
  isKeyPart,
  isName,
  isString,
  isTime,
  listOf,
  oneOf,
  optional,
  orNull,
  recordOf,
  shape,
  textUpTo,
} from '../../base/checks.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { ProjectAmount } from '../../base/shares.ts';
import {
  type BarredWriter,
  CACHE_SPACE,
  type ContentName,
  IMAGE_SPACE,
  type NamedContent,
  nameKey,
  type NameReference,
  permitNames,
  UPLOAD_SPACE,
} from '../../content/content-name.ts';
import { manifestDeletion } from '../../content/images/manifest-links.ts';
import { nameOfImage } from '../../content/images/repository.ts';
import { permitWithAccess } from '../access/delegation.ts';
import { classifyWriter, refuseProtectedNames } from '../admission/protected-refs.ts';
import { MIRROR_CACHE } from '../admission/verified-refs.ts';
import { isMirrorCache } from '../../jobs/ref-trust.ts';
import { refuseFullStorage, refuseOverShare } from '../admission/quotas.ts';
import { notePushedImages, noteRemovedImages, pinImages } from '../images/replaced-images.ts';
import { findUnusedImage, type UnusedReason } from '../images/unused-images.ts';
import { type ChangeSet, DONE } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterState } from '../tables/state.ts';
import { defineLogCommand } from './definition.ts';

const MARKS = { unprotectedJob: { byUnprotectedJob: true }, unverified: { byUnverifiedWriter: true } } as const;

export type NewName = NameReference & NamedContent;

const NAME_FIELDS = { space: isKeyPart, project: isKeyPart, name: textUpTo(LIMITS.contentNameLength) };
const isDigest = textUpTo(LIMITS.nameLength);
const isSizes = listOf(LIMITS.contentParts + 1, isCount);
const isNewName = shape({
  ...NAME_FIELDS,
  digest: isDigest,
  content: oneOf('tree', 'blob'),
  parts: listOf(LIMITS.contentParts, isDigest),
  bytes: isCount,
  sizes: optional(isSizes),
  attributes: recordOf(isString),
  ttlMs: orNull(isCount),
} satisfies ChecksOf<NewName>);
const isDeletedName = shape({
  ...NAME_FIELDS,
  /** The name is deleted only if it still has this digest, because someone may have set it again. */
  digest: optional(isDigest),
});

/** Sets and deletes names for content, all or none. A name that is set replaces one that exists. */
export const changeNames = defineLogCommand({
  kind: 'changeNames',
  fields: {
    set: listOf(LIMITS.namesAtOnce, isNewName),
    /** Names that do not exist are ignored. */
    deleted: listOf(LIMITS.namesAtOnce, isDeletedName),
    /** Names that must exist, or nothing is changed: an index of images needs its manifests. */
    needed: optional(listOf(LIMITS.contentParts, shape(NAME_FIELDS))),
    /**
     * The owner of names that the cluster itself sets, such as the job whose cache it stores. With null, the caller
     * owns them.
     */
    owner: orNull(isName),
  },
  feature: 'contentNames',
  featuresOfFields: ({ set }) => [set.some(({ sizes }) => sizes !== undefined) && 'blobSizesOfNames'],
  scope: 'blobs:write',
  system: 'may',
  permitJob: permitWithAccess,
  keeps: ({ set, deleted }) => (set.length === 0 ? null : { kind: 'names', set, deleted }),
  addsHistory: ({ set }) => set.length > 0,
  projectsOf: (_, { set, deleted }) => [...set, ...deleted].map(({ project }) => project),
  audit({ set, deleted }) {
    // The registry names uploaded layers that belong to no image yet. These temporary names are not audited.
    const named = [...set, ...deleted].filter(({ space }) => space !== UPLOAD_SPACE);
    if (named.length === 0) return null;
    const objects = named.map(({ space, name }) => `${space}/${name}`);
    return { action: set.length > 0 ? 'setName' : 'deleteName', kind: 'name', objects };
  },
  apply(changes, { set: given, deleted, needed = [], owner }, caller) {
    const { now, state } = changes;
    const forbidden = caller.kind === 'system' ? null : permitNames(caller, [...given, ...deleted]);
    if (forbidden !== null) return forbidden;
    const setsMirror = given.some(({ space, name }) => space === CACHE_SPACE && isMirrorCache(name));
    if (setsMirror && caller.kind !== 'system' && clusterHas(state, 'repositories')) return MIRROR_CACHE;
    const barred = classifyWriter(state, caller, [...given, ...deleted]);
    const set = barred ? given.filter((name) => !keepsImage(state, barred, name)) : given;
    const denied = barred && refuseProtectedNames(state, barred, [...set, ...deleted]);
    if (denied !== null) return denied;
    const tooLarge = set.find(({ space, bytes }) => space === CACHE_SPACE && bytes > LIMITS.cacheBytes);
    if (tooLarge !== undefined) {
      return refuse('tooLarge', `the cache ${tooLarge.name} has more than ${LIMITS.cacheBytes} bytes (cacheBytes)`);
    }
    const missing = needed.find((name) => !state.names.has(nameKey(name)));
    if (missing !== undefined) return refuse('conflict', `${missing.name} has just been deleted`);
    const leaving = deleted.filter((name) => {
      const known = state.names.get(nameKey(name));
      return known !== undefined && (name.digest === undefined || name.digest === known.digest);
    });
    const refusal = refuseNamesOverLimits(state, set, leaving);
    if (refusal !== null) return refusal;
    const formerImages = trackedImages(state, [...leaving, ...set]).flatMap(
      (name) => state.names.get(nameKey(name)) ?? [],
    );
    if (barred) pinImages(changes, barred, trackedImages(state, set));
    for (const name of leaving) changes.put(state.names, nameKey(name), null);
    let existed = set.length > 0;
    for (const { space, project, name, digest, content, parts, bytes, sizes, attributes, ttlMs } of set) {
      const key = nameKey({ space, project, name });
      const known = state.names.get(key);
      existed &&= known !== undefined;
      const by = caller.kind === 'system' ? (owner ?? caller.id) : caller.id;
      const times = { createdAt: known?.createdAt ?? now.at, changedAt: now.at, usedAt: now.at };
      const what = { digest, content, parts, bytes, ...(sizes !== undefined && { sizes }), attributes, ttlMs };
      const mark = barred && space === IMAGE_SPACE && MARKS[barred];
      changes.put(state.names, key, { space, project, name, ...what, owner: by, ...mark, ...times });
    }
    notePushedImages(changes, trackedImages(state, given));
    noteRemovedImages(changes, formerImages);
    for (const project of new Set(set.filter(({ space }) => space === CACHE_SPACE).map((name) => name.project))) {
      const surplus = state.names.caches.surplus(project, LIMITS.cacheBytes, new Set(set.map(nameKey)));
      for (const key of surplus) changes.put(state.names, key, null);
    }
    return existed ? { ok: true, existed: true } : DONE;
  },
});

/** Returns the names whose changes can mark images as replaced, or remove that mark. */
function trackedImages<Name extends NameReference>(state: ClusterState, names: readonly Name[]): readonly Name[] {
  return clusterHas(state, 'unusedImages') ? names.filter(({ space }) => space === IMAGE_SPACE) : [];
}

/**
 * Whether a push of the image that a name already has leaves that name unchanged, so that less trusted writers cannot
 * replace or delete it later. An unverified writer instead takes over a name that an unprotected job has set.
 */
function keepsImage({ names }: ClusterState, writer: BarredWriter, name: NewName): boolean {
  const known = name.space === IMAGE_SPACE ? names.get(nameKey(name)) : undefined;
  return known?.digest === name.digest && !(writer === 'unverified' && known.byUnprotectedJob === true);
}

/** Refuses a change of names for which the cluster or a project has no room. */
export function refuseNamesOverLimits(
  state: ClusterState,
  set: readonly NewName[],
  deleted: readonly NameReference[],
): Refusal | null {
  return checkRoom(state, set, deleted) ?? checkStorage(state, set, deleted);
}

function checkStorage(state: ClusterState, set: readonly NewName[], deleted: readonly NameReference[]): Refusal | null {
  const replaced = new Set([...set, ...deleted].map(nameKey));
  const removed = [...replaced].flatMap((key) => state.names.get(key) ?? []);
  for (const [project, added] of Map.groupBy(set, (name) => name.project)) {
    const gone = removed.filter((name) => name.project === project);
    const full = refuseFullStorage(state, project, (payer) => state.names.bytes.growth(payer, added, gone));
    if (full !== null) return full;
  }
  return null;
}

function checkRoom(state: ClusterState, set: readonly NewName[], deleted: readonly NameReference[]): Refusal | null {
  const replaced = new Set([...set, ...deleted].map(nameKey));
  const removed = [...replaced].flatMap((key) => state.names.get(key) ?? []);
  const added = new Map(set.map((name) => [nameKey(name), name]));
  const names = [
    ...added.values().map(({ project }): ProjectAmount => [project, 1]),
    ...removed.map(({ project }): ProjectAmount => [project, -1]),
  ];
  const blobs = [
    ...set.map(({ project, parts }): ProjectAmount => [project, parts.length]),
    ...removed.map(({ project, parts }): ProjectAmount => [project, -parts.length]),
  ];
  return refuseOverShare(state, 'contentNames', ...names) ?? refuseOverShare(state, 'allContentParts', ...blobs);
}

/** Records that a name was used, so that it expires later. A name that was deleted meanwhile is ignored. */
export const useName = defineLogCommand({
  kind: 'useName',
  fields: NAME_FIELDS,
  feature: 'contentNames',
  // Reading the content of a name counts as its use.
  scope: 'blobs:read',
  system: 'may',
  permitJob: permitWithAccess,
  projectsOf: (_, { project }) => [project],
  apply(changes, name) {
    const { names } = changes.state;
    const key = nameKey(name);
    const known = names.get(key);
    if (known !== undefined) changes.put(names, key, { ...known, usedAt: Math.max(known.usedAt, changes.now.at) });
    return DONE;
  },
});

/** Adds `sizes` to a name that was set without them. The cluster itself proposes this. */
export const sizeName = defineLogCommand({
  kind: 'sizeName',
  fields: {
    ...NAME_FIELDS,
    /** The `changedAt` of the name that was measured. The command has no effect if the name was set again. */
    changedAt: isTime,
    sizes: isSizes,
  },
  feature: 'blobSizesOfNames',
  scope: null,
  system: 'may',
  apply(changes, { changedAt, sizes, ...name }) {
    const { names } = changes.state;
    const key = nameKey(name);
    const known = names.unsized.get(key);
    if (known?.changedAt === changedAt) changes.put(names, key, { ...known, sizes });
    return DONE;
  },
});

/** Deletes a manifest of the image registry with everything that only it needs. */
export const deleteManifest = defineLogCommand({
  kind: 'deleteManifest',
  fields: {
    project: isKeyPart,
    /** The name of the repository in its project. */
    path: textUpTo(LIMITS.contentNameLength),
    digest: textUpTo(LIMITS.nameLength),
  },
  feature: 'contentNames',
  scope: 'blobs:write',
  system: 'mayNot',
  permitJob: permitWithAccess,
  projectsOf: (_, { project }) => [project],
  audit: ({ path, digest }) => ({ action: 'deleteName', kind: 'name', objects: [`${IMAGE_SPACE}/${path}@${digest}`] }),
  apply(changes, { project, path, digest }, caller) {
    const forbidden = caller.kind === 'system' ? null : permitNames(caller, [{ space: IMAGE_SPACE, project }]);
    if (forbidden !== null) return forbidden;
    const { names } = changes.state;
    const deletion = manifestDeletion(names.in(IMAGE_SPACE, project), names.images.of(project, path), path, digest);
    if (deletion.kind === 'unknown') return refuse('notFound', 'the repository does not have this manifest');
    if (deletion.kind === 'listed') {
      return refuse('conflict', `delete the index ${deletion.index} first, which lists this manifest`);
    }
    const barred = classifyWriter(changes.state, caller, [{ project }]);
    const denied = barred && refuseProtectedNames(changes.state, barred, deletion.names);
    if (denied !== null) return denied;
    deleteImage(changes, deletion.names);
    return DONE;
  },
});

/**
 * Deletes an image like `deleteManifest`, unless it was pushed or used since it was read. The cluster itself proposes
 * this.
 */
export const deleteUnusedImage = defineLogCommand({
  kind: 'deleteUnusedImage',
  fields: {
    project: isKeyPart,
    path: textUpTo(LIMITS.contentNameLength),
    digest: isDigest,
    reason: oneOf<UnusedReason[]>('replaced', 'expired'),
    /** The `usedAt` of the `UnusedImage` that the proposer found. */
    usedAt: isTime,
  },
  feature: 'unusedImages',
  scope: null,
  system: 'may',
  apply(changes, { digest, reason, usedAt, ...repository }) {
    const { state, now } = changes;
    const manifest = state.names.get(nameKey(nameOfImage(repository, digest)));
    const image = manifest === undefined ? null : findUnusedImage(state, manifest, reason, now.at);
    if (image === null || image.usedAt !== usedAt) return DONE;
    // Any manifest that remains of a replaced image was pushed again by its digest. `deleteImage` would mark it as
    // replaced, so the names are removed directly.
    if (reason === 'replaced') for (const name of image.names) changes.put(state.names, nameKey(name), null);
    else deleteImage(changes, image.names);
    return DONE;
  },
});

function deleteImage(changes: ChangeSet, names: readonly ContentName[]): void {
  for (const name of names) changes.put(changes.state.names, nameKey(name), null);
  noteRemovedImages(changes, trackedImages(changes.state, names));
}

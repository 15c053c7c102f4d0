import { LIMITS } from '../../base/limits.ts';
import { refuse, type Refusal } from '../../base/refusal.ts';
import type { Holding } from '../../base/shares.ts';
import {
  CACHE_SPACE,
  type NamedContent,
  nameKey,
  type NameReference,
  permitNames,
  UPLOAD_SPACE,
} from '../../content/content-name.ts';
import { permitWithAccess } from '../access/delegation.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import { refuseFullStorage } from '../admission/storage-limits.ts';
import {
  type ChecksOf,
  isCount,
  isKeyPart,
  isName,
  isString,
  listOf,
  oneOf,
  optional,
  orNull,
  recordOf,
  shape,
  textOf,
} from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Sets and deletes names for content, all or none. A name that is set replaces one that exists. */
export interface ChangeNamesCommand {
  readonly kind: 'changeNames';
  readonly set: readonly NewName[];
  /** Names that do not exist are ignored. */
  readonly deleted: readonly DeletedName[];
  /** Names that must exist, or nothing is changed: an index of images needs its manifests. */
  readonly needed?: readonly NameReference[];
  /** The owner of the names that the cluster itself sets, such as the job whose cache it stores. Null: the caller. */
  readonly owner: string | null;
}

export type NewName = NameReference & NamedContent;

export interface DeletedName extends NameReference {
  /** The name is deleted only if it still has this digest, because someone may have set it again. */
  readonly digest?: string;
}

const isReference = { space: isKeyPart, project: isKeyPart, name: textOf(LIMITS.contentNameLength) };
const isDigest = textOf(LIMITS.nameLength);
const isNewName = shape({
  ...isReference,
  digest: isDigest,
  content: oneOf('tree', 'blob'),
  parts: listOf(LIMITS.contentParts, isDigest),
  bytes: isCount,
  attributes: recordOf(isString),
  ttlMs: orNull(isCount),
} satisfies ChecksOf<NewName>);

export const changeNames: CommandDefinition<ChangeNamesCommand> = {
  kind: 'changeNames',
  feature: 'contentNames',
  isValid: fieldsOf<ChangeNamesCommand>({
    set: listOf(LIMITS.namesAtOnce, isNewName),
    deleted: listOf(
      LIMITS.namesAtOnce,
      shape({ ...isReference, digest: optional(isDigest) } satisfies ChecksOf<DeletedName>),
    ),
    needed: optional(listOf(LIMITS.contentParts, shape(isReference satisfies ChecksOf<NameReference>))),
    owner: orNull(isName),
  }),
  scope: 'blobs:write',
  system: 'may',
  permitJob: permitWithAccess,
  projectsOf: (_, { set, deleted }) => [...set, ...deleted].map(({ project }) => project),
  audit({ set, deleted }) {
    // The registry marks layers that no image has yet.
    const named = [...set, ...deleted].filter(({ space }) => space !== UPLOAD_SPACE);
    if (named.length === 0) return null;
    const objects = named.map(({ space, name }) => `${space}/${name}`);
    return { action: set.length > 0 ? 'setName' : 'deleteName', kind: 'name', objects };
  },
  apply(changes, { set, deleted, needed = [], owner }, caller) {
    const { now, state } = changes;
    const forbidden = caller.kind === 'system' ? null : permitNames(caller, [...set, ...deleted]);
    if (forbidden !== null) return forbidden;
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
    const refusal = refuseNames(state, set, leaving);
    if (refusal !== null) return refusal;
    for (const name of leaving) changes.put(state.names, nameKey(name), null);
    let existed = set.length > 0;
    for (const { space, project, name, digest, content, parts, bytes, attributes, ttlMs } of set) {
      const key = nameKey({ space, project, name });
      const known = state.names.get(key);
      existed &&= known !== undefined;
      const by = caller.kind === 'system' ? (owner ?? caller.id) : caller.id;
      const times = { createdAt: known?.createdAt ?? now.at, changedAt: now.at, usedAt: now.at };
      const what = { digest, content, parts, bytes, attributes, ttlMs };
      changes.put(state.names, key, { space, project, name, ...what, owner: by, ...times });
    }
    for (const project of new Set(set.filter(({ space }) => space === CACHE_SPACE).map((name) => name.project))) {
      const surplus = state.names.caches.surplus(project, LIMITS.cacheBytes, new Set(set.map(nameKey)));
      for (const key of surplus) changes.put(state.names, key, null);
    }
    return existed ? { ok: true, existed: true } : DONE;
  },
};

/** Refuses a change of names for which the cluster or a project has no room. */
export function refuseNames(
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
    const full = refuseFullStorage(state, project, state.names.bytes.growth(added, gone));
    if (full !== null) return full;
  }
  return null;
}

function checkRoom(state: ClusterState, set: readonly NewName[], deleted: readonly NameReference[]): Refusal | null {
  const replaced = new Set([...set, ...deleted].map(nameKey));
  const removed = [...replaced].flatMap((key) => state.names.get(key) ?? []);
  const added = new Map(set.map((name) => [nameKey(name), name]));
  const names = [
    ...added.values().map(({ project }): Holding => [project, 1]),
    ...removed.map(({ project }): Holding => [project, -1]),
  ];
  const blobs = [
    ...set.map(({ project, parts }): Holding => [project, parts.length]),
    ...removed.map(({ project, parts }): Holding => [project, -parts.length]),
  ];
  return refuseOverShare(state, 'contentNames', ...names) ?? refuseOverShare(state, 'allContentParts', ...blobs);
}

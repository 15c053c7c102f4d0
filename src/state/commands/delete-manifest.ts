import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { IMAGE_SPACE, nameKey, permitNames } from '../../content/content-name.ts';
import { manifestDeletion } from '../../content/images/manifest-links.ts';
import { permitWithAccess } from '../access/delegation.ts';
import { isKeyPart, textOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Deletes a manifest of the image registry with everything that only it needs. */
export interface DeleteManifestCommand {
  readonly kind: 'deleteManifest';
  readonly project: string;
  /** The name of the repository in its project. */
  readonly path: string;
  readonly digest: string;
}

export const deleteManifest: CommandDefinition<DeleteManifestCommand> = {
  kind: 'deleteManifest',
  feature: 'contentNames',
  isValid: fieldsOf<DeleteManifestCommand>({
    project: isKeyPart,
    path: textOf(LIMITS.contentNameLength),
    digest: textOf(LIMITS.nameLength),
  }),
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
    for (const name of deletion.names) changes.put(names, nameKey(name), null);
    return DONE;
  },
};

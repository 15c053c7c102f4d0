import { LIMITS } from '../../base/limits.ts';
import { nameKey, type NameReference } from '../../content/content-name.ts';
import { permitWithAccess } from '../access/delegation.ts';
import { isKeyPart, textOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Records that a name was used, so that it expires later. A name that was deleted meanwhile is ignored. */
export interface UseNameCommand extends NameReference {
  readonly kind: 'useName';
}

export const useName: CommandDefinition<UseNameCommand> = {
  kind: 'useName',
  feature: 'contentNames',
  isValid: fieldsOf<UseNameCommand>({
    space: isKeyPart,
    project: isKeyPart,
    name: textOf(LIMITS.contentNameLength),
  }),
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
};

import type { GitlabConnection } from '../../gitlab/connection.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { isKeyPart, isName, optional, positiveUpTo, textOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { isSpec } from '../checks/field-checks.ts';
import { refuseLogin } from '../access/login-tokens.ts';
import { ownerOf } from '../jobs/schedules.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Makes the cluster a runner of a GitLab server, or replaces the settings of the connection with this name. */
export interface SetGitlabConnectionCommand extends Omit<GitlabConnection, 'owner' | 'problem' | 'closing'> {
  readonly kind: 'setGitlabConnection';
}

export const setGitlabConnection: CommandDefinition<SetGitlabConnectionCommand> = {
  kind: 'setGitlabConnection',
  feature: 'gitlabConnections',
  featuresOfFields: ({ template }) => [template.access !== undefined && 'spec.access'],
  isValid: fieldsOf<SetGitlabConnectionCommand>({
    name: isKeyPart,
    url: isName,
    ca: optional(textOf(LIMITS.identityKeysLength)),
    sealed: textOf(2 * LIMITS.gitlabTokenLength),
    maxJobs: positiveUpTo(LIMITS.gitlabJobs),
    template: isSpec,
  }),
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'setGitlabConnection', kind: 'gitlabConnection', objects: [name] }),
  apply(changes, { name, url, ca, sealed, maxJobs, template }, caller) {
    const { state } = changes;
    const { gitlab } = state;
    const refusal = refuseLogin(state, caller);
    if (refusal !== null) return refusal;
    const known = gitlab.connections.get(name);
    if (known === undefined && gitlab.connections.size >= LIMITS.gitlabConnections) {
      const message = `the cluster has ${LIMITS.gitlabConnections} connections to GitLab (gitlabConnections)`;
      return refuse('tooManyRequests', message);
    }
    const hasJobs = gitlab.jobsOf(name).length > 0;
    if (known !== undefined && known.url !== url && hasJobs) {
      return refuse('wrongState', `jobs of ${known.url} are running: choose another name, or disconnect it first`);
    }
    const settings = { name, url, ...(ca !== undefined && { ca }), sealed, maxJobs, template };
    changes.put(gitlab, name, { ...settings, owner: ownerOf(caller), problem: null });
    return known === undefined ? DONE : { ok: true, existed: true };
  },
};

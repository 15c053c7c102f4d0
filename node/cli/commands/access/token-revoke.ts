import type { TokenUsesView } from '../../../../src/api/views/views.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { resolveId } from '../../flags/resolve-id.ts';
import { plain } from '../../terminal/plain-text.ts';
import type { TOKEN } from './access-commands.ts';

/** With more runners than this, only their number is shown, because a pool may have thousands. `--json` lists all. */
const RUNNERS_NAMED = 10;

export const revokeToken: Action<typeof TOKEN>['revoke'] = async (context, { id: text }, options) => {
  const client = connect(context, options);
  const { tokens } = client;
  const id = await resolveId(client, 'token', text);
  const which = options.withCreated ? ({ created: 'revoke' } as const) : {};
  if (options.dryRun) {
    const stops = await tokens.uses(id, which);
    const lines = describeUses(stops).map(({ what }) => `${what} would stop`);
    const note = lines.length === 0 ? undefined : `to replace the token without that: quorate token rotate ${id}`;
    return { value: { id, revoked: false, stops }, text: lines.join('\n') || 'nothing would stop', note };
  }
  // A revocation may be urgent, so it proceeds even if the node cannot list the token's uses, as in earlier versions.
  const stops = await tokens.uses(id, which).catch((error: unknown) => {
    if (error instanceof ApiError) return undefined;
    throw error;
  });
  await tokens.revoke(id, which);
  const warnings = describeUses(stops).map(({ what, next }) => `quorate: warning: ${what} has stopped; ${next}`);
  return {
    value: { id, revoked: true, ...(warnings.length > 0 && { stops }) },
    text: `${id} revoked`,
    note: warnings.join('\n') || undefined,
  };
};

function describeUses({
  schedules = [],
  gitlabConnections = [],
  repositories = [],
  pipelines = [],
  runners = [],
}: Partial<TokenUsesView> = {}) {
  return [
    ...schedules.map(({ project, name }) => ({
      what: `the schedule ${name} of project ${project}`,
      next: `take it over with another token, within the limits of this one: quorate schedule resume ${name} --project ${project}`,
    })),
    ...gitlabConnections.map((name) => ({
      what: `the connection ${name} to GitLab`,
      next: 'connect it again: quorate gitlab connect',
    })),
    ...repositories.map((name) => ({
      what: `the repository ${name}`,
      next: 'connect it again: quorate repo connect',
    })),
    ...pipelines.map((id) => ({
      what: `the pipeline ${id}`,
      next: `continue it with another token: quorate pipeline resume ${id}`,
    })),
    ...(runners.length > RUNNERS_NAMED
      ? [{ what: `each of ${runners.length} runners`, next: 'give them another token' }]
      : runners.map((id) => ({ what: `the runner ${plain(id)}`, next: 'give it another token' }))),
  ];
}

import type { OptionsOf } from '../../../node/cli/flags/define-command.ts';
import {
  type ActionContext,
  connect,
  omitUndefined,
  plain,
  readSecretValue,
  type Result,
  askUser,
  canAsk,
} from '../../../node/cli/index.ts';
import { readText } from '../../../node/client/read-input.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { ConnectedRepositoryView } from '../api/repository-view.ts';
import { OVERALL_CONTEXT } from '../rules/forges/commit-statuses.ts';
import type { REPO } from './repo-commands.ts';
import { serverOfRepository } from '../rules/forges/repository.ts';

type Options = OptionsOf<typeof REPO.subcommands.connect>;

const ANYONE_PROTECTS = 'everyone who may submit jobs can still use the protected variables, caches and results';
const PROTECT_TAGS =
  'protect the same tags at the forge, because everyone who can push one gets the protected variables';

/** Implements `repo connect`. */
export async function connectRepository(context: ActionContext, url: string, options: Options): Promise<Result> {
  const client = connect(context, options);
  const { project } = await client.pipelines.settings({ project: options.project });
  const { items } = await client.call('GET /v1/repositories', { query: { project } });
  const named = { url: url.replace(/(?:\.git)?\/?$/, '').toLowerCase() };
  // The repository may have been renamed. Its forge reaches the cluster at the same address in any case.
  const atForge = items.filter((one) => serverOfRepository(one).toLowerCase() === serverOfRepository(named));
  const known = atForge.find((one) => one.url.toLowerCase() === named.url) ?? atForge[0];
  const token = (await readSecretValue(context, 'Token of the forge: ')).trim();
  const ca = options.ca === undefined ? undefined : await readText(options.ca, context.stdin, 'bodyBytes');
  const { forge, clusterUrl = known?.clusterUrl ?? client.url, images, forkPool, forkNetwork } = options;
  const { queue, isolation, cpu, memory, constraint, protectedTag } = options;
  const resources = omitUndefined({ cpu, memory });
  const job = omitUndefined({ queue, isolation, resources, constraints: constraint?.filter(Boolean) });
  const settings = omitUndefined({
    job,
    images,
    forkPool: forkPool === '' ? null : forkPool,
    forkNetwork,
    protectedTags: protectedTag?.filter(Boolean),
  });
  const body = { project, url, token, clusterUrl, settings, ...omitUndefined({ forge, ca }) };
  const connected = await client.call('POST /v1/repositories', { body, repeat: 'always' });
  await context.print({ value: connected, text: describeConnection(connected) });
  const hasFreedForks = known?.settings.forkPool !== undefined && forkPool === '';
  if (hasFreedForks) await context.print({ note: 'quorate: the jobs of forks are no longer confined to a pool' });
  return { note: await offerProtection(context, client, connected) };
}

function describeConnection({ repository, webhook }: ConnectedRepositoryView): string {
  const manual = [
    plain(`could not create the webhook: ${webhook.problem}`),
    'create it in the settings of the repository; until then, a push is noticed only after about a minute',
    `  URL:           ${webhook.url}`,
    '  content type:  application/json',
    `  secret:        ${webhook.secret}`,
    '  events:        push, delete, pull request',
  ];
  return [
    `connected ${repository.name} to the project ${repository.project}`,
    ...(webhook.problem === undefined ? [`the forge sends its events to ${webhook.url}`] : manual),
    `to block merges that fail, require the status "${OVERALL_CONTEXT}" in the protection of a branch`,
  ].join('\n');
}

/** Offers to let only the forge decide what is protected, and returns what the user should know about protection. */
async function offerProtection(
  context: ActionContext,
  { pipelines }: QuorateClient,
  { repository: { project, settings }, defaultBranch, isDefaultBranchProtected }: ConnectedRepositoryView,
): Promise<string | undefined> {
  const notes = isDefaultBranchProtected
    ? []
    : [plain(`quorate: ${defaultBranch} is not protected at the forge, so it gets no protected variables`)];
  if (settings.protectedTags?.length) notes.push(`quorate: ${PROTECT_TAGS}`);
  if ((await pipelines.settings({ project })).protectedBy === undefined) {
    const question = `In ${project}, ${ANYONE_PROTECTS}.\nRestrict them to the protected refs of connected repositories?`;
    const command = `quorate pipeline settings --project ${project} --protected-by forge`;
    if (canAsk(context) && (await askUser(context, question)))
      await pipelines.changeSettings({ project, protectedBy: 'forge' });
    else notes.push(`quorate: ${ANYONE_PROTECTS}\n  next: ${command}`);
  }
  return notes.join('\n') || undefined;
}

import { resolve } from 'node:path';
import { Rejection } from '../../../src/base/errors.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { PipelineSettingsView } from '../api/pipeline-view.ts';
import { constraintsOf, MIRROR_FOLDER, type Preparation } from '../rules/forges/preparation.ts';
import { nameOfRepository, serverOfRepository } from '../rules/forges/repository.ts';
import { formatProblem } from './config/problem.ts';
import { planRun } from './plan-run.ts';
import { isDaemonWarning } from './plan/daemon-warnings.ts';
import { isReleaseWarning } from './plan/support.ts';
import { isLfsWarning, isMissingFileWarning } from './project/check-out-files.ts';
import { CONFIG_FILE } from './project/checkout.ts';
import { EVENT_VARIABLE } from './project/event-variables.ts';
import { gitVariablesFor, updateMirror } from './project/mirror.ts';
import { openProject, type OpenProjectOptions } from './project/open-project.ts';
import { GitSnapshot } from './project/snapshot.ts';
import type { PipelineListener } from './run/pipeline-event.ts';
import type { JobSettings } from './run/record.ts';
import { startPipeline } from './start-pipeline.ts';
import { variablesOfSettings } from './variables/project-variables.ts';

export type EventOutcome = { readonly pipeline: string } | { readonly pipeline: null; readonly reason: string };

/**
 * Fetches the commit of an event, and starts its pipeline. This is the work of the job of `preparation.ts`.
 * @throws ForgeUnreachable, InvalidConfig, Rejection, and the errors of the client
 */
export async function startEventPipeline(
  client: QuorateClient,
  preparation: Preparation,
  env: NodeJS.ProcessEnv,
  warn: (message: string) => void,
): Promise<EventOutcome> {
  const { event, project, commit, clusterUrl } = preparation;
  const [stored, { pipeline: ofEarlierAttempt }] = await Promise.all([
    client.pipelines.settings({ project }),
    client.call('GET /v1/repository-events/:id', { params: { id: event } }),
  ]);
  if (ofEarlierAttempt !== null) return { pipeline: ofEarlierAttempt };
  // Every call of git in this process needs these, including those that fetch included projects.
  Object.assign(process.env, gitVariablesFor(preparation, { url: client.url, token: env['QUORATE_TOKEN'] ?? '' }));
  const directory = resolve(MIRROR_FOLDER, 'git');
  const submoduleProblems = await updateMirror(directory, preparation);
  if ((await (await GitSnapshot.ofCommit(directory, commit)).read(CONFIG_FILE)) === null)
    return { pipeline: null, reason: `the commit has no ${CONFIG_FILE}` };

  const withCache = { ...env, XDG_CACHE_HOME: resolve(MIRROR_FOLDER, 'cache') };
  await using source = await openProject({ ...projectOptions(preparation, stored), directory }, withCache);
  if (source.isSkipped) return { pipeline: null, reason: 'the commit message has [skip ci]' };
  const { plan, played, reason, warnings } = await planRun(source);
  const messages = warnings.filter((warning) => !isDaemonWarning(warning)).map(formatProblem);
  if (plan === null) {
    for (const message of messages) warn(message);
    return { pipeline: null, reason };
  }

  const refusal = new AbortController();
  // Nobody reads the warnings of a pipeline that has passed, so it does not start if it would leave something out.
  const judge = (message: string): void => {
    if (isMissingFileWarning(message) || isReleaseWarning(message))
      refusal.abort(new Rejection('invalidRequest', message));
    else if (!isLfsWarning(message)) warn(message);
  };
  for (const message of messages) judge(message);
  refusal.signal.throwIfAborted();
  const onEvent: PipelineListener = (reported) => {
    if (reported.kind === 'warning') judge(reported.message);
  };
  const settings = jobSettingsOf(preparation, stored);
  const request = {
    plan,
    played,
    settings,
    detached: true,
    event,
    eventSubject: [preparation.repository, preparation.ref],
    clusterUrl,
    submoduleProblems,
  } as const;
  const { run } = await startPipeline(client, source, request, { signal: refusal.signal, onEvent });
  return { pipeline: run.group.id };
}

/** @throws Rejection if a variable of the user would change the event */
function projectOptions(preparation: Preparation, stored: PipelineSettingsView): Omit<OpenProjectOptions, 'directory'> {
  const { project, url, commit, trust, settings, variables } = preparation;
  const reserved = Object.keys(variables).find((key) => EVENT_VARIABLE.test(key));
  if (reserved !== undefined)
    throw new Rejection('invalidRequest', `${reserved} describes the event, so it cannot be set`);
  const predefined = { ...preparation.predefined, CI_COMMIT_SHA: commit };
  const server = serverOfRepository({ url });
  return {
    project,
    ref: commit,
    isPushed: true,
    remote: { server: `${server}/`, web: server, path: nameOfRepository({ url }) },
    images: settings.images,
    allowedHosts: [...stored.allowIncludes, new URL(url).host],
    storedVariables: variablesOfSettings(stored).filter((variable) => trust !== 'fork' || !variable.private),
    variables: Object.entries({ ...variables, ...predefined }).map(([key, value]) => ({ key, value })),
  };
}

function jobSettingsOf({ project, trust, settings }: Preparation, { defaultImage }: PipelineSettingsView): JobSettings {
  const ofFork =
    trust === 'fork' && ({ isolation: 'sandbox', access: 'own', constraints: constraintsOf(settings, trust) } as const);
  return {
    template: { project, isolation: 'sandbox', ...settings.job, ...ofFork },
    images: settings.images ?? 'use',
    defaultImage,
    infeasible: 'refuse',
  };
}

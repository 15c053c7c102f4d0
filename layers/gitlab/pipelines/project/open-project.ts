import { posix, relative, resolve } from 'node:path';
import type { GivenVariables, CiVariable, VariableValues } from '../../rules/job/variables.ts';
import { folderRepository } from '../../../../node/client/folder-repository.ts';
import type { GitRemote } from '../../../../node/client/git.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import type { OtherSources, RepositoryFiles } from '../config/config.ts';
import type { PlanRequest } from '../plan/plan.ts';
import { variableOfSecret } from '../variables/private-variables.ts';
import type { ProjectVariable, VariablesFile } from '../variables/project-variables.ts';
import { withRegistry } from '../variables/registry-variables.ts';
import { changesOf, resolveAtForge } from './changes.ts';
import { Checkout, CONFIG_FILE, findProject } from './checkout.ts';
import { asksToSkip, eventVariables, describesEvent } from './event-variables.ts';
import { findLocalChanges, type LocalChanges } from './local-changes.ts';
import { openOtherSources } from './other-sources.ts';
import { workflowVariables } from './workflow-event.ts';

/** The settings that are not stored with a pipeline, so they are needed again to resume it. */
export interface SourceSettings {
  readonly variablesFiles?: readonly VariablesFile[];
  /** The hosts from which includes may be fetched. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** Local folders that replace included projects, by the path of the project. */
  readonly projectFolders?: VariableValues;
}

export interface OpenProjectOptions extends SourceSettings {
  /** The project of the cluster, as far as it is known. */
  readonly project?: string | undefined;
  /** The variables that the cluster stores for the project. Those of files override them. */
  readonly storedVariables?: readonly ProjectVariable[];
  /** The folder with the configuration, or any folder of a repository whose root has it. */
  readonly directory: string;
  /** The configuration file, relative to the project. The default is `.gitlab-ci.yml`. */
  readonly file?: string | undefined;
  /** A branch, tag or commit. The default is the working copy. */
  readonly ref?: string | undefined;
  /** The target branch, if the event is a merge request. */
  readonly mergeRequest?: string | undefined;
  /** The changed paths for `rules:changes`. By default they come from git. */
  readonly changed?: readonly string[] | undefined;
  /** The variables of this pipeline. They may also describe the event, as `CI_COMMIT_TAG` does. */
  readonly variables?: readonly CiVariable[];
  /** The names of the secrets of the cluster that jobs get as variables. */
  readonly secrets?: readonly string[] | undefined;
  /** The values for `spec:inputs`. */
  readonly inputs?: VariableValues;
  readonly images?: PlanRequest['images'];
  /** Set if the commit comes from the forge, so that it has no local changes. */
  readonly isPushed?: true;
  /** The server and the path of the project. By default they come from git, which takes a server's own path for a group. */
  readonly remote?: GitRemote;
  /** Set if the project lets only its connected repositories run as a protected ref. */
  readonly isNeverProtected?: boolean;
  /** Asks whether local changes may have these protected variables. Without it, they may. */
  readonly confirmProtected?: ((changes: LocalChanges, keys: readonly string[]) => Promise<boolean>) | undefined;
}

/** A project and the event that triggers its pipeline. Disposing it removes its temporary files. */
export interface Project extends AsyncDisposable {
  readonly checkout: Checkout;
  readonly event: VariableValues;
  /** Whether the message of the commit asks for no pipeline. */
  readonly isSkipped: boolean;
  readonly localChanges: LocalChanges | null;
  readonly request: PlanRequest;
  /** The variables of the project: from its settings and from files, and those that refer to secrets of the cluster. */
  readonly variables: { readonly files: readonly CiVariable[]; readonly secrets: readonly CiVariable[] };
  /** The names of protected variables that this ref does not get. */
  readonly withheld: readonly string[];
  /** The paths of the files that must not be uploaded, because private variables were read from them. */
  readonly privateFiles: readonly string[];
  /** The environment of the command. */
  readonly env: NodeJS.ProcessEnv;
  /** Returns the warnings about the event since the last call. Some arise only when a rule asks what has changed. */
  takeWarnings(): readonly string[];
}

/**
 * Opens the checkout of a project, and determines its event and variables.
 * @param env provides TMPDIR, the user's cache folder, the event of a workflow, and the proxy variables for includes
 * @throws UsageError
 */
export async function openProject(settings: OpenProjectOptions, env: NodeJS.ProcessEnv): Promise<Project> {
  const { storedVariables = [], variablesFiles = [], variables: given = [], inputs = {} } = settings;
  await using cleanup = new AsyncDisposableStack();
  const { checkout, path, repository, isIgnored } = await openCheckout(cleanup, settings);
  const remote = settings.remote ?? (await checkout.remote());
  const ofFiles = variablesFiles.flatMap(({ variables }) => variables);
  const read = [...storedVariables, ...ofFiles];
  const warnings: string[] = [];
  const warn = (message: string): void => void warnings.push(message);
  const ofUser = givenEvent([...read, ...given], settings);
  const described = { CI_CONFIG_PATH: path, ...(await workflowVariables(checkout, env, ofUser, warn)), ...ofUser };
  const claimed = await eventVariables(checkout, remote, described);
  const hasLocalConfig = isIgnored || Object.keys(settings.projectFolders ?? {}).length > 0;
  let localChanges: LocalChanges | null = hasLocalConfig ? 'uncommitted files' : null;
  if (!settings.isPushed) localChanges ??= await findLocalChanges(checkout, claimed, env);
  const mayBeProtected = await allowsProtection(settings, { claimed, ofUser, localChanges, read });
  const event: VariableValues = mayBeProtected ? claimed : { ...claimed, CI_COMMIT_REF_PROTECTED: 'false' };
  // The message of the last commit does not apply to uncommitted changes, which would get a message of their own.
  const isSkipped = asksToSkip(event) && ('CI_COMMIT_MESSAGE' in described || !(await checkout.hasChanges()));
  const withheld = read.filter((variable) => variable.protected && event['CI_COMMIT_REF_PROTECTED'] !== 'true');
  const files = read.filter((variable) => !withheld.includes(variable) && !describesEvent(variable));
  const secrets = (settings.secrets ?? []).map(variableOfSecret);
  const changed = settings.changed?.map((changedPath) => posix.normalize(changedPath));
  let changes: Promise<readonly string[] | null> | undefined;
  const variables: GivenVariables = {
    predefined: Object.entries(event).map(([key, value]) => ({ key, value, raw: true })),
    project: [...files, ...secrets],
    pipeline: given.filter((variable) => !describesEvent(variable)),
  };
  const request: PlanRequest = {
    root: { kind: 'file', path },
    inputs,
    images: settings.images,
    repository,
    others: cleanup.use(otherSourcesOf(remote, settings, env)),
    variables: withRegistry(variables, settings.project),
    changes: async (ref) =>
      ref === null
        ? (changes ??= changesOf(checkout, { event, described, paths: changed, warn }))
        : (changed ?? checkout.changesSince(settings.isPushed ? await resolveAtForge(checkout, ref, event) : ref)),
  };
  const hasPrivate = ofFiles.some((variable) => variable.private || withheld.includes(variable));
  const owned = cleanup.move();
  return {
    checkout,
    event,
    isSkipped,
    localChanges,
    request,
    variables: { files, secrets },
    withheld: withheld.map(({ key }) => key),
    privateFiles: hasPrivate ? variablesFiles.map((file) => file.path) : [],
    env,
    takeWarnings: () => warnings.splice(0),
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

export function otherSourcesOf(
  remote: GitRemote | null,
  {
    allowedHosts: allowed = [],
    projectFolders: folders = {},
    isPushed,
  }: SourceSettings & Pick<OpenProjectOptions, 'isPushed'>,
  env: NodeJS.ProcessEnv,
): OtherSources & AsyncDisposable {
  const ambiguousRefs = isPushed ? 'refuse' : 'takeTag';
  return openOtherSources(
    { allowed, server: remote?.server ?? null, folders, ambiguousRefs, ignoresCase: isPushed === true },
    env,
  );
}

interface ProtectionFacts {
  /** The variables of the event, and those of them that the user has set. */
  readonly claimed: VariableValues;
  readonly ofUser: VariableValues;
  readonly localChanges: LocalChanges | null;
  readonly read: readonly ProjectVariable[];
}

async function allowsProtection(
  { isNeverProtected, confirmProtected }: OpenProjectOptions,
  { claimed, ofUser, localChanges, read }: ProtectionFacts,
): Promise<boolean> {
  if (isNeverProtected) return false;
  const keys = new Set(read.filter((variable) => variable.protected).map(({ key }) => key));
  const isImplied = claimed['CI_COMMIT_REF_PROTECTED'] === 'true' && !('CI_COMMIT_REF_PROTECTED' in ofUser);
  if (!isImplied || localChanges === null || keys.size === 0) return true;
  return (await confirmProtected?.(localChanges, [...keys])) ?? true;
}

interface OpenedCheckout {
  readonly checkout: Checkout;
  /** The path of the configuration. */
  readonly path: string;
  /** The files that the configuration can include. */
  readonly repository: RepositoryFiles;
  /** Whether git ignores the configuration. */
  readonly isIgnored: boolean;
}

async function openCheckout(
  cleanup: AsyncDisposableStack,
  { directory, file = CONFIG_FILE, ref }: OpenProjectOptions,
): Promise<OpenedCheckout> {
  const folder = await findProject(directory, file);
  const path = relative(folder, resolve(folder, file));
  const checkout = cleanup.use(await Checkout.open(folder, ref ?? null));
  const files = await checkout.files();
  // Fall back to the file on disk, because a configuration for local runs may be ignored by git.
  const tracked = await files.read(path);
  const config = tracked ?? (checkout.ref === null ? await folderRepository(folder).read(path) : null);
  const repository: RepositoryFiles = {
    paths: () => files.paths(),
    read: async (other) => (other === path ? config : files.read(other)),
  };
  if (config !== null) return { checkout, path, repository, isIgnored: tracked === null };
  throw new UsageError(
    `there is no ${path} in ${ref ?? folder}`,
    'specify the project with -C DIR, and a file in it with --file',
  );
}

function givenEvent(variables: readonly CiVariable[], { mergeRequest }: OpenProjectOptions): VariableValues {
  return {
    ...(mergeRequest !== undefined && {
      CI_PIPELINE_SOURCE: 'merge_request_event',
      CI_MERGE_REQUEST_TARGET_BRANCH_NAME: mergeRequest,
    }),
    ...Object.fromEntries(variables.filter(describesEvent).map(({ key, value }) => [key, value])),
  };
}

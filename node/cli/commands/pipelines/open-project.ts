import { posix, relative, resolve } from 'node:path';
import { parseRemote, type Remote } from '../../../client/git-remote.ts';
import type { Variable } from '../../../pipelines/variables/variables.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { nameOf, readText } from '../../../client/read-input.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { Checkout, CONFIG_FILE, findProject } from '../../../pipelines/project/checkout.ts';
import { openOtherSources } from '../../../pipelines/project/other-sources.ts';
import type { OtherSources } from '../../../pipelines/config/repository.ts';
import { changesOf, eventVariables, OF_EVENT, type Values } from '../../../pipelines/project/event-variables.ts';
import type { PlanRequest } from '../../../pipelines/plan/plan.ts';
import { variableOfSecret } from '../../../pipelines/variables/private-variables.ts';
import { parseVariablesFile, type ProjectVariable } from '../../../pipelines/variables/variables-file.ts';

/** What planning needs from the machine of the command. */
export interface SourceOptions {
  readonly variablesFile?: readonly string[];
  readonly allowInclude?: readonly string[];
  readonly includeProject?: readonly string[];
}

export interface ProjectOptions extends SourceOptions {
  readonly directory?: string;
  readonly file?: string;
  readonly ref?: string;
  readonly mergeRequest?: string;
  readonly changed?: readonly string[];
  readonly variable?: readonly string[];
  readonly secret?: readonly string[];
  readonly input?: readonly string[];
}

/** A project and an event, as the flags describe them. */
export interface Project {
  readonly checkout: Checkout;
  readonly remote: Remote | null;
  readonly event: Values;
  readonly request: PlanRequest;
  /** The variables of the project: from files, and those that stand for secrets of the cluster. */
  readonly variables: { readonly files: readonly Variable[]; readonly secrets: readonly Variable[] };
  /** The names of protected variables that this ref does not get. */
  readonly withheld: readonly string[];
}

/** @param cleanup removes temporary files @throws UsageError */
export async function openProject(
  context: CommandContext,
  cleanup: AsyncDisposableStack,
  options: ProjectOptions,
): Promise<Project> {
  const folder = await findProject(options.directory, options.file);
  const path = relative(folder, resolve(folder, options.file ?? CONFIG_FILE));
  const checkout = await Checkout.open(cleanup, folder, options.ref ?? null);
  if ((await checkout.files.read(path)) === null) {
    throw new UsageError(
      `there is no ${path} in ${options.ref ?? folder}`,
      'name the project with -C DIR, and a file in it with --file',
    );
  }
  const remote = await remoteOf(checkout);
  const flags = parseVariables(options.variable);
  const read = await readVariables(context, options.variablesFile);
  const event = await eventVariables(checkout, remote, {
    CI_CONFIG_PATH: path,
    ...givenEvent([...read, ...flags], options),
  });
  const withheld = read.filter((one) => one.protected && event['CI_COMMIT_REF_PROTECTED'] !== 'true');
  const files = read.filter((one) => !withheld.includes(one) && !describesEvent(one));
  const secrets = (options.secret ?? []).map(variableOfSecret);
  const changed = options.changed?.map((one) => posix.normalize(one));
  let changes: Promise<readonly string[] | null> | undefined;
  const request: PlanRequest = {
    root: { kind: 'file', path },
    inputs: parsePairs('--input', options.input),
    repository: checkout.files,
    others: cleanup.use(otherSourcesOf(context, remote, options)),
    variables: {
      predefined: Object.entries(event).map(([key, value]) => ({ key, value, raw: true })),
      project: [...files, ...secrets],
      pipeline: flags.filter((one) => !describesEvent(one)),
    },
    changes: async (ref) =>
      ref === null ? (changes ??= changesOf(checkout, event, changed)) : (changed ?? checkout.changesSince(ref)),
  };
  return { checkout, remote, event, request, variables: { files, secrets }, withheld: withheld.map(({ key }) => key) };
}

export async function remoteOf(checkout: Checkout): Promise<Remote | null> {
  return parseRemote((await checkout.ask('config', 'remote.origin.url')) ?? '');
}

export function otherSourcesOf(
  { env }: CommandContext,
  remote: Remote | null,
  { allowInclude: allowed = [], includeProject }: SourceOptions,
): OtherSources & AsyncDisposable {
  return openOtherSources(
    { allowed, server: remote?.server ?? null, folders: parsePairs('--include-project', includeProject) },
    env,
  );
}

/** @throws UsageError */
export function parseVariables(flags: readonly string[] | undefined): readonly Variable[] {
  return Object.entries(parsePairs('--variable', flags)).map(([key, value]) => {
    if (!/^\w+$/.test(key)) throw new UsageError(`--variable ${key}: a name has only letters, digits and _`);
    return { key, value };
  });
}

function parsePairs(flag: string, pairs: readonly string[] = []): Values {
  const split = (pair: string): readonly [string, string] => {
    const at = pair.indexOf('=');
    if (at < 1) throw new UsageError(`${flag} needs a name, = and a value`);
    return [pair.slice(0, at), pair.slice(at + 1)];
  };
  return Object.fromEntries(pairs.map(split));
}

/** @throws UsageError */
export async function readVariables(
  { stdin }: CommandContext,
  files: readonly string[] = [],
): Promise<readonly ProjectVariable[]> {
  const read = async (file: string) =>
    parseVariablesFile(await readText(file, stdin, 'pipelineFileBytes'), nameOf(file));
  return (await Array.fromAsync(files, read)).flat();
}

function describesEvent(variable: Variable): boolean {
  return OF_EVENT.test(variable.key) && !variable.private && variable.scope === undefined;
}

function givenEvent(variables: readonly Variable[], { mergeRequest }: ProjectOptions): Values {
  return {
    ...(mergeRequest !== undefined && {
      CI_PIPELINE_SOURCE: 'merge_request_event',
      CI_MERGE_REQUEST_TARGET_BRANCH_NAME: mergeRequest,
    }),
    ...Object.fromEntries(variables.filter(describesEvent).map(({ key, value }) => [key, value])),
  };
}

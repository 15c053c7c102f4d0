import { hash } from 'node:crypto';
import { posix } from 'node:path';
import { RE2JS } from 're2js';
import type { PipelineConfigRequest, RepositoryFiles } from './config.ts';
import { reject } from './problem.ts';

/** The project in which the local includes of a file are searched. */
export interface Origin {
  readonly repository: RepositoryFiles;
  /** The text that precedes the project's paths in messages. */
  readonly prefix: string;
  /** The values for `$[[ component.name ]]` and the like. */
  readonly component?: Readonly<Record<string, string>>;
}

export interface ConfigFile {
  readonly name: string;
  /** The project that contains the file, or null for remote files and templates. */
  readonly origin: Origin | null;
  /**
   * Reads the content of the file.
   * @throws Rejection if the file is missing or cannot be fetched
   */
  read(): Promise<Uint8Array>;
}

export const INCLUDE_KINDS = ['local', 'project', 'remote', 'template', 'component', 'artifact'] as const;

/** An entry of `include`, with its variables expanded. */
export interface Include {
  readonly kind: (typeof INCLUDE_KINDS)[number];
  readonly location: string;
  readonly files: readonly string[];
  readonly ref: string | null;
  readonly job: string | null;
  readonly integrity: string | null;
}

/**
 * Returns the files that an entry of `include` refers to.
 * @param origin the origin of the including file
 * @throws Rejection
 */
export async function findIncluded(
  include: Include,
  origin: Origin | null,
  request: PipelineConfigRequest,
): Promise<readonly ConfigFile[]> {
  const { location } = include;
  switch (include.kind) {
    case 'local':
      return findLocal(
        location,
        origin ??
          reject(
            `local file \`${location}\` does not have project: remote files and templates cannot include local ones`,
          ),
      );
    case 'project':
      return findInProject(include, request);
    case 'remote':
      return [{ name: yamlName(location), origin: null, read: () => readRemote(include, request) }];
    case 'template':
      return [{ name: `template:${yamlName(location)}`, origin: null, read: () => request.others.template(location) }];
    case 'component':
      return [await findComponent(location, request)];
    case 'artifact':
      return [findArtifact(include, origin, request)];
  }
}

/** Returns the file at a path of a project. Whether it exists is checked only when it is read. */
export function fileIn(origin: Origin, written: string): ConfigFile {
  const path = fromRoot(written);
  const name = origin.prefix + path;
  const missing = `${origin.prefix === '' ? 'local' : 'project'} file \`${name}\` does not exist`;
  return { name, origin, read: async () => (await origin.repository.read(path)) ?? reject(missing) };
}

/**
 * Returns the local files that match a location. `**` matches any text. So unlike in a shell, a `**` between two
 * slashes matches at least one folder.
 */
async function findLocal(location: string, origin: Origin): Promise<readonly ConfigFile[]> {
  if (!location.includes('*')) return [fileIn(origin, yamlName(location))];
  const pattern = RE2JS.compile(RE2JS.quote(fromRoot(location)).replaceAll('\\*\\*', '.*').replaceAll('\\*', '[^/]*'));
  const paths = await origin.repository.paths();
  return paths.filter((path) => pattern.matches(path)).map((path) => fileIn(origin, yamlName(path)));
}

async function findInProject(
  { location, ref, files }: Include,
  request: PipelineConfigRequest,
): Promise<readonly ConfigFile[]> {
  if (files.length === 0) reject(`include of the project \`${location}\` must specify the file`);
  const path = location.replace(/^\//, '');
  const repository = isOwnCommit(path, ref, request) ? request.repository : await request.others.project(path, ref);
  const origin = { repository, prefix: `${path}@${ref ?? 'HEAD'}:` };
  return files.map((file) => fileIn(origin, yamlName(file)));
}

async function readRemote({ location, integrity }: Include, { others }: PipelineConfigRequest): Promise<Uint8Array> {
  const bytes = await others.remote(location);
  const actual = `sha256-${hash('sha256', bytes, 'base64')}`;
  if (integrity !== null && integrity !== actual)
    reject(`remote file \`${location}\` failed integrity check: its hash is ${actual}`);
  return bytes;
}

async function findComponent(location: string, request: PipelineConfigRequest): Promise<ConfigFile> {
  const [, host, path, name, reference] = /^([^/@]+)\/([^@]+)\/([^/@]+)@(.+)$/.exec(location) ?? [];
  if (!host || !path || !name || !reference)
    reject(`component \`${location}\` should have the form HOST/PROJECT/NAME@VERSION`);
  const repository = isOwnCommit(path, reference, request)
    ? request.repository
    : await request.others.component(host, path, reference);
  const component = {
    name,
    reference,
    version: repository.commit?.ref ?? reference,
    sha: repository.commit?.sha ?? reference,
  };
  const origin = { repository, prefix: `${host}/${path}@${reference}:`, component };
  for (const file of [`templates/${name}.yml`, `templates/${name}/template.yml`]) {
    const bytes = await repository.read(file);
    if (bytes !== null) return { name: origin.prefix + file, origin, read: async () => bytes };
  }
  reject(`component \`${location}\`: content not found`);
}

function findArtifact({ location, job }: Include, origin: Origin | null, { root }: PipelineConfigRequest): ConfigFile {
  if (root.kind !== 'trigger')
    reject('including configs from artifacts is only allowed when triggering child pipelines');
  if (job === null) reject('job must be provided when including configs from artifacts');
  const path = fromRoot(yamlName(location));
  const missing = `file \`${path}\` does not exist in the artifacts of the job \`${job}\``;
  return { name: `${job}:${path}`, origin, read: async () => (await root.readArtifact(job, path)) ?? reject(missing) };
}

/**
 * Returns whether an include names the project and commit of this pipeline, which is how a project tests its own
 * components. Such files are read locally, because the commit may not be on the server yet.
 */
function isOwnCommit(path: string, ref: string | null, { variables }: PipelineConfigRequest): boolean {
  return path === variables.get('CI_PROJECT_PATH') && ref === variables.get('CI_COMMIT_SHA');
}

function fromRoot(path: string): string {
  return posix.normalize(path.replace(/^\/+/, ''));
}

function yamlName(location: string): string {
  return /.\.ya?ml$/i.test(location) ? location : reject(`included file \`${location}\` does not have YAML extension`);
}

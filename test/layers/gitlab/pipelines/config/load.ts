import type {
  Config,
  PipelineConfigRequest,
  JsonMap,
  RepositoryFiles,
} from '../../../../../layers/gitlab/pipelines/config/config.ts';
import { loadConfig } from '../../../../../layers/gitlab/pipelines/config/load-config.ts';
import { formatProblem, InvalidConfig } from '../../../../../layers/gitlab/pipelines/config/problem.ts';

type Files = Readonly<Record<string, string | Uint8Array>>;

interface Setting extends Partial<PipelineConfigRequest> {
  /** Also those of other sources, by their URL or as `PROJECT@REF:PATH`. */
  readonly files?: Files;
}

/** Loads a project whose root file is `ci.yml`. */
export function load(text: string | Uint8Array, { files = {}, ...request }: Setting = {}): Promise<Config> {
  const read = async (name: string): Promise<Uint8Array> => Buffer.from(files[name]!);
  return loadConfig({
    root: { kind: 'file', path: 'ci.yml' },
    inputs: {},
    repository: repositoryOf({ ...files, 'ci.yml': text }, ''),
    others: {
      remote: read,
      template: read,
      project: async (path, ref) => repositoryOf(files, `${path}@${ref}:`),
      component: async (host, path, version) => repositoryOf(files, `${host}/${path}@${version}:`),
    },
    variables: new Map(),
    allowsInclude: async ([rule]) => rule?.['when'] !== 'never',
    ...request,
  });
}

export async function jobsOf(...args: Parameters<typeof load>): Promise<JsonMap> {
  return Object.fromEntries((await load(...args)).jobs);
}

/** One in each line. */
export async function problemsOf(...args: Parameters<typeof load>): Promise<string> {
  try {
    await load(...args);
    return '';
  } catch (error) {
    if (error instanceof InvalidConfig) return error.problems.map(formatProblem).join('\n');
    throw error;
  }
}

/** @param line gets the numbers from 1 */
export function lines(count: number, line: (n: number) => string): string {
  return Array.from({ length: count }, (_, index) => `${line(index + 1)}\n`).join('');
}

function repositoryOf(files: Files, prefix: string): RepositoryFiles {
  return {
    paths: async () => Object.keys(files).toSorted(),
    read: async (path) => (prefix + path in files ? Buffer.from(files[prefix + path]!) : null),
  };
}

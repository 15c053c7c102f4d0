import { secretLocationOf } from '../../rules/job/stored-values.ts';
import type { CiVariable } from '../../rules/job/variables.ts';
import type { OtherSources, RepositoryFiles } from '../config/config.ts';
import type { PlanRequest } from '../plan/plan.ts';
import type { RecordedSources, RunRecord } from './record.ts';

/** What child pipelines need from the machine that follows the pipeline. */
export interface LocalSources {
  readonly others: OtherSources;
  /** Returns the paths that changed since a ref, for `compare_to`. */
  readonly changesSince: (ref: string) => Promise<readonly string[] | null>;
  /** The project variables, which rules need because the record does not contain private values. */
  readonly variables: readonly CiVariable[];
  /** Whether folders of this machine stand in for included projects. */
  readonly hasLocalProjects?: boolean;
  readonly onUnknownValue?: PlanRequest['onUnknownValue'];
}

// The cluster evaluates child pipelines, but it has neither the user's clone nor the user's credentials. So the
// command line evaluates the children that are known in advance, and stores what they have read with the pipeline.

/**
 * The error for a child pipeline that needs something that only the user's machine has. It is not a `Rejection`,
 * because the trigger job must not fail while a user can resume it.
 */
export class NotRecorded extends Error {
  override readonly name = 'NotRecorded';
  /** The missing source, such as "the project group/templates". */
  readonly what: string;

  constructor(what: string) {
    super(`the child pipeline needs ${what}, which was not uploaded with the pipeline`);
    this.what = what;
  }
}

/** One read of an external source, as its kind followed by its arguments, such as `['remote', url]`. */
type Question = readonly (string | null)[];
type Sources = Pick<PlanRequest, 'others' | 'changes'>;
/**
 * Answers a question about the sources. `read` gets the answer from the real sources, and returns a value that JSON can
 * represent.
 */
type Ask = <Answer>(question: Question, what: string, read: (sources: Sources) => Promise<Answer>) => Promise<Answer>;

/** Passes all calls on to `real`, and adds their results to `recorded`. */
export function recordSources(real: Sources): Sources & { readonly recorded: RecordedSources } {
  const recorded: Record<string, unknown> = {};
  const { others, changes } = sourcesOf(async (question, _, read) => {
    const answer = await read(real);
    recorded[JSON.stringify(question)] = answer;
    return answer;
  });
  // The changes of the event itself (ref null) are not recorded here, because `RunRecord.changes` has them.
  return { others, changes: (ref) => (ref === null ? real.changes(null) : changes(ref)), recorded };
}

/**
 * Returns the sources that child pipelines get without the user's machine. If a child needs anything else, planning it
 * throws `NotRecorded`. That includes the values of the private variables from `--variables-file`.
 */
export function recordedSourcesOf({ recorded = {}, secrets }: Pick<RunRecord, 'recorded' | 'secrets'>): LocalSources {
  const { others, changes } = sourcesOf(async <Answer>(question: Question, what: string) => {
    const answer = recorded[JSON.stringify(question)];
    if (answer === undefined) throw new NotRecorded(what);
    return answer as Answer;
  });
  const onUnknownValue = (variable: CiVariable): void => {
    if (secrets.includes(secretLocationOf(variable).secret)) throw new NotRecorded(`the value of ${variable.key}`);
  };
  return { others, changesSince: changes, variables: [], onUnknownValue };
}

/**
 * Returns sources that answer from the record where they can, so that all children see the same files, and otherwise
 * from `real`.
 */
export function recordedOr({ recorded = {} }: Pick<RunRecord, 'recorded'>, real: Sources): Sources {
  return sourcesOf(async (question, _, read) => {
    const answer = recorded[JSON.stringify(question)];
    return answer === undefined ? read(real) : (answer as Awaited<ReturnType<typeof read>>);
  });
}

function sourcesOf(ask: Ask): Sources {
  const file = async (question: Question, what: string, read: (real: OtherSources) => Promise<Uint8Array>) =>
    Buffer.from(await ask(question, what, async ({ others }) => encode(await read(others))), 'base64');
  const others: OtherSources = {
    remote: (url) => file(['remote', url], `the remote file ${url}`, (real) => real.remote(url)),
    template: (name) => file(['template', name], `the template ${name}`, (real) => real.template(name)),
    project: (path, ref) =>
      repositoryOf(ask, ['project', path, ref], `the project ${path}`, (real) => real.project(path, ref)),
    component: (host, path, version) =>
      repositoryOf(ask, ['component', host, path, version], `the project ${host}/${path}`, (real) =>
        real.component(host, path, version),
      ),
  };
  return {
    others,
    changes: (ref) => ask(['changes', ref], `the changes since ${ref}`, ({ changes }) => changes(ref)),
  };
}

async function repositoryOf(
  ask: Ask,
  question: Question,
  what: string,
  open: (real: OtherSources) => Promise<RepositoryFiles>,
): Promise<RepositoryFiles> {
  const commit = await ask(question, what, async ({ others }) => (await open(others)).commit ?? null);
  return {
    ...(commit !== null && { commit }),
    paths: () =>
      ask([...question, 'paths'], `the files of ${what}`, async ({ others }) => (await open(others)).paths()),
    async read(path) {
      const text = await ask([...question, 'read', path], `the file ${path} of ${what}`, async ({ others }) => {
        const bytes = await (await open(others)).read(path);
        return bytes && encode(bytes);
      });
      return text === null ? null : Buffer.from(text, 'base64');
    },
  };
}

function encode(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}

import type { Cache, Image, KeptFiles, CiService } from '../../rules/job/ci-job.ts';
import type { GivenVariables, JobVariables, CiVariable } from '../../rules/job/variables.ts';
import type { ConfigRoot, Json, JsonMap, OtherSources, RepositoryFiles } from '../config/config.ts';
import type { Position, ConfigProblem } from '../config/problem.ts';

export interface PlanRequest {
  readonly root: ConfigRoot;
  readonly inputs: JsonMap;
  readonly repository: RepositoryFiles;
  readonly others: OtherSources;
  readonly variables: GivenVariables;
  /** Whether jobs run in their images. With `ignore`, the images need not be valid. */
  readonly images?: 'use' | 'ignore' | undefined;
  /**
   * Returns the paths that differ from a ref, or from the base of the event if `compareTo` is null.
   * @returns null if the event has no base, such as a tag. Every `changes` then matches.
   * @throws Rejection for a ref that does not exist
   */
  readonly changes: (compareTo: string | null) => Promise<readonly string[] | null>;
  /**
   * A callback for when a rule needs the value of a variable that is in a secret. Unless it throws, the rule is
   * reported as invalid.
   */
  readonly onUnknownValue?: ((variable: CiVariable) => void) | undefined;
}

/** The result of planning a pipeline for an event. */
export interface PlanningResult {
  /** The plan, or null if the event creates no pipeline. */
  readonly plan: PipelinePlan | null;
  /** The reason why the event creates a pipeline, or does not. */
  readonly reason: string;
  readonly excluded: readonly { readonly name: string; readonly stage: string; readonly reason: string }[];
  /** The warnings, such as those about keywords that have no effect here and images whose variables are not set. */
  readonly warnings: readonly ConfigProblem[];
}

/** The jobs that a configuration has for one event. It is stored as JSON. */
export interface PipelinePlan {
  readonly name: string | null;
  /** The stages that have jobs, in their order. */
  readonly stages: readonly string[];
  /** The jobs, sorted by stage and then in the order of their definition. */
  readonly jobs: readonly PlannedJob[];
  readonly onNewCommit: 'conservative' | 'interruptible' | 'none';
  readonly onJobFailure: 'all' | 'none';
  /**
   * Whether a job stops waiting for its `needs` once one of them is skipped. Pipelines that began below level 5 lack
   * this field.
   */
  readonly skipsEarly?: true | undefined;
}

export type PlannedJob = ScriptJob | TriggerJob;

interface AnyJob extends JobVariables {
  /** The name of the instance, such as `test 1/3` or `build: [linux, static]`. */
  readonly name: string;
  /** The job's key in the configuration, which the instances of `parallel` share. */
  readonly definition: string;
  readonly stage: string;
  /** The reason why the job is in the pipeline. */
  readonly reason: string;
  readonly when: 'on_success' | 'on_failure' | 'always' | 'manual' | 'delayed';
  /** The delay of a `delayed` job, and 0 for any other. */
  readonly startInMs: number;
  /** Whether the job may fail, or the exit codes with which it may. */
  readonly allowFailure: boolean | readonly number[];
  /** The names of the jobs of the plan that this job waits for, or null if it waits for all earlier stages. */
  readonly needs: readonly string[] | null;
  /**
   * The jobs whose artifacts and dotenv reports this job gets, without those that declare none. Later jobs override
   * earlier ones.
   */
  readonly dependencies: readonly string[];
  /** The name of the resource group, with its variables expanded. */
  readonly resourceGroup: string | null;
  readonly interruptible: boolean;
  /** The text that the user must confirm before playing the job. */
  readonly confirmation: string | null;
}

/** A job that runs a script. The variables in its fields are expanded when it starts. */
export interface ScriptJob extends AnyJob {
  readonly kind: 'script';
  readonly preGetSourcesScript: readonly string[];
  /** The lines of `before_script`, followed by those of `script`. */
  readonly script: readonly string[];
  readonly afterScript: readonly string[];
  readonly image: Image | null;
  readonly services: readonly CiService[];
  readonly tags: readonly string[];
  readonly timeoutMs: number | null;
  /** The conditions for retrying. `when` is `['always']` if the configuration has neither `when` nor `exit_codes`. */
  readonly retry: {
    readonly max: number;
    readonly when: readonly string[];
    readonly exitCodes: readonly number[];
    /** Set if the job is not repeated even after the loss of its machine. */
    readonly isNever?: true;
  };
  readonly artifacts: KeptFiles | null;
  /** The duration of `artifacts:expire_in`. Without it, the artifacts are kept as long as the job. */
  readonly artifactsTtlMs?: number;
  /** The patterns of report files by the kind of report, such as `junit` or `dotenv`. */
  readonly reports: Readonly<Record<string, readonly string[]>>;
  readonly caches: readonly Cache[];
  /** The jobs of `needs:pipeline:job`, which provide artifacts from the parent pipeline or another of its children. */
  readonly pipelineNeeds: readonly { readonly pipeline: string; readonly job: string; readonly optional: boolean }[];
  /** The audiences of each identity token, by the name of its variable. */
  readonly idTokens: Readonly<Record<string, readonly string[]>>;
  /** The RE2 pattern that finds the coverage in the log, without its slashes. */
  readonly coverage: string | null;
  /** The reason why the job needs a GitLab server and therefore fails instead of running, or null if it can run. */
  readonly unsupported: string | null;
}

export interface TriggerJob extends AnyJob {
  readonly kind: 'trigger';
  readonly target:
    | { readonly kind: 'child'; readonly include: Json; readonly position: Position }
    | { readonly kind: 'unsupported'; readonly reason: string };
  /** How the job follows its child pipeline. With null, it passes as soon as the child exists. */
  readonly strategy: 'depend' | 'mirror' | null;
  readonly forward: { readonly yamlVariables: boolean; readonly pipelineVariables: boolean };
}

// scripts/reference-pages generates this file from the schemas in the api folders of the layers. The clients speak the
// whole API with these types, and import no layer.

import type { JobResources, JobRetry } from '../fields/job-spec.ts';

/** A build, or another run of a build tool. A field is null if the tool has not reported its value. */
export interface InvocationView {
  readonly id: string;
  readonly project: string;
  readonly owner: string;
  /** The job whose token has reported it. */
  readonly job: string | null;
  /** `ended`: the tool exited without reporting a result. */
  readonly state: 'running' | 'succeeded' | 'failed' | 'ended';
  readonly command: string | null;
  readonly user: string | null;
  readonly tool: string | null;
  readonly startedAt: string;
  /** When its last event arrived. */
  readonly changedAt: string;
  readonly finishedAt: string | null;
  readonly durationMs: number | null;
  readonly exitCode: number | null;
  readonly actions: number | null;
  readonly cacheHits: number | null;
  /** The number of events, their stored size, and the blobs that contain them, in order. Only administrators see the blobs of a build that began before level 3 of the cluster. */
  readonly events: {
    readonly count: number;
    readonly bytes: number;
    readonly blobs: readonly {
      readonly hash: string;
      readonly size: number;
    }[];
    /** The events were not in the restored backup. */
    readonly lost?: true;
  };
}

/** What one event of a build says about a target, a test or an action. */
export interface BuildResultView {
  /** Bazel usually reports an `action` only if it fails. `output` is what Bazel printed. */
  readonly kind: 'target' | 'test' | 'action' | 'output';
  /** The label of the target, or a target pattern. Absent for `output`. */
  readonly label?: string;
  /** Absent for `output`. */
  readonly state?: 'failed' | 'timedOut' | 'incomplete' | 'flaky' | 'succeeded' | 'skipped';
  /** The reason for its state, or those lines of the output that cannot contain credentials. */
  readonly text?: string;
  /** The total duration of all runs of a test. */
  readonly durationMs?: number;
  /** The number of runs of a test, including its shards and attempts. */
  readonly runs?: number;
  readonly cachedRuns?: number;
}

export interface GitlabConnectionView {
  readonly name: string;
  /** The URL of the server, such as `https://gitlab.example`. */
  readonly url: string;
  /** CA certificates that verify the server, in PEM format. */
  readonly ca?: string;
  /** The image of jobs that name none. Needs level 5. */
  readonly defaultImage?: string;
  /** The jobs of this server may use `docker:dind`, which makes them root on their machines. */
  readonly privileged?: true;
  readonly maxJobs: number;
  /** Fields for all jobs from this server. Jobs without an image run in a sandbox. */
  readonly job: {
    /** The project that it runs for. Default: that of a team's token, or `default`. */
    readonly project?: string | undefined;
    /** The queue that it waits in. Default: `default`. */
    readonly queue?: string | undefined;
    /** The resources that it needs. Default: one processor. */
    readonly resources?: JobResources | undefined;
    /** Limits for all its processes together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
    readonly limits?:
      | {
          /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
          readonly memory?: number | string | undefined;
          /** The maximum number of processors, even if others are idle. Fractions are allowed. */
          readonly cpu?: number | undefined;
          /** The maximum number of concurrent processes and threads. */
          readonly processes?: number | undefined;
        }
      | undefined;
    /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
    readonly constraints?: readonly string[] | undefined;
    /** From 0 to 100; higher priorities run first. */
    readonly priority?: number | undefined;
    /** `never`: at most one attempt, even when its machine is lost. */
    readonly retry?: 'never' | JobRetry | undefined;
    /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. By default, its queue or its machine decides. */
    readonly isolation?: 'process' | 'sandbox' | undefined;
    /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
    readonly network?: 'outgoing' | 'none' | undefined;
    /** What the token in its environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in its project, as far as its submitter may. */
    readonly access?: 'own' | 'project' | undefined;
  };
  /** Jobs whose result has not been reported to the server yet. */
  readonly jobs: number;
  /** `closing`: it was disconnected, and is deleted when its last job has ended. */
  readonly state: 'connected' | 'failing' | 'closing';
  /** Why the cluster gets no jobs from it. */
  readonly problem: string | null;
}

export interface PipelineView {
  /** Also the id of the group of its jobs. */
  readonly id: string;
  readonly project: string;
  readonly name: string | null;
  /** Counts the pipelines of its project from 1. Absent below level 4. */
  readonly number?: number;
  /** The `workflow:name` of the pipeline, or else the title of its commit. */
  readonly title?: string;
  /** The digest of the blob with its plan. */
  readonly record: string;
  readonly commit: string | null;
  readonly ref: string | null;
  /** As in `CI_PIPELINE_SOURCE`. */
  readonly source: string | null;
  /** Equal for the pipelines of one ref from one working copy. */
  readonly origin: string | null;
  /** The job that started it. */
  readonly job: string | null;
  /** `manual`: nothing runs, and a job waits to be played. */
  readonly status: 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  /** How many of its jobs have each status, those of child pipelines included. */
  readonly counts: Readonly<
    Record<'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped', number>
  >;
  /** Why it cannot advance. */
  readonly problem: string | null;
  readonly createdBy: string;
  /** The principal with whose rights the jobs are submitted. */
  readonly owner: string;
  readonly createdAt: string;
  readonly finishedAt: string | null;
  /** When it is removed at the latest. */
  readonly expiresAt: string;
  /** Grows when it is cancelled, resumed, played or retried. */
  readonly epoch: number;
  readonly index: number;
}

export interface PipelineJobView {
  /** The names of the trigger jobs above it and its own, joined by ` > `. */
  readonly name: string;
  /** The same names as a list. */
  readonly path: readonly string[];
  /** A trigger job is followed by the jobs of its child pipeline. */
  readonly kind: 'script' | 'trigger';
  readonly stage: string;
  /** Jobs of the same pipeline. Null: it waits for all earlier stages. */
  readonly needs: readonly string[] | null;
  readonly when: string;
  readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  /** Others continue although it failed, or although it waits to be played. */
  readonly allowFailure: boolean;
  readonly environment: string | null;
  /** The `manual_confirmation` to show before the job is played. */
  readonly confirmation?: string;
  /** The id of its job in the cluster. Null: it was not submitted. */
  readonly job: string | null;
  readonly attempts: number;
  readonly exitCode: number | null;
  readonly submittedAt: string | null;
  readonly startedAt: string | null;
  readonly finishedAt: string | null;
  /** The last attempt that has started, whose duration is that of the job. */
  readonly lastAttempt?: {
    readonly startedAt: string;
    readonly endedAt: string | null;
  };
  /** The pipeline that this trigger job has started. */
  readonly child: {
    readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
    readonly stages: readonly string[];
  } | null;
}

export interface CommitView {
  readonly sha: string;
  /** As `NAME <EMAIL>`. */
  readonly author: string | null;
  /** The http or https URL of the page of the commit, or null if no server is known. */
  readonly url: string | null;
}

export interface JobDefinitionView {
  readonly kind: 'script' | 'trigger';
  /** The full names of jobs. Null: it waits for all earlier stages. */
  readonly needs: readonly string[] | null;
  readonly preGetSourcesScript: readonly string[];
  /** `before_script`, then `script`. */
  readonly script: readonly string[];
  readonly afterScript: readonly string[];
  /** Without those that it gets only when it starts, such as those of dotenv reports. */
  readonly variables: readonly {
    readonly key: string;
    /** Null: it is private. */
    readonly value: string | null;
    readonly source: 'predefined' | 'configuration' | 'project' | 'pipeline';
  }[];
  readonly commit: CommitView | null;
}

export interface PipelineJobsView {
  /** The status of the whole pipeline, computed from the same jobs. */
  readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  /** In their order. */
  readonly stages: readonly {
    readonly name: string;
    readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  }[];
  /** Absent: the pipeline runs for a folder without commits. */
  readonly commit?: CommitView;
  readonly items: readonly PipelineJobView[];
  readonly nextCursor: string | null;
}

export interface StartedJobsView {
  readonly pipeline: PipelineView;
  /** The jobs that will run. The list of jobs has their ids once they are submitted. */
  readonly jobs: readonly {
    readonly name: string;
  }[];
}

export interface PipelineSettingsView {
  readonly project: string;
  readonly variables: readonly {
    readonly key: string;
    readonly scope: string;
    /** Null: it is private. */
    readonly value: string | null;
    /** The secret in which jobs get a private value. */
    readonly secret: string | null;
    /** `lost`: the cluster was restored from a backup, and the value must be set again. */
    readonly state: 'set' | 'lost';
    readonly protected: boolean;
    readonly file: boolean;
    readonly raw: boolean;
  }[];
  readonly allowIncludes: readonly string[];
  readonly defaultImage: string | null;
  /** Null: the project has no settings. */
  readonly changedAt: string | null;
}

/** A run of a test suite, without its cases. */
export interface TestRunView {
  readonly id: string;
  readonly project: string;
  readonly owner: string;
  readonly key: string;
  readonly suite: string;
  readonly branch: string | null;
  readonly command: string | null;
  readonly framework: string | null;
  /** The job that started it, or whose JUnit reports it shows. */
  readonly job: string | null;
  /** The attempt of that job. */
  readonly attempt: number | null;
  readonly pipeline: string | null;
  /** The group of its workers. */
  readonly group: string | null;
  /** `incomplete`: tests could not run. `lost`: its job or its program ended without a result. */
  readonly state: 'running' | 'passed' | 'failed' | 'incomplete' | 'interrupted' | 'lost';
  /** Why it has no verdict, or why results are missing. */
  readonly problem: string | null;
  readonly cancelledBy: string | null;
  /** The number of cases with each verdict. */
  readonly counts: {
    readonly failed: number;
    readonly notRun: number;
    readonly flaky: number;
    readonly quarantined: number;
    readonly passed: number;
    readonly skipped: number;
  };
  /** The number of tests without a verdict; null until they are listed. */
  readonly openTests: number | null;
  /** The names of its reports, such as `junit.xml` and `report.html`. */
  readonly reports: readonly string[];
  /** The size of its cases, reports and attachments. */
  readonly bytes: number;
  readonly startedAt: string;
  readonly changedAt: string;
  readonly finishedAt: string | null;
  readonly durationMs: number | null;
}

/** A case of a test run, with its attempts in the order of their ends. */
export interface TestCaseView {
  /** The class or file of the case, as in JUnit XML. */
  readonly suite: string;
  readonly name: string;
  /** Empty without pools. */
  readonly pool: string;
  readonly file?: string;
  readonly verdict: 'failed' | 'notRun' | 'flaky' | 'quarantined' | 'passed' | 'skipped';
  readonly attempts: readonly {
    readonly status: 'passed' | 'failed' | 'skipped';
    readonly ms: number;
    readonly machine?: string;
    /** The case ran again only because other tests were retried. */
    readonly repeat?: true;
    readonly message?: string;
    readonly output?: string;
    readonly attachments?: readonly {
      readonly name: string;
      /** Among the files of the run, once it has ended. */
      readonly path: string;
    }[];
  }[];
  /** How many further attempts were left out for their size. */
  readonly omittedAttempts?: number;
}

/** A case in one run, without the output of its attempts. */
export interface PastTestCaseView {
  readonly run: string;
  readonly branch: string | null;
  readonly startedAt: string;
  readonly case: TestCaseView;
}

/** What each endpoint of a layer accepts and answers, by `METHOD PATH`. */
export interface LayerEndpoints {
  /** End a test run as `interrupted`, and cancel its workers */
  readonly 'POST /v1/test-runs/:id/cancel': {
    readonly params: {
      readonly id: string;
    };
    readonly answer: TestRunView;
  };
  /** Create the record of a test run */
  readonly 'POST /v1/test-runs': {
    readonly body: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** Unique in the project. A repeated request returns the run that has it. */
      readonly key: string;
      readonly suite: string;
      readonly branch?: string | undefined;
      readonly command?: string | undefined;
      readonly framework?: string | undefined;
      /** Default: the calling job. */
      readonly job?: string | undefined;
      /** Default: the last attempt of that job. */
      readonly attempt?: number | undefined;
      /** For a run that is recorded after its end. Default: the time until its result. */
      readonly durationMs?: number | undefined;
      /** The first update. With a `result`, the run is recorded at once. */
      readonly progress?:
        | {
            /** Ends the run. */
            readonly result?: 'passed' | 'failed' | 'incomplete' | 'interrupted' | undefined;
            /** The group of its workers, which is cancelled with the run. */
            readonly group?: string | undefined;
            readonly counts: {
              readonly failed: number;
              readonly notRun: number;
              readonly flaky: number;
              readonly quarantined: number;
              readonly passed: number;
              readonly skipped: number;
            };
            readonly openTests?: number | undefined;
            /** The root of an uploaded tree with all cases so far, and the reports. Default: the previous one. */
            readonly results?: string | undefined;
            readonly problem?: string | undefined;
          }
        | undefined;
    };
    readonly answer: TestRunView;
  };
  /** List the results of one case in the runs of a suite that ended with a result, newest first */
  readonly 'GET /v1/test-runs/history': {
    readonly query: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** That of the runs. */
      readonly suite: string;
      readonly branch?: string | undefined;
      /** `SUITE#NAME` of the case, or its name if its suite is empty. */
      readonly case: string;
      /** How many runs are examined, at most 50. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly PastTestCaseView[];
      readonly nextCursor: string | null;
      /** The runs of this page whose results could not be read, because they were evicted or their last copy is on an unreachable member. Absent: none. */
      readonly missingRuns?: readonly string[];
    };
  };
  /** Get a test run, with the number of its cases for each verdict */
  readonly 'GET /v1/test-runs/:id': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: TestRunView;
  };
  /** List the cases that have a verdict, failed ones first */
  readonly 'GET /v1/test-runs/:id/cases': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** May be repeated. */
      readonly verdict?: string | readonly string[] | undefined;
      /** Only cases whose `SUITE#NAME` contains this text. */
      readonly search?: string | undefined;
      /** Only cases with exactly this `SUITE#NAME`. */
      readonly case?: string | undefined;
      /** `slowest`: each page has only the `limit` slowest cases of its part of the run, by their longest attempt. */
      readonly select?: 'all' | 'slowest' | undefined;
      readonly output?: 'include' | 'omit' | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly TestCaseView[];
      readonly nextCursor: string | null;
    };
  };
  /** List test runs, newest first */
  readonly 'GET /v1/test-runs': {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      readonly project?: string | undefined;
      readonly suite?: string | undefined;
      readonly branch?: string | undefined;
      readonly state?: 'running' | 'passed' | 'failed' | 'incomplete' | 'interrupted' | 'lost' | undefined;
      readonly job?: string | undefined;
      readonly pipeline?: string | undefined;
      /** The group of its workers. */
      readonly group?: string | undefined;
      /** Only those that have this name or short id, or whose id begins with this text. */
      readonly search?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly TestRunView[];
      readonly nextCursor: string | null;
    };
  };
  /** Download a report or an attachment of a test run, or a range of it */
  readonly 'GET /v1/test-runs/:id/files/*': {
    readonly params: {
      readonly id: string;
      readonly '*': string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Replace the results of a test run that the caller created; without updates it becomes `lost` */
  readonly 'PUT /v1/test-runs/:id/progress': {
    readonly params: {
      readonly id: string;
    };
    readonly query: {
      /** An update is ignored unless this is higher than in the last one. */
      readonly sequence: number | string;
    };
    readonly body: {
      /** Ends the run. */
      readonly result?: 'passed' | 'failed' | 'incomplete' | 'interrupted' | undefined;
      /** The group of its workers, which is cancelled with the run. */
      readonly group?: string | undefined;
      readonly counts: {
        readonly failed: number;
        readonly notRun: number;
        readonly flaky: number;
        readonly quarantined: number;
        readonly passed: number;
        readonly skipped: number;
      };
      readonly openTests?: number | undefined;
      /** The root of an uploaded tree with all cases so far, and the reports. Default: the previous one. */
      readonly results?: string | undefined;
      readonly problem?: string | undefined;
    };
    readonly answer: TestRunView;
  };
  /** Get a build; its actions are the jobs with the label `invocation` */
  readonly 'GET /v1/invocations/:id': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
      /** Needed only if the name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
    };
    readonly answer: InvocationView;
  };
  /** List the targets, tests, failed actions and output of a build, in the order of its events */
  readonly 'GET /v1/invocations/:id/results': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
      /** Needed only if the name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
      /** May be repeated. */
      readonly kind?: string | readonly string[] | undefined;
      /** May be repeated. */
      readonly state?: string | readonly string[] | undefined;
      /** Only those whose label contains this text. */
      readonly search?: string | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
    };
    readonly answer: {
      readonly items: readonly BuildResultView[];
      readonly nextCursor: string | null;
    };
  };
  /** List builds, newest first */
  readonly 'GET /v1/invocations': {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      readonly project?: string | undefined;
      /** Only builds with this invocation id: at most one in each project. */
      readonly id?: string | undefined;
      readonly state?: 'running' | 'succeeded' | 'failed' | 'ended' | undefined;
      /** Only builds that this job has reported. */
      readonly job?: string | undefined;
      /** Only those that have this name or short id, or whose id begins with this text. */
      readonly search?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly InvocationView[];
      readonly nextCursor: string | null;
    };
  };
  /** Download the events that a build has reported so far */
  readonly 'GET /v1/invocations/:id/events': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
      /** Needed only if the name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Cancel a pipeline; its group is finished once its jobs have stopped */
  readonly 'POST /v1/pipelines/:id/cancel': {
    readonly params: {
      readonly id: string;
    };
    readonly answer: PipelineView;
  };
  /** Change the pipeline settings of a project; what is left out stays */
  readonly 'PATCH /v1/pipeline-settings': {
    readonly body?: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly setVariables?:
        | readonly {
            readonly key: string;
            /** The environments whose jobs get it, as `review/*`. */
            readonly scope?: string | undefined;
            readonly value: string;
            /** Encrypted, never shown, masked in logs. Default: `protected` or `file`. */
            readonly private?: boolean | undefined;
            /** Only pipelines of protected refs get it. */
            readonly protected?: boolean | undefined;
            /** The job gets the path of a file with the value. */
            readonly file?: boolean | undefined;
            /** References in the value are not expanded. */
            readonly raw?: boolean | undefined;
          }[]
        | undefined;
      readonly removeVariables?:
        | readonly {
            readonly key: string;
            /** The environments whose jobs get it, as `review/*`. */
            readonly scope?: string | undefined;
          }[]
        | undefined;
      /** Replaces the hosts that `include` may fetch from. Adding one needs the scope `admin`. */
      readonly allowIncludes?: readonly string[] | undefined;
      /** For jobs without an image. Null: none. */
      readonly defaultImage?: string | null | undefined;
    };
    readonly answer: PipelineSettingsView;
  };
  /** Start a pipeline whose plan and sources were uploaded */
  readonly 'POST /v1/pipelines': {
    readonly body: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly name?: string | undefined;
      /** Shown beside its number. Needs level 4. */
      readonly title?: string | undefined;
      /** The digest of the blob with its plan, as `sha256:…`. */
      readonly record: string;
      /** The root digests of the trees that its jobs get. They are not evicted while it runs. Needs level 5. */
      readonly sources?: readonly string[] | undefined;
      readonly commit?: string | undefined;
      readonly ref?: string | undefined;
      /** As in `CI_PIPELINE_SOURCE`. */
      readonly source?: string | undefined;
      /** Equal for the pipelines of one ref from one working copy. */
      readonly origin?: string | undefined;
      /** The running job that starts it. One that has ended is ignored. Default: the calling job. */
      readonly job?: string | undefined;
      /** The private variables, by the names that the plan uses. They are removed with the pipeline. */
      readonly secrets?: Readonly<Record<string, string>> | undefined;
    };
    readonly answer: PipelineView;
  };
  /** Disconnect a GitLab server; running jobs continue */
  readonly 'DELETE /v1/gitlab-connections/:name': {
    readonly params: {
      readonly name: string;
    };
    readonly answer: undefined;
  };
  /** Delete the pipeline settings of a project; jobs that need a private variable and have not started fail */
  readonly 'DELETE /v1/pipeline-settings': {
    readonly query?: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
    };
    readonly answer: undefined;
  };
  /** Get the script and variables of a job of a pipeline, by the id of the job; also needs blobs:read */
  readonly 'GET /v1/pipelines/:id/jobs/:job': {
    readonly params: {
      readonly id: string;
      readonly job: string;
    };
    readonly answer: JobDefinitionView;
  };
  /** Get a pipeline, with its status and the number of its jobs in each status */
  readonly 'GET /v1/pipelines/:id': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: PipelineView;
  };
  /** Get the variables, allowed includes and default image of the pipelines of a project */
  readonly 'GET /v1/pipeline-settings': {
    readonly query?: {
      /** Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: PipelineSettingsView;
  };
  /** List the GitLab servers whose jobs the cluster runs */
  readonly 'GET /v1/gitlab-connections': {
    readonly query?: {
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly GitlabConnectionView[];
      readonly nextCursor: string | null;
    };
  };
  /** List the stages and jobs of a pipeline, also those that have not started; also needs blobs:read */
  readonly 'GET /v1/pipelines/:id/jobs': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
    };
    readonly answer: PipelineJobsView;
  };
  /** List pipelines, newest first */
  readonly 'GET /v1/pipelines': {
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      readonly project?: string | undefined;
      /** Each project has its own numbers. */
      readonly number?: number | string | undefined;
      readonly ref?: string | undefined;
      /** The commit, or its beginning. */
      readonly commit?: string | undefined;
      /** The origin, or its beginning. */
      readonly origin?: string | undefined;
      readonly status?: string | readonly string[] | undefined;
      /** Only pipelines that this job has started. */
      readonly job?: string | undefined;
      /** Only those that have this name or short id, or whose id begins with this text. */
      readonly search?: string | undefined;
      /** `stale` reads the replica of this node immediately, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly PipelineView[];
      readonly nextCursor: string | null;
    };
  };
  /** Start a manual job; the pipeline continues with the rights of the caller */
  readonly 'POST /v1/pipelines/:id/play': {
    readonly params: {
      readonly id: string;
    };
    readonly body: {
      /** The full name of a job, as `deploy > test`, or that of its `parallel` definition. */
      readonly job: string;
      readonly variables?: Readonly<Record<string, string>> | undefined;
    };
    readonly answer: StartedJobsView;
  };
  /** Continue a pipeline with the rights of the caller, also one that version 0.2 started */
  readonly 'POST /v1/pipelines/:id/resume': {
    readonly params: {
      readonly id: string;
    };
    readonly body?: {
      /** Also if it has ended: jobs that a cancellation kept from starting then run. No job is repeated. */
      readonly reopen?: boolean | undefined;
      /** What the plan says about a pipeline that version 0.2 started. Ignored for others. */
      readonly adopt?:
        | {
            readonly commit?: string | undefined;
            readonly ref?: string | undefined;
            /** As in `CI_PIPELINE_SOURCE`. */
            readonly source?: string | undefined;
            readonly secrets?: readonly string[] | undefined;
          }
        | undefined;
    };
    readonly answer: PipelineView;
  };
  /** Run jobs of a pipeline again, and then its later stages, with the rights of the caller */
  readonly 'POST /v1/pipelines/:id/retry': {
    readonly params: {
      readonly id: string;
    };
    readonly body?: {
      /** Default: all that failed or were cancelled; manual jobs then wait to be played again. */
      readonly jobs?: readonly string[] | undefined;
    };
    readonly answer: StartedJobsView;
  };
  /** Connect a GitLab server, or replace the settings of its connection */
  readonly 'PUT /v1/gitlab-connections/:name': {
    readonly params: {
      readonly name: string;
    };
    readonly body: {
      /** The URL of the server, such as `https://gitlab.example`. */
      readonly url: string;
      /** CA certificates that verify the server, in PEM format. */
      readonly ca?: string | undefined;
      /** The image of jobs that name none. Needs level 5. */
      readonly defaultImage?: string | undefined;
      /** The jobs of this server may use `docker:dind`, which makes them root on their machines. */
      readonly privileged?: true | undefined;
      /** The runner token from the server (`glrt-…`). */
      readonly token: string;
      /** The maximum number of its jobs in the cluster at a time. */
      readonly maxJobs?: number | undefined;
      /** Fields for all jobs from this server. Jobs without an image run in a sandbox. */
      readonly job?:
        | {
            /** The project that it runs for. Default: that of a team's token, or `default`. */
            readonly project?: string | undefined;
            /** The queue that it waits in. Default: `default`. */
            readonly queue?: string | undefined;
            /** The resources that it needs. Default: one processor. */
            readonly resources?: JobResources | undefined;
            /** Limits for all its processes together. Without `memory`, its queue decides whether the memory in `resources` is a limit. */
            readonly limits?:
              | {
                  /** Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6. An attempt that needs more fails with the reason `outOfMemory`. */
                  readonly memory?: number | string | undefined;
                  /** The maximum number of processors, even if others are idle. Fractions are allowed. */
                  readonly cpu?: number | undefined;
                  /** The maximum number of concurrent processes and threads. */
                  readonly processes?: number | undefined;
                }
              | undefined;
            /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
            readonly constraints?: readonly string[] | undefined;
            /** From 0 to 100; higher priorities run first. */
            readonly priority?: number | undefined;
            /** `never`: at most one attempt, even when its machine is lost. */
            readonly retry?: 'never' | JobRetry | undefined;
            /** `process`: it sees the machine as any process does. `sandbox`: it sees a read-only system, its own files and its own processes. By default, its queue or its machine decides. */
            readonly isolation?: 'process' | 'sandbox' | undefined;
            /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
            readonly network?: 'outgoing' | 'none' | undefined;
            /** What the token in its environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in its project, as far as its submitter may. */
            readonly access?: 'own' | 'project' | undefined;
          }
        | undefined;
    };
    readonly answer: GitlabConnectionView;
  };
}

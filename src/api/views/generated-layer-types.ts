// scripts/reference-pages generates this file from the schemas in the api folders of the layers. The clients speak the
// whole API with these types, and import no layer.

import type { JobResources, JobRetry } from '../fields/job-spec.ts';
import type { ReuseView } from './reuse-view.ts';

/** A build, or another run of a build tool. A field is null if the tool has not reported its value. */
export interface InvocationView {
  readonly id: string;
  readonly project: string;
  readonly owner: string;
  /** The id of the job whose token reported the build, or null if no job did. */
  readonly job: string | null;
  /** The state of the build. `ended` means that the tool exited without reporting a result. */
  readonly state: 'running' | 'succeeded' | 'failed' | 'ended';
  readonly command: string | null;
  readonly user: string | null;
  readonly tool: string | null;
  readonly startedAt: string;
  /** When the last event of the build arrived. */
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
    /** Present if the cluster was restored from a backup that lacked the events. */
    readonly lost?: true;
  };
}

/** What one event of a build says about a target, a test or an action. */
export interface BuildResultView {
  /** The kind of result. Bazel usually reports an `action` only if it fails. `output` is what Bazel printed. */
  readonly kind: 'target' | 'test' | 'action' | 'output';
  /** The label of the target, or a target pattern. Absent for `output`. */
  readonly label?: string;
  /** The state of the target, test or action. Absent for `output`. */
  readonly state?: 'failed' | 'timedOut' | 'incomplete' | 'flaky' | 'succeeded' | 'skipped';
  /** The reason for the state of the result, or the lines of the output that cannot contain credentials. */
  readonly text?: string;
  /** The total duration of all runs of a test, in milliseconds. */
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
  /** The image for jobs that specify none. Needs cluster level 5. */
  readonly defaultImage?: string;
  /** The jobs of this server may use `docker:dind`, which makes them root on their machines. */
  readonly privileged?: true;
  readonly maxJobs: number;
  /** Fields of the job spec that apply to all jobs from this server. Jobs without an image run in a sandbox. */
  readonly job: {
    /** The project of the job. Default: the project of a team's token, or else `default`. */
    readonly project?: string | undefined;
    /** The queue that the job waits in. Default: `default`. */
    readonly queue?: string | undefined;
    /** The resources that the job needs. Default: one processor. */
    readonly resources?: JobResources | undefined;
    /** Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit. */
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
    /** The priority of the job, from 0 to 100; higher priorities run first. */
    readonly priority?: number | undefined;
    /** When the job is retried. With `never`, it has at most one attempt, even if its machine is lost. */
    readonly retry?: 'never' | JobRetry | undefined;
    /** How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides. */
    readonly isolation?: 'process' | 'sandbox' | undefined;
    /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
    readonly network?: 'outgoing' | 'none' | undefined;
    /** What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may. */
    readonly access?: 'own' | 'project' | undefined;
  };
  /** The number of jobs whose result has not been reported to the server yet. */
  readonly jobs: number;
  /** The state of the connection. `closing` means that the server was disconnected; the connection is deleted when its last job has ended. */
  readonly state: 'connected' | 'failing' | 'closing';
  /** Why the cluster gets no jobs from the server, or null if there is no problem. */
  readonly problem: string | null;
}

export interface PipelineView {
  /** The id of the pipeline, which is also the id of the group of its jobs. */
  readonly id: string;
  readonly project: string;
  readonly name: string | null;
  /** The number of the pipeline within its project, from 1. Absent below cluster level 4. */
  readonly number?: number;
  /** The `workflow:name` of the pipeline, or else the title of its commit. */
  readonly title?: string;
  /** The path of the repository, as in `CI_PROJECT_PATH`. Absent below cluster level 6. */
  readonly repository?: string;
  /** Set if it runs on files or commits that were not pushed. */
  readonly localChanges?: true;
  /** Set for the pull request of a fork. Its `ref` is a branch of that. */
  readonly fromFork?: true;
  /** The id of the event of a connected repository that has started it. */
  readonly event?: string;
  /** Rises with each event of the same ref, in the order in which the cluster has read the ref. */
  readonly sequence?: number;
  /** The digest of the blob that contains the plan of the pipeline. */
  readonly record: string;
  readonly commit: string | null;
  readonly ref: string | null;
  /** The event that started the pipeline, as in `CI_PIPELINE_SOURCE`; null if unknown. */
  readonly source: string | null;
  /** A key that is equal for all pipelines of one ref from one working copy; null if the pipeline has none. */
  readonly origin: string | null;
  /** The id of the job that started the pipeline, or null if no job did. */
  readonly job: string | null;
  /** The status of the pipeline. `manual` means that nothing runs and a job waits to be played. */
  readonly status: 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  /** The number of jobs in each status, including the jobs of child pipelines. */
  readonly counts: Readonly<
    Record<'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped', number>
  >;
  /** How many of the failed jobs were allowed to fail. Absent if none. */
  readonly allowedFailures?: number;
  /** Why the pipeline cannot advance, or null if there is no problem. */
  readonly problem: string | null;
  readonly createdBy: string;
  /** The principal with whose rights the jobs are submitted. */
  readonly owner: string;
  readonly createdAt: string;
  readonly finishedAt: string | null;
  /** The latest time at which the pipeline is removed. */
  readonly expiresAt: string;
  /** A counter that increases whenever the pipeline is cancelled, resumed, played or retried. */
  readonly epoch: number;
  readonly index: number;
}

export interface PipelineJobView {
  /** The full name of the job: the names of the trigger jobs above it and its own name, joined by ` > `. */
  readonly name: string;
  /** The parts of `name` as a list. */
  readonly path: readonly string[];
  /** The kind of job. In the list, a `trigger` job is followed by the jobs of its child pipeline. */
  readonly kind: 'script' | 'trigger';
  readonly stage: string;
  /** The jobs of the same pipeline that this job waits for, or null if it waits for all earlier stages. */
  readonly needs: readonly string[] | null;
  readonly when: string;
  readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  /** Whether the pipeline continues even if this job has failed or waits to be played. */
  readonly allowFailure: boolean;
  readonly environment: string | null;
  /** The `manual_confirmation` to show before the job is played. */
  readonly confirmation?: string;
  /** The id of the job in the cluster, or null if it has not been submitted. */
  readonly job: string | null;
  readonly attempts: number;
  readonly exitCode: number | null;
  readonly submittedAt: string | null;
  readonly startedAt: string | null;
  readonly finishedAt: string | null;
  /** The times of the last attempt that has started. Its duration counts as the duration of the job. */
  readonly lastAttempt?: {
    readonly startedAt: string;
    readonly endedAt: string | null;
  };
  /** The outcome of the search for an earlier result. Absent unless the job asks for `reuse` and has one. */
  readonly reuse?: ReuseView;
  /** The child pipeline that this trigger job has started, or null if there is none. */
  readonly child: {
    readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
    readonly stages: readonly string[];
  } | null;
}

export interface CommitView {
  readonly sha: string;
  /** The author of the commit, as `NAME <EMAIL>`; null if unknown. */
  readonly author: string | null;
  /** The http or https URL of the page of the commit, or null if no server is known. */
  readonly url: string | null;
}

export interface JobDefinitionView {
  readonly kind: 'script' | 'trigger';
  /** The full names of the jobs that this job waits for, or null if it waits for all earlier stages. */
  readonly needs: readonly string[] | null;
  readonly preGetSourcesScript: readonly string[];
  /** The commands of `before_script`, followed by those of `script`. */
  readonly script: readonly string[];
  readonly afterScript: readonly string[];
  /** The variables of the job, except those that it gets only when it starts, such as from dotenv reports. */
  readonly variables: readonly {
    readonly key: string;
    /** The value of the variable, or null if it is private. */
    readonly value: string | null;
    readonly source: 'predefined' | 'configuration' | 'project' | 'pipeline';
  }[];
  readonly commit: CommitView | null;
}

export interface PipelineJobsView {
  /** The status of the whole pipeline, computed from the same jobs. */
  readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  /** The stages of the pipeline, in order. */
  readonly stages: readonly {
    readonly name: string;
    readonly status: 'blocked' | 'ready' | 'running' | 'manual' | 'success' | 'failed' | 'canceled' | 'skipped';
  }[];
  /** The commit of the pipeline. Absent if the pipeline runs for a folder without commits. */
  readonly commit?: CommitView;
  /** The newest pipeline of the same repository and ref, if that is for another commit. */
  readonly outdatedBy?: PipelineView;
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
    /** The value of the variable, or null if it is private. */
    readonly value: string | null;
    /** The name of the secret through which jobs get a private value; null for other variables. */
    readonly secret: string | null;
    /** The state of the value. `lost` means that the cluster was restored from a backup, and the value must be set again. */
    readonly state: 'set' | 'lost';
    readonly protected: boolean;
    readonly file: boolean;
    readonly raw: boolean;
  }[];
  readonly allowIncludes: readonly string[];
  readonly defaultImage: string | null;
  /** The hosts that members may contact. Absent if there are none. */
  readonly allowHosts?: readonly string[];
  /** Set if only the protected refs of connected repositories count as protected. */
  readonly protectedBy?: 'forge';
  /** Where failures are reported. The rest of the URL is a secret. */
  readonly notify?: {
    readonly host: string;
    /** Why the last request has failed, or null. */
    readonly problem: string | null;
  };
  /** When the settings were last changed, or null if the project has none. */
  readonly changedAt: string | null;
}

export interface RepositoryView {
  readonly id: string;
  readonly project: string;
  /** The name at the forge, as `OWNER/REPOSITORY`. */
  readonly name: string;
  readonly url: string;
  readonly forge: 'gitea' | 'github';
  readonly clusterUrl: string;
  readonly settings: {
    /** Fields of the job spec that apply to all jobs. Jobs without an image run in a sandbox by default. */
    readonly job?:
      | {
          /** The queue that the job waits in. Default: `default`. */
          readonly queue?: string | undefined;
          /** How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides. */
          readonly isolation?: 'process' | 'sandbox' | undefined;
          /** The resources that the job needs. Default: one processor. */
          readonly resources?: JobResources | undefined;
          /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
          readonly constraints?: readonly string[] | undefined;
        }
      | undefined;
    /** With `ignore`, jobs run without their images and services. */
    readonly images?: 'use' | 'ignore' | undefined;
    /** The tags that count as protected, such as `v*`. For branches, the forge decides. */
    readonly protectedTags?: readonly string[] | undefined;
    /** The pool to which the jobs of forks are confined. */
    readonly forkPool?: string | undefined;
    /** The network access of the jobs of forks. */
    readonly forkNetwork?: 'outgoing' | 'none' | undefined;
  };
  /** The principal with whose rights the pipelines run. */
  readonly owner: string;
  /** Why the cluster cannot read the forge or post statuses there, or null. */
  readonly problem: string | null;
}

export interface ConnectedRepositoryView {
  readonly repository: RepositoryView;
  readonly webhook: {
    readonly url: string;
    /** Why the cluster could not create the webhook. Absent if it has. */
    readonly problem?: string;
    /** The secret for a webhook that you create yourself. */
    readonly secret?: string;
  };
  readonly defaultBranch: string;
  readonly isDefaultBranchProtected: boolean;
}

export interface RepositoryEventView {
  readonly id: string;
  /** The id of the repository. */
  readonly repository: string;
  readonly project: string;
  /** What has made the event. `poll`: the cluster has found a change without a delivery. `web`: a user. */
  readonly cause: 'delivery' | 'poll' | 'web' | 'schedule';
  /** The full name of the ref, such as `refs/heads/main` or `refs/pull/7/head`. */
  readonly ref: string | null;
  readonly commit: string | null;
  readonly state:
    | 'received'
    | 'needsApproval'
    | 'preparing'
    | 'started'
    | 'ignored'
    | 'superseded'
    | 'noJobs'
    | 'failed';
  /** Why the event has started no pipeline. */
  readonly reason: string | null;
  /** The id of the job that fetches the commit and creates the pipeline. */
  readonly job: string | null;
  readonly pipeline: string | null;
  /** The principal that has last approved or retried the event. */
  readonly restartedBy: string | null;
  readonly createdAt: string;
}

export interface DeploymentView {
  readonly project: string;
  readonly repository: string | null;
  readonly environment: string;
  readonly ref: string | null;
  readonly commit: string | null;
  /** Whether it has deployed files or commits that were not pushed. */
  readonly localChanges: boolean;
  /** The id of the pipeline, which may have expired. */
  readonly pipeline: string;
  readonly job: string;
  readonly endedAt: string;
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
  /** The id of the job that started the run, or whose JUnit reports the run shows; null if there is none. */
  readonly job: string | null;
  /** The number of the attempt of `job`, or null if the run has no job. */
  readonly attempt: number | null;
  readonly pipeline: string | null;
  /** The id of the group of the test workers, or null if there is none. */
  readonly group: string | null;
  /** The state of the run. `incomplete`: some tests could not run. `lost`: its job or its program ended without a result. */
  readonly state: 'running' | 'passed' | 'failed' | 'incomplete' | 'interrupted' | 'lost';
  /** Why the run has no verdict, or why results are missing; null if there is no problem. */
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
  /** The names of the reports of the run, such as `junit.xml` and `report.html`. */
  readonly reports: readonly string[];
  /** The total size of the cases, reports and attachments of the run, in bytes. */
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
  /** The test pool that ran the case. Empty if the run has no pools. */
  readonly pool: string;
  readonly file?: string;
  readonly verdict: 'failed' | 'notRun' | 'flaky' | 'quarantined' | 'passed' | 'skipped';
  readonly attempts: readonly {
    readonly status: 'passed' | 'failed' | 'skipped';
    readonly ms: number;
    readonly machine?: string;
    /** Present if the case ran again only because other tests were retried. */
    readonly repeat?: true;
    readonly message?: string;
    readonly output?: string;
    readonly attachments?: readonly {
      readonly name: string;
      /** The path among the files of the run, once the run has ended. */
      readonly path: string;
    }[];
  }[];
  /** The number of further attempts that were left out because of their size. */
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
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** A key that is unique in the project. A repeated request returns the run that has this key. */
      readonly key: string;
      readonly suite: string;
      readonly branch?: string | undefined;
      readonly command?: string | undefined;
      readonly framework?: string | undefined;
      /** The job that the run belongs to. Default: the calling job. */
      readonly job?: string | undefined;
      /** The number of the attempt of `job`. Default: its last attempt. */
      readonly attempt?: number | undefined;
      /** The duration in milliseconds of a run that is recorded after its end. Default: the time until its result is reported. */
      readonly durationMs?: number | undefined;
      /** The first update. With a `result`, the run is recorded at once. */
      readonly progress?:
        | {
            /** The result of the run. Setting it ends the run. */
            readonly result?: 'passed' | 'failed' | 'incomplete' | 'interrupted' | undefined;
            /** The group of the test workers, which is cancelled with the run. */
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
            /** The root digest of an uploaded tree with the reports and all cases so far. Default: the tree of the previous update. */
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
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** The suite of the test runs to examine. */
      readonly suite: string;
      readonly branch?: string | undefined;
      /** The case, as `SUITE#NAME`, or only its name if the suite of the case is empty. */
      readonly case: string;
      /** How many runs are examined, at most 50. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly PastTestCaseView[];
      readonly nextCursor: string | null;
      /** The runs of this page whose results could not be read, because they were evicted or their last copy is on an unreachable member. Absent if there are none. */
      readonly missingRuns?: readonly string[];
    };
  };
  /** Get a test run, with the number of its cases for each verdict */
  readonly 'GET /v1/test-runs/:id': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** Only cases with one of these verdicts. May be repeated. */
      readonly verdict?: string | readonly string[] | undefined;
      /** Only cases whose `SUITE#NAME` contains this text. */
      readonly search?: string | undefined;
      /** Only cases with exactly this `SUITE#NAME`. */
      readonly case?: string | undefined;
      /** Which cases to return. With `slowest`, each page has only the `limit` slowest cases of its part of the run, by their longest attempt. */
      readonly select?: 'all' | 'slowest' | undefined;
      readonly output?: 'include' | 'omit' | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The `nextCursor` of the previous page. */
      readonly cursor?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** Only runs whose workers are in this group. */
      readonly group?: string | undefined;
      /** Only items that have this name or short id, or whose id begins with this text. */
      readonly search?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Replace the results of a test run that the caller created; a run without updates becomes `lost` */
  readonly 'PUT /v1/test-runs/:id/progress': {
    readonly params: {
      readonly id: string;
    };
    readonly query: {
      /** The sequence number of the update. The update is ignored unless its number is higher than the previous one. */
      readonly sequence: number | string;
    };
    readonly body: {
      /** The result of the run. Setting it ends the run. */
      readonly result?: 'passed' | 'failed' | 'incomplete' | 'interrupted' | undefined;
      /** The group of the test workers, which is cancelled with the run. */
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
      /** The root digest of an uploaded tree with the reports and all cases so far. Default: the tree of the previous update. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
      /** The project of the object. Needed only if its name exists in several of the projects in which the caller has the scope. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
      /** The project of the object. Needed only if its name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
      /** Only results of these kinds. May be repeated. */
      readonly kind?: string | readonly string[] | undefined;
      /** Only results in these states. May be repeated. */
      readonly state?: string | readonly string[] | undefined;
      /** Only results whose label contains this text. */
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
      /** Only items that have this name or short id, or whose id begins with this text. */
      readonly search?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
      /** The project of the object. Needed only if its name exists in several of the projects in which the caller has the scope. */
      readonly project?: string | undefined;
    };
    readonly answer: AsyncGenerator<Uint8Array, void>;
  };
  /** Let the commit of a pull request from a fork run */
  readonly 'POST /v1/repository-events/:id/approve': {
    readonly params: {
      readonly id: string;
    };
    readonly answer: RepositoryEventView;
  };
  /** Cancel a pipeline; its group is finished once its jobs have stopped */
  readonly 'POST /v1/pipelines/:id/cancel': {
    readonly params: {
      readonly id: string;
    };
    readonly answer: PipelineView;
  };
  /** Cancel a manual run that has no pipeline yet */
  readonly 'POST /v1/repository-events/:id/cancel': {
    readonly params: {
      readonly id: string;
    };
    readonly answer: RepositoryEventView;
  };
  /** Change the pipeline settings of a project; omitted fields are unchanged */
  readonly 'PATCH /v1/pipeline-settings': {
    readonly body?: {
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly setVariables?:
        | readonly {
            readonly key: string;
            /** The environments whose jobs get the variable, such as `review/*`. */
            readonly scope?: string | undefined;
            readonly value: string;
            /** Whether the value is encrypted and never shown. Its lines of 8 bytes or more are masked in logs. Default: true if `protected` or `file` is set. */
            readonly private?: boolean | undefined;
            /** Whether only pipelines of protected refs get the variable. */
            readonly protected?: boolean | undefined;
            /** Whether jobs get the path of a file that contains the value, instead of the value. */
            readonly file?: boolean | undefined;
            /** Whether references to other variables in the value are left unexpanded. */
            readonly raw?: boolean | undefined;
          }[]
        | undefined;
      readonly removeVariables?:
        | readonly {
            readonly key: string;
            /** The environments whose jobs get the variable, such as `review/*`. */
            readonly scope?: string | undefined;
          }[]
        | undefined;
      /** Replaces the hosts that `include` may fetch from. Adding one needs the scope `admin`. */
      readonly allowIncludes?: readonly string[] | undefined;
      /** The image for jobs that specify none. Null removes the default image. */
      readonly defaultImage?: string | null | undefined;
      /** Replaces the hosts that members may contact for repositories and notifications. Adding one needs the scope `admin`. */
      readonly allowHosts?: readonly string[] | undefined;
      /** Who says that a ref is protected: `anyone` who starts a pipeline, or only the `forge` of a connected repository. */
      readonly protectedBy?: 'anyone' | 'forge' | undefined;
      /** Where to report that a pipeline or a scheduled job has failed or recovered. Null removes it. */
      readonly notify?:
        | {
            /** The URL, which is kept secret. */
            readonly url: string;
            /** The key that signs the requests, as in the specification Standard Webhooks. */
            readonly secret: string;
            /** The URL at which users reach the cluster, for the links in messages. */
            readonly clusterUrl: string;
          }
        | null
        | undefined;
    };
    readonly answer: PipelineSettingsView;
  };
  /** Connect a repository and create its webhook, or replace the token and settings of its connection */
  readonly 'POST /v1/repositories': {
    readonly body: {
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** The URL of the repository. */
      readonly url: string;
      /** A token of the forge that can read the repository, post statuses and, optionally, create webhooks. */
      readonly token: string;
      /** The API of the forge. Default: `github` for github.com, else `gitea`. */
      readonly forge?: 'gitea' | 'github' | undefined;
      /** CA certificates that verify the forge, in PEM format. */
      readonly ca?: string | undefined;
      /** The URL at which the forge and its users reach the cluster. A new connection needs it. */
      readonly clusterUrl?: string | undefined;
      /** An existing connection keeps the settings that are omitted. */
      readonly settings?:
        | {
            /** Fields of the job spec that apply to all jobs. Jobs without an image run in a sandbox by default. */
            readonly job?:
              | {
                  /** The queue that the job waits in. Default: `default`. */
                  readonly queue?: string | undefined;
                  /** How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides. */
                  readonly isolation?: 'process' | 'sandbox' | undefined;
                  /** The resources that the job needs. Default: one processor. */
                  readonly resources?: JobResources | undefined;
                  /** Conditions on the labels of a runner, for example `os == linux`. All must be true. */
                  readonly constraints?: readonly string[] | undefined;
                }
              | undefined;
            /** With `ignore`, jobs run without their images and services. */
            readonly images?: 'use' | 'ignore' | undefined;
            /** The tags that count as protected, such as `v*`. For branches, the forge decides. */
            readonly protectedTags?: readonly string[] | undefined;
            /** The pool of forks, or null for none. */
            readonly forkPool?: string | null | undefined;
            /** The network access of the jobs of forks. */
            readonly forkNetwork?: 'outgoing' | 'none' | undefined;
          }
        | undefined;
    };
    readonly answer: ConnectedRepositoryView;
  };
  /** Start a pipeline whose plan and sources were uploaded */
  readonly 'POST /v1/pipelines': {
    readonly body: {
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      readonly name?: string | undefined;
      /** A title to show beside the number of the pipeline. Needs cluster level 4. */
      readonly title?: string | undefined;
      /** The digest of the blob that contains the plan of the pipeline, as `sha256:…`. */
      readonly record: string;
      /** The root digests of the trees that the jobs get. They are not evicted while the pipeline runs. Needs cluster level 5. */
      readonly sources?: readonly string[] | undefined;
      readonly commit?: string | undefined;
      readonly ref?: string | undefined;
      /** The event that started the pipeline, as in `CI_PIPELINE_SOURCE`. */
      readonly source?: string | undefined;
      /** The path of its repository. Needs cluster level 6. */
      readonly repository?: string | undefined;
      /** Set if it runs on files or commits that have not been pushed. Needs cluster level 6. */
      readonly localChanges?: true | undefined;
      /** The event of a connected repository that the calling job prepares. */
      readonly event?: string | undefined;
      /** A key that is equal for all pipelines of one ref from one working copy. */
      readonly origin?: string | undefined;
      /** The running job that starts the pipeline. A job that has ended is ignored. Default: the calling job. */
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
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
    };
    readonly answer: undefined;
  };
  /** Disconnect a repository and delete its webhook; its pipelines continue */
  readonly 'DELETE /v1/repositories/:id': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** Whether to disconnect although the forge lacks statuses, which then stay pending. */
      readonly force?: 'true' | 'false' | undefined;
    };
    readonly answer: {
      /** Why its webhook remains, or null. */
      readonly webhookProblem: string | null;
    };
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
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: PipelineView;
  };
  /** Get the variables, allowed includes and default image of the pipelines of a project */
  readonly 'GET /v1/pipeline-settings': {
    readonly query?: {
      /** The project. Default: the project of the calling job, or the only project of the token, or else `default`. */
      readonly project?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: PipelineSettingsView;
  };
  /** Get an event of a repository */
  readonly 'GET /v1/repository-events/:id': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: RepositoryEventView;
  };
  /** List the last successful deployment of each environment */
  readonly 'GET /v1/deployments': {
    readonly query?: {
      readonly project?: string | undefined;
      readonly repository?: string | undefined;
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly DeploymentView[];
      readonly nextCursor: string | null;
    };
  };
  /** List the GitLab servers whose jobs the cluster runs */
  readonly 'GET /v1/gitlab-connections': {
    readonly query?: {
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly GitlabConnectionView[];
      readonly nextCursor: string | null;
    };
  };
  /** List the stages and jobs of a pipeline, including those that have not started; also needs blobs:read */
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
      /** Only pipelines with this number. Each project numbers its pipelines separately. */
      readonly number?: number | string | undefined;
      readonly repository?: string | undefined;
      readonly ref?: string | undefined;
      /** Only pipelines whose commit is or begins with this text. */
      readonly commit?: string | undefined;
      /** Only pipelines whose origin is or begins with this text. */
      readonly origin?: string | undefined;
      readonly status?: string | readonly string[] | undefined;
      /** Only pipelines that this job has started. */
      readonly job?: string | undefined;
      /** Only items that have this name or short id, or whose id begins with this text. */
      readonly search?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly PipelineView[];
      readonly nextCursor: string | null;
    };
  };
  /** List the connected repositories */
  readonly 'GET /v1/repositories': {
    readonly query?: {
      readonly project?: string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly RepositoryView[];
      readonly nextCursor: string | null;
    };
  };
  /** List the latest deliveries and other events of a repository, and what each has started */
  readonly 'GET /v1/repositories/:id/events': {
    readonly params: {
      readonly id: string;
    };
    readonly query?: {
      /** The size of the page, at most 1000. */
      readonly limit?: number | string | undefined;
      /** The consistency of the read. `stale` answers immediately from the replica of this node, which may be out of date. */
      readonly consistency?: 'linearizable' | 'stale' | undefined;
    };
    readonly answer: {
      readonly items: readonly RepositoryEventView[];
      readonly nextCursor: string | null;
    };
  };
  /** Start a manual job; the pipeline continues with the rights of the caller */
  readonly 'POST /v1/pipelines/:id/play': {
    readonly params: {
      readonly id: string;
    };
    readonly body: {
      /** The full name of a job, such as `deploy > test`, or the name of its `parallel` definition. */
      readonly job: string;
      readonly variables?: Readonly<Record<string, string>> | undefined;
    };
    readonly answer: StartedJobsView;
  };
  /** Continue a pipeline with the rights of the caller, even one that version 0.2 started */
  readonly 'POST /v1/pipelines/:id/resume': {
    readonly params: {
      readonly id: string;
    };
    readonly body?: {
      /** Whether to resume the pipeline even if it has ended. Jobs that a cancellation kept from starting then run. No job is repeated. */
      readonly reopen?: boolean | undefined;
      /** The details of a pipeline that version 0.2 started, taken from its plan. Ignored for other pipelines. */
      readonly adopt?:
        | {
            readonly commit?: string | undefined;
            readonly ref?: string | undefined;
            /** The event that started the pipeline, as in `CI_PIPELINE_SOURCE`. */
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
      /** The jobs to run again. Default: all that failed or were cancelled; manual jobs then wait to be played again. */
      readonly jobs?: readonly string[] | undefined;
    };
    readonly answer: StartedJobsView;
  };
  /** Try again to start the pipeline of an event that has failed */
  readonly 'POST /v1/repository-events/:id/retry': {
    readonly params: {
      readonly id: string;
    };
    readonly answer: RepositoryEventView;
  };
  /** Start a pipeline for the commit at which a branch or tag of a repository is now */
  readonly 'POST /v1/repositories/:id/events': {
    readonly params: {
      readonly id: string;
    };
    readonly body: {
      /** A new UUID for the event. A request that is repeated with it starts nothing more. */
      readonly id: string;
      /** The ref, such as `refs/heads/main`. */
      readonly ref: string;
      readonly variables?: Readonly<Record<string, string>> | undefined;
    };
    readonly answer: RepositoryEventView;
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
      /** The image for jobs that specify none. Needs cluster level 5. */
      readonly defaultImage?: string | undefined;
      /** The jobs of this server may use `docker:dind`, which makes them root on their machines. */
      readonly privileged?: true | undefined;
      /** The runner token from the server (`glrt-…`). */
      readonly token: string;
      /** The maximum number of jobs from this server that are in the cluster at a time. */
      readonly maxJobs?: number | undefined;
      /** Fields of the job spec that apply to all jobs from this server. Jobs without an image run in a sandbox. */
      readonly job?:
        | {
            /** The project of the job. Default: the project of a team's token, or else `default`. */
            readonly project?: string | undefined;
            /** The queue that the job waits in. Default: `default`. */
            readonly queue?: string | undefined;
            /** The resources that the job needs. Default: one processor. */
            readonly resources?: JobResources | undefined;
            /** Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit. */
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
            /** The priority of the job, from 0 to 100; higher priorities run first. */
            readonly priority?: number | undefined;
            /** When the job is retried. With `never`, it has at most one attempt, even if its machine is lost. */
            readonly retry?: 'never' | JobRetry | undefined;
            /** How the job is isolated. A `process` sees the machine as any process does. A `sandbox` sees a read-only system, its own files and its own processes. By default, the queue or the machine decides. */
            readonly isolation?: 'process' | 'sandbox' | undefined;
            /** Network access of a job in a sandbox or an image: `outgoing` (default), or `none`, which allows only the API of the cluster. */
            readonly network?: 'outgoing' | 'none' | undefined;
            /** What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may. */
            readonly access?: 'own' | 'project' | undefined;
          }
        | undefined;
    };
    readonly answer: GitlabConnectionView;
  };
}

import { logsAccount } from '../../../node/blobs/local/stored-keeping.ts';
import { PIPELINE_RETENTION } from '../../../layers/gitlab/pipelines/run/record.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { CACHE_SPACE, PIPELINE_SPACE } from '../../../src/content/content-name.ts';
import { UNNAMED_CACHE_KEPT_MS } from '../../../src/jobs/caches.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { groupId } from '../../src/builders.ts';
import { createPipeline, ownSecret } from '../../src/pipeline-builders.ts';
import { createTestRun } from '../../src/test-run-builders.ts';
import { Builds } from './builds.ts';
import { DAY, HOUR, MB, MINUTE } from './company.ts';
import { type Content, fileOf, folderOf } from './content.ts';
import { Images } from './images.ts';
import type { PlannedJob, Team } from './team.ts';

const REPOSITORY_BYTES = 100 * MB;
const ARTIFACT_BYTES = 100 * MB;
const CACHE_BYTES = 50 * MB;
const CACHE_TTL_MS = 30 * DAY;
const TEST_JOBS = 7;
/** Half of the pipelines are those of the main branch. Any other branch has about this many. */
const PIPELINES_PER_BRANCH = 4;
/** Some pipelines wait for hours before their last stage, as for a resource group or a delayed job. */
const LONG_WAIT_PROBABILITY = 1 / 10;

/** The `expire_in` of the short-lived artifacts. */
export const EXPIRE_IN_MS = HOUR;

/** What can be seen of a pipeline after its end. */
export interface History {
  readonly id: GroupId;
  readonly createdAt: number;
  readonly jobs: number;
  readonly testRun: string;
  /** The pipeline's plan, logs and test results. */
  readonly records: readonly Content[];
}

interface Run {
  readonly id: GroupId;
  readonly commit: string;
  readonly plan: Content;
  readonly sources: Content;
}

/** A team's pipelines, with the commands and blobs of `startPipeline` and of the controller. */
export class Pipelines {
  readonly builds: Builds;
  readonly images: Images;
  readonly #team: Team;
  #branch = 0;

  constructor(team: Team) {
    this.#team = team;
    this.builds = new Builds(team);
    this.images = new Images(team);
  }

  /** Runs ten jobs in three stages, a build and a push. @throws what the member refuses, after the pipeline has failed */
  async run(): Promise<History> {
    const createdAt = Date.now();
    const run = await this.#create();
    try {
      const records = await this.#runStages(run);
      await this.#end(run, 'success');
      return { id: run.id, createdAt, jobs: TEST_JOBS + 3, testRun: run.commit, records: [run.plan, ...records] };
    } catch (error) {
      await this.#end(run, 'failed');
      throw error;
    }
  }

  async #create(): Promise<Run> {
    const team = this.#team;
    const { project, habits, world } = team;
    const number = world.nextNumber();
    const commit = `commit-${number}`;
    const repository = fileOf('sources', `repository of ${project}`, REPOSITORY_BYTES);
    const sources = folderOf('sources', [repository, fileOf('sources', commit, habits.commitBytes)]);
    const plan = fileOf('logs', `plan ${commit}`, MB / 100);
    await team.store(sources);
    await this.#storeLog(plan);
    for (const content of [plan, sources]) {
      await team.setNames([team.nameFor(PIPELINE_SPACE, content.name, content, LIMITS.pipelineTtlMs)]);
    }
    await team.propose({
      ...createPipeline(number, { project, record: plan.name }),
      sources: [sources.name],
      secrets: [{ name: ownSecret(number), sealed: 'x'.repeat(200) }],
      idempotency: { key: commit, bodyHash: commit },
    });
    return { id: groupId(number), commit, plan, sources };
  }

  /** @returns the logs and the results of the tests */
  async #runStages(run: Run): Promise<readonly Content[]> {
    const { chance, world } = this.#team;
    const { commit, sources } = run;
    const program = folderOf('artifacts', [fileOf('artifacts', `program ${commit}`, ARTIFACT_BYTES)]);
    const objects = folderOf('artifacts', [fileOf('short-lived artifacts', `objects ${commit}`, ARTIFACT_BYTES)]);
    const buildLog = await this.#runStage(run, 'build', sources, [
      { outputs: program },
      { outputs: objects, spec: { outputsRetention: `${EXPIRE_IN_MS}ms` } },
    ]);
    await this.#replaceCache(commit);
    await this.builds.build();
    const tests = Array.from({ length: TEST_JOBS }, () => ({}));
    const testLog = await this.#runStage(run, 'test', folderOf('sources', [sources, program]), tests);
    const results = await this.#recordTests(run);
    if (chance.happens(LONG_WAIT_PROBABILITY)) await world.sleep(chance.between(HOUR, 12 * HOUR));
    const deployLog = await this.#runStage(run, 'deploy', folderOf('sources', [sources, program, objects]), [{}]);
    this.images.pullNewest();
    await this.images.push(commit);
    return [buildLog, testLog, results, deployLog];
  }

  /** The controller has no copy of the sources or the artifacts, and uploads only the folder that joins them. */
  async #runStage(
    { id, commit, plan }: Run,
    stage: string,
    inputs: Content,
    jobs: readonly { readonly outputs?: Content; readonly spec?: Partial<JobSpec> }[],
  ): Promise<Content> {
    const team = this.#team;
    await team.world.sleep(team.chance.between(0, MINUTE));
    team.need(plan);
    await team.store({ ...inputs, blobs: [inputs.root] });
    team.need(inputs);
    const common = { group: id, retention: PIPELINE_RETENTION };
    await team.runJobs(
      jobs.map((job): PlannedJob => ({ ...job, kind: 'pipelineJob', inputs, spec: { ...common, ...job.spec } })),
    );
    const log = fileOf('logs', `log ${commit} ${stage}`, MB / 10);
    await this.#storeLog(log);
    return log;
  }

  async #storeLog(content: Content): Promise<void> {
    await this.#team.store(content, Date.now() + LIMITS.pipelineTtlMs, logsAccount(this.#team.project));
  }

  async #replaceCache(commit: string): Promise<void> {
    const team = this.#team;
    if (team.chance.happens(1 / (2 * PIPELINES_PER_BRANCH))) this.#branch += 1;
    const key = team.chance.happens(1 / 2) ? 'main' : `branch-${this.#branch}`;
    const cache = folderOf('caches', [fileOf('caches', `cache ${commit}`, CACHE_BYTES)]);
    await team.store(cache, Date.now() + UNNAMED_CACHE_KEPT_MS);
    await team.setNames([team.nameFor(CACHE_SPACE, key, cache, CACHE_TTL_MS)]);
  }

  async #recordTests({ id, commit }: Run): Promise<Content> {
    const team = this.#team;
    const cases = folderOf('test results', [fileOf('test results', `cases ${commit}`, MB / 10)]);
    await team.store(cases);
    const results = { digest: cases.name, bytes: cases.bytes, reports: [] };
    await team.propose(createTestRun(commit, { project: team.project, pipeline: id }, { result: 'passed', results }));
    return cases;
  }

  async #end({ id }: Run, status: 'success' | 'failed'): Promise<void> {
    const { member, tally } = this.#team.world;
    const asOf = member.replica.applier.applied;
    await member.run(SYSTEM, [{ kind: 'notePipeline', id, epoch: 0, asOf, status, counts: {}, problem: null }]);
    tally.add(status === 'success' ? 'pipelines' : 'pipelines that were refused');
  }
}

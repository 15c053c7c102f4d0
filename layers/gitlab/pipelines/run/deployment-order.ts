import { isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import { SHORT_COMMIT_LENGTH } from '../../../../src/api/wording/describe-repository-event.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shorten } from '../../../../src/base/text.ts';
import type { PipelineView } from '../../api/pipeline-view.ts';
import { ENVIRONMENT_LABELS } from '../../rules/pipelines/deployment.ts';
import { hashJobPath, hasStarted, type PipelineJobState } from './pipeline-state.ts';
import { PIPELINE_LABELS } from './record.ts';
import type { StoredRun } from './stored-run.ts';

// The pipelines of one ref of a connected repository deploy to an environment in the order of their commits, even if the
// tests of an older one take longer. A deployment waits for the submitted ones of older commits, and is refused once a
// newer commit has submitted its own.

/** A job that deploys another commit of the same ref to the same environment. */
interface Rival {
  readonly pipeline: PipelineView;
  readonly job: JobView;
  readonly isNewer: boolean;
}

/** Keeps one due job in that order. */
export class DeploymentOrder {
  readonly #run: StoredRun;
  readonly #environment: string;

  /** Returns null unless the job is such a deployment. A user who starts it by its name may want to go back. */
  static of(run: StoredRun, job: Pick<PipelineJobState, 'planned' | 'path' | 'generation'>): DeploymentOrder | null {
    const { environment, when } = job.planned;
    if (run.record.event === undefined || environment?.action !== 'start') return null;
    const play = run.decisions.played[hashJobPath(job.path)];
    const isByName = when === 'manual' || (play?.generation === job.generation && play.isByName === true);
    return isByName ? null : new DeploymentOrder(run, environment.name);
  }

  private constructor(run: StoredRun, environment: string) {
    this.#run = run;
    this.#environment = environment;
  }

  /**
   * Returns the ids of the jobs that this one must wait for.
   * @throws Rejection `wrongState` if it is outdated
   */
  async predecessors(): Promise<readonly string[]> {
    const rivals = await this.#rivals();
    const newer = rivals.find(({ isNewer }) => isNewer)?.pipeline.commit?.slice(0, SHORT_COMMIT_LENGTH);
    if (newer === undefined) return rivals.map(({ job }) => job.id);
    const problem = `the newer commit ${newer} is deployed to ${this.#environment}, or on its way`;
    throw new Rejection('wrongState', `${problem}; to go back to this commit, retry the job by its name`);
  }

  /** Cancels the submitted job if a newer one was submitted at the same moment, so that neither has seen the other. */
  async withdrawIfOvertaken(submitted: JobView): Promise<void> {
    const waitsForIt = ({ spec }: JobView): boolean => spec.dependsOn?.some(({ job }) => job === submitted.id) === true;
    const isOvertaken = (await this.#rivals()).some(({ isNewer, job }) => isNewer && !waitsForIt(job));
    if (isOvertaken) await this.#run.cancelJob(submitted.id);
  }

  /** Returns the unfinished deployments of other commits, and those of newer ones that have started. */
  async #rivals(): Promise<readonly Rival[]> {
    const { client, group } = this.#run;
    const own = await client.pipelines.get(group.id);
    const query = { project: own.project, origin: own.origin ?? undefined, limit: LIMITS.listMax };
    const label = [`${ENVIRONMENT_LABELS.name}=${shorten(this.#environment)}`];
    const rivals: Rival[] = [];
    for (const pipeline of (await client.pipelines.list(query)).items) {
      const isNewer = pipeline.createdAt > own.createdAt;
      if (pipeline.event === undefined || pipeline.commit === own.commit) continue;
      if (!isNewer && pipeline.status !== 'running') continue;
      for await (const job of client.jobs.all({ group: pipeline.id, label })) {
        const counts = !isFinalView(job) || (isNewer && hasStarted(job));
        if (counts && isDeployment(job)) rivals.push({ pipeline, job, isNewer });
      }
    }
    return rivals;
  }
}

function isDeployment({ parent, spec: { labels = {}, commandLine } }: JobView): boolean {
  // The placeholder of a job that cannot start has neither a script nor a child.
  const isReal = commandLine === true || labels[PIPELINE_LABELS.child] !== undefined;
  return parent === null && isReal && labels[ENVIRONMENT_LABELS.action] === undefined;
}

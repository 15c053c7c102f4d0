import { hash } from 'node:crypto';
import { Rejection } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { type BlobName, formatName, parseName } from '../../../src/content/cas/digest.ts';
import { clusterImage, isClusterOnly, mirroredImage } from '../../../src/content/images/image-name.ts';
import { isFinal, type Job } from '../../../src/jobs/job.ts';
import { keyText } from '../../../src/jobs/reuse-key.ts';
import type { KeyFacts, ResultKey } from '../../../src/jobs/reuse.ts';
import { type ClusterState, memoryRuleOf } from '../../../src/state/index.ts';
import { secretsOf, secretsVersionOf } from '../../../src/state/member.ts';
import type { ReuseContent } from '../../blobs/index.ts';
import { VERSION } from '../../platform/version.ts';
import { fullImageName, type ImageNames, imagesWantedBy } from '../../worker/index.ts';
import type { MirroredImages } from '../blobs/mirrored-images.ts';
import { mentionsToken } from '../identity/token-service.ts';
import { revealSecret, type SecretSealer } from '../secrets/sealer.ts';

export interface JobKeysDependencies {
  readonly replica: { readonly state: ClusterState; readonly applier: { readonly applied: number } };
  readonly jobs: { find(id: JobId): Promise<Job | null> };
  readonly content: Pick<ReuseContent, 'findFolder'>;
  readonly sealer: Pick<SecretSealer, 'open' | 'fingerprint'>;
  readonly images: ImageNames;
  readonly mirror: Pick<MirroredImages, 'has' | 'manifest'>;
}

const LOST_PROTECTION =
  'it works for a job of a protected ref, but is not protected: its pipeline has another ref or local changes, or a job lacks `access: project`';
const OTHER_TOKEN = 'it gets a token of this cluster besides its own, which reaches jobs and files outside of its key';

/** Computes the keys of jobs whose dependencies have ended. */
export class JobKeys {
  readonly #dependencies: JobKeysDependencies;

  constructor(dependencies: JobKeysDependencies) {
    this.#dependencies = dependencies;
  }

  /** @throws Rejection or Fault, whose message says what is unknown. The job can still run */
  async keyOf(job: Job): Promise<ResultKey> {
    const { state, applier } = this.#dependencies.replica;
    const { spec, plan, schedule } = job;
    if (schedule !== undefined)
      throw new Rejection(
        'notSupported',
        'the job of a schedule gets the time at which it is due, so no other is equal',
      );
    // Such a job would get the results of unprotected refs.
    if (job.belowProtectedRef && !job.hasProtectedResults) throw new Rejection('notSupported', LOST_PROTECTION);
    // These values are read before the first await, so that they belong to one state.
    const moment = { readAt: applier.applied, secretsVersion: secretsVersionOf(state, job) };
    const secrets = Object.fromEntries(
      secretsOf(spec).map(({ name }) => [name, this.#fingerprint(plan.project, name)]),
    );
    // The credentials of images count too, because the job can pass them to its children.
    const visible = [JSON.stringify(spec), ...secretsOf(spec).map(({ name }) => this.#reveal(plan.project, name))];
    if (visible.some((text) => mentionsToken(state, text))) throw new Rejection('notSupported', OTHER_TOKEN);
    const memoryRule = memoryRuleOf(state, plan.queue);
    const [outputs, images] = await Promise.all([
      Promise.all((spec.inputs?.outputsOf ?? []).map(({ job: id, path }) => this.#outputsOf(id, path))),
      Promise.all(imagesWantedBy(job).map((image) => this.#withDigest(image, plan.project))),
    ]);
    const facts: KeyFacts = { outputs, images, secrets, memoryRule, version: spec.commandLine ? VERSION : null };
    return { hash: hash('sha256', keyText(spec, facts)), facts, ...moment };
  }

  #fingerprint(project: string, name: string): string {
    return this.#dependencies.sealer.fingerprint({ project, name }, this.#reveal(project, name));
  }

  #reveal(project: string, name: string): string {
    const { replica, sealer } = this.#dependencies;
    const revealed = revealSecret({ state: replica.state, sealer }, { project, name });
    if (revealed.kind === 'missing') throw new Rejection('unknownSecret', revealed.reason);
    return revealed.value;
  }

  async #outputsOf(id: JobId, path: string | undefined): Promise<string | null> {
    const { jobs, content } = this.#dependencies;
    const job = await jobs.find(id);
    if (job === null) throw new Rejection('notFound', `the job ${id}, whose outputs are its inputs, is no longer kept`);
    if (!isFinal(job)) throw new Rejection('wrongState', `the job ${id}, whose outputs are its inputs, runs again`);
    const root = job.past.at(-1)?.outputs?.rootDigest ?? null;
    if (root === null || path === undefined) return root;
    const folder = await content.findFolder(parseName(root), path);
    return folder && formatName(folder);
  }

  /** Returns the name of an image with its digest. It looks for the image in the same places as a machine does. */
  async #withDigest(
    { name, credentials }: { readonly name: string; readonly credentials: string | undefined },
    project: string,
  ): Promise<string> {
    const pushed = await this.#findPushed(name);
    if (name.includes('@')) return name;
    if (pushed !== null) return `${name}@${formatName(pushed)}`;
    const { mirror } = this.#dependencies;
    const { repository, reference } = mirroredImage(fullImageName(name));
    if (credentials !== undefined || !mirror.has(repository.registry)) {
      const remedy = 'name it by its digest, push it to the cluster, or let the cluster mirror its registry';
      throw new Rejection('notSupported', `the cluster cannot know which image ${name} is: ${remedy}`);
    }
    return `${name}@${formatName((await mirror.manifest(repository, reference, project)).name)}`;
  }

  /** Finds an image in the cluster's registry. That counts as a use, so an image that only hits need does not expire. */
  async #findPushed(name: string): Promise<BlobName | null> {
    const wanted = clusterImage(name);
    if (wanted === null) return null;
    const { manifest, hasRepository } = await this.#dependencies.images.find(wanted.repository, wanted.reference);
    if (manifest === null && (isClusterOnly(name) || (hasRepository && !name.includes('@'))))
      throw new Rejection('notFound', `the registry of this cluster has no ${name}`);
    return manifest;
  }
}

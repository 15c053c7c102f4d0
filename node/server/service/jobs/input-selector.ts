import type { Identity } from '../../../../src/access/auth.ts';
import { allowsIn } from '../../../../src/access/grants.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { type BlobName, formatName, parseName } from '../../../../src/content/cas/digest.ts';
import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { ReuseContent } from '../../../blobs/index.ts';

/**
 * Applies `inputs.only` to the specs of one request. The job is stored with the root of the selected files, so that
 * neither its machine nor its token can reach the others, and no other part of the cluster has to know the patterns.
 */
export class InputSelector {
  readonly #content: Pick<ReuseContent, 'select'>;
  readonly #identity: Identity;
  /** The selections so far. The jobs of a map all have the same one. */
  readonly #selected = new Map<string, Promise<BlobName>>();

  constructor(content: Pick<ReuseContent, 'select'>, identity: Identity) {
    this.#content = content;
    this.#identity = identity;
  }

  /** @throws Rejection `forbidden`; as `ReuseContent.select` */
  async select(spec: JobSpec): Promise<JobSpec> {
    const { inputs, project = DEFAULT_NAME } = spec;
    if (inputs?.only === undefined || inputs.rootDigest === undefined) return spec;
    // `apply` checks this too, but by then the new folders are stored and charged to the project.
    if (!allowsIn(this.#identity, 'jobs:write', project))
      throw new Rejection('forbidden', 'this needs the scope jobs:write in the project of the job');
    const selection = { root: parseName(inputs.rootDigest), base: inputs.subtree?.path ?? '', patterns: inputs.only };
    const root = await this.#selected.getOrInsertComputed(JSON.stringify([selection, project]), () =>
      this.#content.select(selection, project),
    );
    return { ...spec, inputs: { ...inputs, rootDigest: formatName(root) } };
  }
}

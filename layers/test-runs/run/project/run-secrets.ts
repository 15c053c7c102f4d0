import type { JobView } from '../../../../src/api/views/views.ts';
import { MASKED_VARIABLES } from '../../../../src/jobs/masked-variables.ts';
import { readTextOrEmpty } from '../../../../node/platform/fs/files.ts';
import { IDENTITY_TOKEN_START, MaskedTexts, SecretMask } from '../../../../node/platform/secret-mask.ts';

/** The secrets that tests may print: those of the workers, and those of the job in which the run was started. */
export class RunSecrets {
  readonly #texts = new MaskedTexts([], [IDENTITY_TOKEN_START]);
  readonly #values = new Set<string>();
  /** The variables of this process that hold a secret of its job, or name a file with one. */
  readonly names: readonly string[];

  /** @param job null outside of a job, or if the cluster does not know it */
  constructor(env: NodeJS.ProcessEnv, job: Pick<JobView, 'spec'> | null) {
    const listed = (env[MASKED_VARIABLES] ?? '').split(' ').filter((word) => word !== '');
    const words = [...(job?.spec.secrets ?? []), ...listed].map((word) => word.split(':'));
    this.names = words.map(([name = '']) => name);
    // The script of the job may have removed the file, and then no test can read it either.
    this.add(
      words.map(([name = '', kind]) => (kind === 'file' ? readTextOrEmpty(env[name] ?? '') : (env[name] ?? ''))),
    );
    if (job !== null || env['QUORATE_JOB_ID']) this.add([env['QUORATE_TOKEN'] ?? '']);
  }

  add(values: readonly string[]): void {
    for (const value of values) {
      if (!this.#values.has(value)) this.#texts.add(value);
      this.#values.add(value);
    }
  }

  mask(text: string): string {
    if (this.#values.size === 0) return text;
    const mask = this.streamMask();
    return Buffer.concat([mask.push(Buffer.from(text)), mask.end()]).toString();
  }

  streamMask(): SecretMask {
    return new SecretMask(this.#texts);
  }

  /** Returns whether the text contains one of the secrets. */
  areIn(text: string): boolean {
    return this.mask(text) !== text.toWellFormed() && this.#values.size > 0;
  }
}

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { runnerRoot } from '../../platform/attempts/attempt-layout.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import { messageOf } from './file-failures.ts';

export interface JobCommandLineDependencies {
  /** As `installCommandLine`. */
  readonly install: (folder: string) => Promise<void>;
  readonly warnings: Pick<NodeWarnings, 'set'>;
}

/**
 * The `quorate` command for the jobs of this machine. It is installed when the first job asks for it after the start of
 * the node, always in the same folder: jobs that outlive a restart have that in their PATH, or mounted.
 */
export class JobCommandLine {
  readonly #dependencies: JobCommandLineDependencies;
  readonly #folder: string;
  #isInstalled = false;
  #installing: Promise<void> | null = null;

  constructor(dependencies: JobCommandLineDependencies, { dataDir }: { readonly dataDir: string }) {
    this.#dependencies = dependencies;
    this.#folder = resolve(runnerRoot(dataDir), 'command-line');
  }

  /** Never rejects. @returns the folder, or null if the job has to run without the command */
  async prepare(): Promise<string | null> {
    if (this.#isInstalled && existsSync(this.#folder)) return this.#folder;
    this.#installing ??= this.#install().finally(() => (this.#installing = null));
    await this.#installing;
    return this.#isInstalled ? this.#folder : null;
  }

  async #install(): Promise<void> {
    const { install, warnings } = this.#dependencies;
    this.#isInstalled = false;
    try {
      await install(this.#folder);
      this.#isInstalled = true;
      warnings.set('commandLineMissing', null);
    } catch (error) {
      warnings.set(
        'commandLineMissing',
        `jobs start without the command line, which could not be installed: ${messageOf(error)}`,
      );
    }
  }
}

import { levelHas } from '../../../../src/base/features.ts';
import { namesOfPath } from '../../../../src/jobs/caches.ts';
import { BUILDS_FOLDER } from '../../../../src/jobs/isolation.ts';
import { type CiJob, hasHooks } from './ci-job.ts';
import type { CiJobSettings } from './settings.ts';

/** Where a job has its project. */
export interface ProjectFolder {
  /** The path relative to the work folder, such as `builds/GROUP/PROJECT`. */
  readonly path: string;
  /**
   * Whether the machine puts the uploaded checkout there. Otherwise the script moves the checkout, which may copy
   * every file if the machine does not run as root.
   */
  readonly getsCheckout: boolean;
  /** Whether the job asks for `CI_BUILDS_DIR` to be `/builds`. */
  readonly isMounted: boolean;
}

/** The maximum length of a folder's name. It is below the limits of file systems, and leaves room for `.tmp`. */
const NAME_LENGTH_MAX = 200;

export function projectFolderOf(job: CiJob, settings: CiJobSettings, level: number): ProjectFolder {
  const path = [BUILDS_FOLDER, settings.clonePath ?? safePath(job.projectPath)].filter((part) => part !== '').join('/');
  // Do not mount `/builds` if it is the project's folder itself: the script may replace that folder, and a mount point
  // cannot be replaced.
  const isMounted = levelHas(level, 'spec.buildsFolder') && path !== BUILDS_FOLDER;
  const isUploaded = job.sources.kind === 'uploaded' && settings.needsSources;
  // A job with hooks does not get the checkout in advance, because a hook expects to find no sources yet.
  return { path, isMounted, getsCheckout: isUploaded && !hasHooks(job) && levelHas(level, 'spec.inputs.subtree') };
}

/**
 * Converts the path of a project to a safe relative path. A repository without a remote is named after its folder,
 * which may contain characters that GitLab does not allow.
 */
function safePath(path: string): string {
  const names = namesOfPath(path).filter((name) => name !== '..');
  return names.map((name) => name.replaceAll(/[^\w.+-]/g, '-').slice(0, NAME_LENGTH_MAX)).join('/') || 'project';
}

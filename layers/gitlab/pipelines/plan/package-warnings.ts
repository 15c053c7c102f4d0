import type { ConfigProblem } from '../config/problem.ts';
import type { Definitions } from './definitions.ts';
import { Findings } from './findings.ts';
import type { PlannedJob } from './plan.ts';

/** Matches a command that changes the packages of a Linux system, and captures its program. */
const PACKAGE_COMMAND =
  /(?<![\w.-])(apt-get|apt|apk|dnf|microdnf|yum|zypper|pacman)(?: +-\S+)* +(?:add|install|remove|update|upgrade|-S\w*)\b/;

/**
 * Returns a warning for each job that was written for an image, and would change the packages of the machine if it ran
 * without that image.
 */
export function packageWarnings(
  { config, jobs: definitions }: Definitions,
  jobs: readonly PlannedJob[],
): ConfigProblem[] {
  const warnings = new Findings(config);
  for (const job of jobs) {
    if (job.kind !== 'script' || job.image === null) continue;
    const [, program] = PACKAGE_COMMAND.exec([...job.script, ...job.afterScript].join('\n')) ?? [];
    if (program === undefined) continue;
    const path = definitions.get(job.definition)?.pathOf('image') ?? [job.definition];
    warnings.add(path, `with --no-images, ${program} runs on the machine itself instead of in ${job.image.name}`);
  }
  return warnings.list();
}

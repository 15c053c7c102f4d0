import { withAction } from '../../node/cli/flags/define-command.ts';
import type { Layer } from '../../node/layer.ts';
import { GITLAB, PIPELINE } from './cli/pipeline-commands.ts';
import { REPO } from './cli/repo-commands.ts';

const PIPELINE_ADVICE = {
  alreadyFinal: 'if it did not succeed, `quorate pipeline retry ID` runs its failed jobs again',
  wrongState: 'check its jobs: quorate pipeline show ID',
  unknownGroup: 'list the existing ones: quorate pipeline list',
};

/** Pipelines from a `.gitlab-ci.yml`, jobs from GitLab servers, and gitlab-runner as a runner of the cluster. */
export const gitlab: Layer = {
  state: () => import('./state/index.ts'),
  api: () => import('./api/index.ts'),
  member: () => import('./member/index.ts'),
  needs: () => import('./member/pipeline-needs.ts'),
  traces: () => import('./member/pipeline-traces.ts'),
  commands: [
    { section: 'Get started', command: withAction(PIPELINE, () => import('./cli/pipeline.ts'), PIPELINE_ADVICE) },
    { section: 'Work', command: withAction(REPO, () => import('./cli/repo.ts')) },
    { section: 'Work', command: withAction(GITLAB, () => import('./cli/gitlab.ts')) },
  ],
  aliases: { 'pipeline status': 'pipeline show', 'gitlab set': 'gitlab connect', 'gitlab delete': 'gitlab disconnect' },
};

import { expect, it } from 'vitest';
import { needsRepository } from '../../../../../layers/gitlab/pipelines/run/needs-repository.ts';

it.each([
  'test -z "$(git status --porcelain)"',
  '/usr/bin/git -C src --no-pager diff --exit-code',
  'git \\\n  clean -nd',
  'git -c "user.name=a b" status',
  '$(GIT) diff',
  'subprocess.run(["git", "status"])',
  "spawnSync('git', ['diff'])",
  '"$GIT" check-ignore a.o',
])('notices %j', (code) => {
  expect(needsRepository(code)).toBe(true);
});

it.each(['apt-get install git curl', 'git clone $URL', 'git --version', 'legit status', 'git statusline'])(
  'ignores %j',
  (code) => {
    expect(needsRepository(code)).toBe(false);
  },
);

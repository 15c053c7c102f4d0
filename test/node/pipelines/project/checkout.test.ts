import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Checkout } from '../../../../node/pipelines/project/checkout.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';

it('has a history although a partial clone lacks the files of earlier commits', async () => {
  const { path, git, commit, write } = await projectFolder({ text: 'old' });
  commit();
  write({ text: 'new' });
  commit();
  git('config', 'uploadpack.allowFilter', 'true');
  git('clone', '--filter=blob:none', `file://${path}`, 'clone');
  git('-C', 'clone', 'remote', 'set-url', 'origin', join(path, 'absent'));
  await using checkout = await Checkout.open(join(path, 'clone'), null);
  expect((await checkout.history(20, null)).map((entry) => entry.path)).toContain('.git/shallow');
});

import { describe, expect, it } from 'vitest';
import { imagesOfAttempts } from '../../../../node/worker/images/image-eviction.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';

const JOB = '01a2d4ec-11c5-7088-93c5-917c03ea3397';

describe('the images of attempts', () => {
  it('are found beside an attempt that has a file in place of its container folder', async () => {
    const { path } = await projectFolder({
      [`${JOB}-1/container`]: '',
      [`${JOB}-2/container/images`]: 'first\nsecond',
      [`${JOB}-3/stdout`]: '',
    });
    expect(await imagesOfAttempts(path)).toEqual(new Set(['first', 'second']));
  });
});

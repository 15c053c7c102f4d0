import { expect, it } from 'vitest';
import { NamedImages } from '../../../../node/server/blobs/named-images.ts';
import { clusterImage } from '../../../../src/content/images/image-name.ts';
import { nameOfImage } from '../../../../src/content/images/repository.ts';
import type { Job } from '../../../../src/jobs/job.ts';
import { NO_FACTS, resultKey } from '../../../src/reuse-builders.ts';

it('the digest in the key of a job is needed until that job ends', () => {
  const pinned = `team/app:1@sha256:${'a'.repeat(64)}`;
  const { repository, reference } = clusterImage(pinned)!;
  const reuse = { kind: 'miss', key: resultKey({ facts: { ...NO_FACTS, images: [pinned] } }) };
  const images = new NamedImages();
  const isNeededWhen = (stage: object) => {
    images.followKeyOf({ id: 'j', ...stage, spec: { image: 'team/app:1', reuse: {} }, reuse } as unknown as Job);
    return images.has(nameOfImage(repository, reference));
  };
  expect(reference).toMatch(/^sha256:/);
  expect([{ state: 'queued' }, { state: 'running' }, { state: 'succeeded', finalAt: 0 }].map(isNeededWhen)).toEqual([
    true,
    true,
    false,
  ]);
});

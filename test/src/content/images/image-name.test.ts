import { describe, expect, it } from 'vitest';
import { clusterImage } from '../../../../src/content/images/image-name.ts';
import { nameOfImage, repositoryOf } from '../../../../src/content/images/repository.ts';

const HASH = `sha256:${'a'.repeat(64)}`;

describe('the image that a job names', () => {
  it.each([
    ['team/app', 'team', 'app:latest'],
    ['team/app:1', 'team', 'app:1'],
    ['team/sub/app:v1.2', 'team', 'sub/app:v1.2'],
    [`team/app@${HASH}`, 'team', `app@${HASH}`],
    [`team/app:1@${HASH}`, 'team', `app@${HASH}`],
    ['default/app:1', 'default', 'app:1'],
  ])('%s may be in the registry of the cluster', (image, project, name) => {
    const { repository, reference } = clusterImage(image)!;
    expect(nameOfImage(repository, reference)).toEqual({ space: 'image', project, name });
  });

  it.each([
    'debian',
    'debian:12',
    `debian@${HASH}`,
    'localhost/app:1',
    'registry.example.com/team/app',
    'host:5000/app',
  ])('%s is from another registry', (image) => expect(clusterImage(image)).toBeNull());

  it('is pushed without a project into the default one', () => {
    expect(nameOfImage(repositoryOf('app'), '1')).toEqual(nameOfImage(repositoryOf('default/app'), '1'));
  });
});

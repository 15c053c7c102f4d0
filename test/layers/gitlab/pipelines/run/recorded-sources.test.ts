import { describe, expect, it } from 'vitest';
import type { OtherSources, RepositoryFiles } from '../../../../../layers/gitlab/pipelines/config/config.ts';
import { reject } from '../../../../../layers/gitlab/pipelines/config/problem.ts';
import type { RecordedSources } from '../../../../../layers/gitlab/pipelines/run/record.ts';
import {
  NotRecorded,
  recordedOr,
  recordedSourcesOf,
  recordSources,
} from '../../../../../layers/gitlab/pipelines/run/recorded-sources.ts';

/** All its files have this text. */
function sourcesWith(text: string) {
  const repository: RepositoryFiles = {
    commit: { sha: text, ref: 'v1' },
    paths: async () => [text],
    read: async (path) => (path === 'absent' ? null : Buffer.from(text)),
  };
  const others: OtherSources = {
    project: async () => repository,
    component: async () => repository,
    remote: async (url) => (url.includes('forbidden') ? reject('not allowed') : Buffer.from(text)),
    template: async () => Buffer.from(text),
  };
  return { others, changes: async (ref: string | null) => [`${text} since ${ref}`] };
}

async function record(): Promise<RecordedSources> {
  const { others, changes, recorded } = recordSources(sourcesWith('old'));
  const project = await others.project('a/b', null);
  await Promise.all([project.read('file'), project.read('absent'), project.paths(), changes('main')]);
  await expect(others.remote('https://forbidden.example/a.yml')).rejects.toThrow('not allowed');
  return JSON.parse(JSON.stringify(recorded));
}

describe('recorded sources', () => {
  it('answer what was read before', async () => {
    const { others, changesSince } = recordedSourcesOf({ recorded: await record(), secrets: [] });
    const project = await others.project('a/b', null);
    expect(project.commit).toEqual({ sha: 'old', ref: 'v1' });
    expect(await project.paths()).toEqual(['old']);
    expect(await changesSince('main')).toEqual(['old since main']);
    expect(await project.read('file')).toEqual(Buffer.from('old'));
    expect(await project.read('absent')).toBeNull();
  });

  it('do not guess what was not read, or was refused', async () => {
    const { others, changesSince } = recordedSourcesOf({ recorded: await record(), secrets: [] });
    await expect((await others.project('a/b', null)).read('other')).rejects.toThrow(NotRecorded);
    await expect(others.project('a/b', 'v2')).rejects.toThrow(NotRecorded);
    await expect(others.remote('https://forbidden.example/a.yml')).rejects.toThrow(NotRecorded);
    await expect(changesSince('other')).rejects.toThrow(NotRecorded);
  });

  it('come before the sources of a later command', async () => {
    const { changes } = recordedOr({ recorded: await record() }, sourcesWith('new'));
    expect(await changes('main')).toEqual(['old since main']);
    expect(await changes('other')).toEqual(['new since other']);
  });
});

import { execFileSync } from 'node:child_process';
import { copyFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { describeAt } from '../../../../../node/blobs/trees/scan-folder.ts';
import { modificationTime } from '../../../../../node/worker/trees/inputs/file-kinds.ts';
import { listBytecode } from '../../../../../layers/test-runs/run/project/upload-project.ts';
import { needs } from '../../../../support/needs/needs.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

it(
  'sends bytecode that Python accepts in a job, and none that is stale or could become so',
  needs('python'),
  async () => {
    const project = await projectFolder({});
    const python = (code: string, folder = '.'): string =>
      execFileSync('python3', ['-ESc', code], { cwd: join(project.path, folder), encoding: 'utf8' }).trim();
    const folder = python('import sys; print("lib/python%d.%d/site-packages" % sys.version_info[:2])');
    const paths = [`${folder}/kept.py`, `${folder}/edited.py`] as const;
    const write = (path: string, text: string, time: number): void => {
      project.write({ [path]: `print("${text}")` });
      utimesSync(join(project.path, path), time, time);
    };
    for (const path of paths) write(path, 'old', 1);
    python('import kept, edited', folder);
    const files = { root: project.path, corrections: { environments: [{}] } };
    const request = { files, env: { XDG_CACHE_HOME: project.path }, workers: {}, framework: {} };
    const entries = paths.map((path) => describeAt(join(project.path, path), path));
    const list = (changes = {}) => listBytecode({ ...request, ...changes } as never, entries, project.path);
    expect(await list()).toHaveLength(2);
    expect(await list({ workers: { prepare: {} } })).toEqual([]);
    write(paths[1], 'new', 2);
    for (const entry of await list())
      if (entry.kind === 'file') copyFileSync(entry.source, join(project.path, entry.path));
    // Another text of the same size shows whether the source is compiled.
    for (const path of paths) write(path, 'new', modificationTime('shared'));
    expect(python('import kept, edited', folder)).toBe('old\nnew');
  },
);

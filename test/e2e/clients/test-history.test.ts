import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';

const cluster = useCluster({ size: 1 });

it('keeps each of many concurrent imports once, in its project', async () => {
  const { http } = await cluster().node(0).requireFile();
  const env = { QUORATE_URL: http, QUORATE_TOKEN: await cluster().adminToken() };
  const tests = (project: string, ...args: readonly string[]) =>
    startHere(['tests', ...args, '--project', project, '--suite', 'ü a/b', '--branch', 'fix/a', '--json'], env).ended;
  const { path, write } = await projectFolder({});
  const names = Array.from({ length: 10 }, (_, at) => `${at}`);
  for (const name of names) write({ [name]: `<testsuite><testcase name="a" time="${name}"/></testsuite>` });

  const imports = await Promise.all([...names, '0', '1'].map((name) => tests('team', 'import', join(path, name))));
  expect(imports.filter(({ code }) => code !== 0)).toEqual([]);
  expect(JSON.parse((await tests('team', 'slowest')).stdout)).toMatchObject({ attempts: 10, medianMs: 4000 });
  expect((await tests('other', 'slowest')).code).toBe(5);
});

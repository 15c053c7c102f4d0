import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import type { Detect, TestStep, TestStepResult } from '../../../layers/test-runs/run/frameworks/common/framework.ts';
import { stepScript } from '../../../layers/test-runs/run/workers/run-step.ts';
import { quote } from '../../../src/base/text.ts';
import { frameworkFor } from '../../layers/test-runs/run/frameworks/open-suite.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

/** Compiles and lists a suite with the real tool. */
export async function openSuite(detect: Detect, command: string, root: string) {
  const framework = await frameworkFor(detect, command, root);
  const build = quote((await projectFolder({})).path);
  const execute = async (step: TestStep): Promise<TestStepResult> => {
    const { path } = await projectFolder({});
    const input = stepScript(step, { project: quote(root), build, in: quote(join(path, 'in')), out: quote(path) });
    const { status, stdout } = spawnSync('sh', ['-s'], { input, encoding: 'utf8' });
    return { exitCode: status, output: stdout, folder: path, root };
  };
  const tests = await framework.readList(await execute(framework.list));
  const run = async (ids: RegExp) => {
    const batch = tests.filter(({ id }) => ids.test(id));
    const result = await execute(framework.run(batch));
    return { ...result, ...(await framework.readResults(batch, result)) };
  };
  return { ids: tests.map(({ id }) => id), run };
}

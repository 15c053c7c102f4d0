import { spawnSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { detectFramework } from '../../../../../layers/test-runs/run/detect-framework.ts';
import type {
  FrameworkRequest,
  TestStep,
  TestStepResult,
} from '../../../../../layers/test-runs/run/frameworks/common/framework.ts';
import { stepScript } from '../../../../../layers/test-runs/run/workers/run-step.ts';
import { quote } from '../../../../../src/base/text.ts';
import { qualifiedName, type Test } from '../../../../../src/testing/test.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

/** A project with these files, in which the steps of the detected framework really run. */
export async function suiteOf(
  files: Readonly<Record<string, string>>,
  command: readonly string[],
  options: Partial<FrameworkRequest> = {},
) {
  const root = realpathSync((await projectFolder(files)).path);
  const framework = await detectFramework({ command, folder: root, name: null, list: null, split: null, ...options });
  const execute = async (step: TestStep): Promise<TestStepResult> => {
    const { path } = await projectFolder({});
    const folder = join(path, 'out');
    const folders = { project: quote(root), build: quote(path), in: quote(join(path, 'in')), out: quote(folder) };
    const env = { PATH: process.env['PATH'], HOME: process.env['HOME'] };
    const { status, stdout } = spawnSync('sh', ['-s'], { input: stepScript(step, folders), env, encoding: 'utf8' });
    return { exitCode: status, output: stdout, folder, root };
  };
  const list = async () => framework.readList(await execute(framework.list));
  const run = async (tests?: readonly Test[]) => {
    const batch = tests ?? (await list());
    const step = await execute(framework.run(batch));
    const read = await framework.readResults(batch, step);
    const cases = batch.flatMap(({ id }) => read.results.get(id)?.cases ?? []);
    return { ...step, ...read, cases, summary: cases.map((one) => `${one.status} ${qualifiedName(one)}`) };
  };
  return { root, framework, execute, list, run };
}

export function succeeds(script: string): boolean {
  return spawnSync('sh', ['-c', script]).status === 0;
}

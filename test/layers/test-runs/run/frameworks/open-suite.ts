import assert from 'node:assert';
import type { Detect, TestStepResult } from '../../../../../layers/test-runs/run/frameworks/common/framework.ts';
import type { BatchResults } from '../../../../../src/testing/test.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

type Files = Readonly<Record<string, string>>;

export function requestFor(command: string, folder = '/project') {
  return { command: command.split(' '), folder, name: null, list: null, split: null };
}

export async function frameworkFor(detect: Detect, command: string, folder?: string) {
  const framework = await detect(requestFor(command, folder));
  assert(framework !== null);
  return framework;
}

/** The result of a step that has left these files. */
export async function recorded(exitCode: number | null, files: Files): Promise<TestStepResult> {
  return { exitCode, output: 'the output', folder: (await projectFolder(files)).path, root: '/project' };
}

export function casesOf({ results }: BatchResults): readonly string[] {
  return [...results.values()].flatMap(({ cases }) => cases.map((one) => `${one.suite}#${one.name} ${one.status}`));
}

import { expect } from 'vitest';
import { FinalParts } from '../../../layers/test-runs/run/dispatch/final-parts.ts';
import { shellWords } from '../../../layers/test-runs/run/frameworks/common/invocation.ts';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';

export interface FollowedScript {
  readonly files: Readonly<Record<string, string>>;
  /** The starts of frameworks, in their order. */
  readonly commands: readonly (readonly string[])[];
  /** The rest of the script. */
  readonly later: string;
  /** Absent: all tests pass. */
  readonly task?: 'report';
}

/**
 * Runs each unit as a batch in one copy of the project, and the last step and the rest of the script in another.
 * Expects what the script prints alone, and returns it.
 */
export async function compareFollowed({ files, commands, later, task }: FollowedScript): Promise<string> {
  const alone = await suiteOf(files, ['true']);
  const holder = await suiteOf(files, ['true']);
  for (const command of commands) {
    const { exitCode } = await alone.execute({ script: shellWords(command) });
    const worker = await suiteOf(files, command, { isFollowed: true });
    const units = Map.groupBy(await worker.list(), ({ id, unit = id }) => unit);
    expect(units.size).toBeGreaterThan(1);
    const parts = new FinalParts();
    for (const tests of units.values()) await parts.add((await worker.run(tests)).folder);
    const step = worker.framework[task ?? 'conclude']?.(parts.complete());
    expect(step?.writesReports).toBe(true);
    const last = await holder.execute(step ?? { script: '' });
    expect(last.exitCode, last.output).toBe(task === 'report' ? 0 : exitCode);
  }
  const [expected, actual] = await Array.fromAsync([alone, holder], async ({ execute, root }) => {
    const { exitCode, output } = await execute({ script: later });
    return `${output.replaceAll(root, '')}exit code ${exitCode}`;
  });
  expect(actual).toBe(expected);
  return actual ?? '';
}

/** Runs the first test of a command that a script follows, and returns what a later step prints on that worker. */
export async function afterOneBatch(
  files: FollowedScript['files'],
  command: readonly string[],
  later: string,
  before = '',
) {
  const suite = await suiteOf(files, command, { isFollowed: true });
  await suite.execute({ script: before });
  const { output } = await suite.run((await suite.list()).slice(0, 1));
  return { output, printed: (await suite.execute({ script: later })).output };
}

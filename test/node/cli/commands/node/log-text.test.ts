import { expect, it } from 'vitest';
import { textLog } from '../../../../../node/cli/commands/node/log-text.ts';
import { createLogger } from '../../../../../node/server/observability/logger.ts';

it('the log is shown on a terminal in short lines that no field can break', () => {
  const lines: string[] = [];
  const logger = createLogger('info', textLog({ write: (line) => lines.push(line) }));
  logger.info('started');
  logger.warn({ member: 'n1', forMs: 500, why: 'no\u001b[2J\nanswer', err: new Error('reset') }, 'a member is away');
  const id = '018f0000-0000-7000-8000-0000000000a1';
  logger.info({ jobs: [id, id], change: { id }, leader: null, detail: 'one\ntwo\u001b[2J' }, 'changed');
  expect(lines).toEqual([
    expect.stringMatching(/^\d\d:\d\d:\d\d info {2}started\n$/),
    expect.stringMatching(/^\d\d:\d\d:\d\d warn {2}a member is away: reset {2}member=n1 for=500ms why=".*answer"\n$/),
    expect.stringMatching(/changed: one two.* {2}jobs=000000a1,000000a1 change\.id=018f\S+a1\n$/),
  ]);
  expect(lines.join('')).not.toContain('\u001b');
});

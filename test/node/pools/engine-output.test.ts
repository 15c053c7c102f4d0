import { expect, it } from 'vitest';
import { lastError } from '../../../node/pools/engine-output.ts';

const JOB = '01a2be74-57a9-7492-bf96-eac33277f629';
const RECORD = JSON.stringify({ level: 40, job: JOB, project: 'other', msg: 'an input is missing' });

it.each([
  [`modules loaded\nThe worker w is up\n  data  /tmp\n${RECORD}\n`, ''],
  [`${RECORD.slice(9)}\nquorate: no member answers\n${RECORD.slice(0, -9)}`, 'quorate: no member answers'],
  [`quorate: cannot write attempts/${JOB}-1`, 'quorate: cannot write attempts/JOB-1'],
  ['sh: module: not found\n', 'sh: module: not found'],
])("quotes a worker's error, but not its log (%#)", (output, quoted) => {
  expect(lastError(output)).toBe(quoted);
});

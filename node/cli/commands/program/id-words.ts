import type { Argument, Option } from 'commander';
import { OBJECT_KINDS, type ObjectKind, shortId } from '../../../../src/base/object-names.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { listObjects } from '../../../../src/client/find-objects.ts';
import { UsageError } from '../../../client/usage-error.ts';

const OBJECTS_OFFERED = 100;
/** The shell does not react meanwhile. */
const ANSWER_MS = 3000;
/** Other users choose names, so none is offered that a shell would expand or a command would take for a flag. */
const PLAIN_WORD = /^\w[\w./+#-]*$/;

const KINDS_OF_FLAGS: Readonly<Record<string, ObjectKind>> = {
  '--job <ID>': 'job',
  '--parent <ID>': 'job',
  '--outputs-of <ID>': 'job',
  '--started-by <JOB>': 'job',
  '--group <ID>': 'group',
  '--pipeline <ID>': 'pipeline',
  '--runner <ID>': 'runner',
};

export function kindOfFlag({ flags, description }: Option): ObjectKind | undefined {
  // That of `events` takes an event.
  return flags === '--after <ID>' && description.includes('this job') ? 'job' : KINDS_OF_FLAGS[flags];
}

/** The help of an operand `ID` names its kind, as in "ID or name of the job". */
export function kindOfOperand(operand: Argument): ObjectKind | undefined {
  return operand.name() === 'ID' ? OBJECT_KINDS.find((kind) => operand.description.includes(`the ${kind}`)) : undefined;
}

/** The short ids and the names of the first objects in their list. */
export async function readIdWords(client: QuorateClient, noun: string): Promise<readonly string[]> {
  const kind = OBJECT_KINDS.find((one) => one === noun);
  if (kind === undefined) throw new UsageError(`--ids must be one of: ${OBJECT_KINDS.join(', ')}`);
  const words: string[][] = [];
  const call = { signal: AbortSignal.timeout(ANSWER_MS) };
  for await (const { id, name } of listObjects(client, kind, call, OBJECTS_OFFERED)) {
    if (words.push([shortId(id), name ?? '']) === OBJECTS_OFFERED) break;
  }
  return [...new Set(words.flat())].filter((word) => PLAIN_WORD.test(word));
}

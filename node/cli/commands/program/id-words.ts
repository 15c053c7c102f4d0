import type { Argument, Option } from 'commander';
import { OBJECT_KINDS, type ObjectKind, shortId } from '../../../../src/base/object-names.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { listObjects } from '../../../../src/client/find-objects.ts';
import { UsageError } from '../../../client/usage-error.ts';

const OBJECTS_OFFERED = 100;
/** How long to wait for the cluster. The shell does not respond to the user during this time. */
const ANSWER_MS = 3000;
/**
 * Matches the words that are safe to offer. Other users choose names, so a name is omitted if a shell would expand it
 * or a command would read it as a flag.
 */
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

/** Returns the kind of object whose id the flag accepts, if any. */
export function kindOfFlag({ flags, description }: Option): ObjectKind | undefined {
  // The `--after` of `quorate events` takes an event, not a job.
  return flags === '--after <ID>' && description.includes('this job') ? 'job' : KINDS_OF_FLAGS[flags];
}

/** Returns the kind of object that an operand `ID` accepts. Its help names the kind, as in "ID or name of the job". */
export function kindOfOperand(operand: Argument): ObjectKind | undefined {
  return operand.name() === 'ID' ? OBJECT_KINDS.find((kind) => operand.description.includes(`the ${kind}`)) : undefined;
}

/** Returns the short ids and the names of the first objects of a kind. */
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

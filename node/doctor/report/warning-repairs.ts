import type { AdviceView, NodeWarningView, WarningView } from '../../../src/api/views/views.ts';
import { LIMIT_GUIDE, limitNamedIn } from '../../../src/base/limit-guide.ts';
import type { NodeWarningCode } from '../../platform/node-warnings.ts';
import { withAlternatives, type SuggestedRepair, repair, type Severity, shellWord } from './finding.ts';

type Code = WarningView['code'] | AdviceView['code'] | NodeWarningCode | 'noMachineForTeams' | 'workersOutdated';
type Treatment = readonly [Severity, SuggestedRepair];

const DOCTOR_THERE = 'quorate doctor --data FOLDER';
const START = 'quorate up --data FOLDER';
const RESTART = 'restart that node';

const ASK_ITS_DOCTOR = repair('get the repair on its machine', DOCTOR_THERE);
const SHOW_STORAGE = repair('see what is full', 'quorate storage show');
const START_VOTERS = repair('start the missing voters', START);

/** The repair for a member that is down. */
export const START_MEMBER_REPAIR = repair('start it on its machine', START);
/** The repair for an unreachable member whose machine may be lost. `withMemberId` fills in its id. */
export const START_OR_REMOVE_REPAIR = withAlternatives(
  START_MEMBER_REPAIR,
  repair('remove the member, if its machine is lost; this needs a majority of the voters', 'quorate cluster remove ID'),
);

/** The repair for a node whose cluster key the other members refuse. */
export const REJOIN_REPAIR = repair(
  'if the key was rotated without that node, get a join token at another member, stop the node, and let it rejoin',
  'quorate cluster add',
  'quorate rejoin --data FOLDER --join TOKEN',
);

/** The severity and the repair for each code. In a command, ID is a placeholder for the warning's member. */
const TREATMENTS: Readonly<Record<Code, Treatment>> = {
  quorumLost: [
    'problem',
    withAlternatives(
      START_VOTERS,
      repair(
        'stop a remaining node and recover from it, but only if they are lost permanently',
        'quorate recover --data FOLDER',
      ),
    ),
  ],
  quorumAtRisk: [
    'warning',
    repair('start or remove the voters that are missing; if none is, add a machine', 'quorate cluster add'),
  ],
  stateDiffers: ['problem', repair('remove the members whose state is wrong', 'quorate cluster remove ID')],
  voterUnreachable: ['problem', START_OR_REMOVE_REPAIR],
  evenVoters: ['warning', repair('add a machine', 'quorate cluster add')],
  wishPending: [
    'warning',
    withAlternatives(START_VOTERS, repair('withdraw the request', 'quorate cluster release ID')),
  ],
  runnerPaused: ['problem', repair('check its machine; it continues by itself after the repair', DOCTOR_THERE)],
  heldByParents: ['problem', repair('see what a child waits for, and cancel a parent', 'quorate explain JOB')],
  clockWrong: ['problem', repair('synchronise the clock of that machine', 'sudo timedatectl set-ntp true')],
  noMachineForTeams: [
    'warning',
    repair(
      'add that isolation to the --isolation of a machine, or if it is allowed already, see what is missing',
      DOCTOR_THERE,
    ),
  ],
  rootJobs: ['warning', ASK_ITS_DOCTOR],
  limitsNotEnforced: ['warning', ASK_ITS_DOCTOR],
  isolationMissing: ['problem', ASK_ITS_DOCTOR],
  sandboxPathMissing: ['problem', ASK_ITS_DOCTOR],
  keyInSandbox: ['problem', ASK_ITS_DOCTOR],
  jobUserBlocked: ['problem', ASK_ITS_DOCTOR],
  devicesUnusable: ['problem', repair('check the server and its devices on that machine', 'adb devices')],
  devicesExposed: [
    'warning',
    repair('if isolated jobs need them, connect the devices as docs/guides/isolation.md describes', 'adb devices'),
  ],
  runnerOutdated: [
    'warning',
    repair('let its jobs end', 'quorate runner drain --wait ID', 'quorate runner undrain ID'),
  ],
  commandLineMissing: ['warning', repair('check the disk of its machine', DOCTOR_THERE)],
  credentialsLeft: ['warning', repair(`remove the cause, and ${RESTART}`, START)],
  noLogReserve: ['problem', repair('free space on its disk', DOCTOR_THERE)],
  bulkPortInUse: ['warning', repair(`${RESTART} with a free port`, 'quorate up … --bulk HOST:PORT')],
  bulkUnreachable: ['problem', repair("check that the members reach each other's --bulk port", 'nc -vz HOST PORT')],
  bucketFailing: [
    'problem',
    withAlternatives(
      repair('see the error, and remove its cause', 'quorate storage show'),
      repair('give the cluster other credentials', 'quorate storage set ADDRESS'),
    ),
  ],
  bucketDamaged: [
    'problem',
    repair('see what is affected, and remove any lifecycle rule of the bucket', 'quorate storage verify'),
  ],
  bucketHeld: ['problem', repair('compare the catalog with the bucket', 'quorate storage verify')],
  protectionDropped: ['warning', repair(`${RESTART} with all settings that you want`, 'quorate up …')],
  certificateProblem: ['warning', ASK_ITS_DOCTOR],
  settingDiffers: ['warning', repair(`${RESTART} with the value of the others`, 'quorate up …')],
  keyRotationWaits: [
    'problem',
    withAlternatives(
      repair('start the members that it names', START),
      repair('remove them, if their machines are lost', 'quorate cluster remove MEMBER'),
    ),
  ],
  keyRefused: ['problem', REJOIN_REPAIR],
  addressChanged: [
    'problem',
    repair(`${RESTART} with the new address of another member`, 'quorate up … --join HOST:PORT'),
  ],
  memberCopied: [
    'warning',
    repair(
      'to use the machine of the copy, get a join token, and let it rejoin',
      'quorate cluster add',
      'quorate rejoin --data FOLDER --join TOKEN',
    ),
  ],
  workersOutdated: ['warning', repair('find these workers, and upgrade them', 'quorate runner list')],
  workerCopied: ['warning', repair('leave the credential out of machine images', 'rm FOLDER/worker.json')],
  tracesNotExported: [
    'warning',
    repair('check that its machine reaches the collector', 'curl --include COLLECTOR_URL'),
  ],
  limitNearlyFull: ['warning', SHOW_STORAGE],
  projectNearlyFull: ['warning', SHOW_STORAGE],
  historyCut: ['warning', SHOW_STORAGE],
  staleImages: ['warning', repair('check that its machine reaches the registry', 'curl --head https://REGISTRY/v2/')],
};

/** The severity and the repair for an unknown code, which a member of a later version may report. */
const UNKNOWN: Treatment = ['warning', repair('run the doctor of its version on its machine', DOCTOR_THERE)];

/** Returns the severity of a warning that the cluster reports, and the repair to suggest for it. */
export function severityAndRepairOf({ code, member, detail }: WarningView | AdviceView | NodeWarningView): {
  readonly status: Severity;
  readonly repair: SuggestedRepair;
} {
  const [status, remedy] = Object.hasOwn(TREATMENTS, code) ? TREATMENTS[code as Code] : UNKNOWN;
  if (remedy === SHOW_STORAGE) return { status, repair: repairOfLimit(detail) };
  return { status, repair: member === null ? remedy : withMemberId(remedy, member) };
}

/** Returns the repair for the limit that a warning names. A member of a later version may name an unknown limit. */
function repairOfLimit(warning: string): SuggestedRepair {
  const limit = limitNamedIn(warning);
  if (limit === null) return SHOW_STORAGE;
  const [best, ...others] = LIMIT_GUIDE[limit].remedies;
  const preferred = repair(best.how, best.command);
  return others.length === 0
    ? preferred
    : withAlternatives(preferred, ...others.map(({ how, command }) => repair(how, command)));
}

/** Returns the repair with the member's id in place of ID. */
export function withMemberId(
  { how, commands: [first, ...rest], alternatives }: SuggestedRepair,
  member: string,
): SuggestedRepair {
  const fill = (command: string): string => command.replace(/ID$/, () => shellWord(member));
  const filled = repair(how, fill(first), ...rest.map(fill));
  return alternatives === undefined
    ? filled
    : withAlternatives(filled, ...alternatives.map((one) => withMemberId(one, member)));
}

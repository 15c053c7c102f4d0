import { ERROR_GUIDE, type ErrorGuide } from '../../../src/base/error-guide.ts';
import { type Fault, type FaultCode, Rejection, type RejectionCode } from '../../../src/base/errors.ts';

/** What to do next, by the code of the error that a node has reported. */
export type Advice = Readonly<Partial<Record<string, string>>>;

/** `ERROR_GUIDE` with a wider key type, because a newer node may report a code that this version does not know. */
const GUIDE: Readonly<Record<string, ErrorGuide>> = ERROR_GUIDE;

/** The remedies for errors that the client itself detects. */
const CLIENT_ERRORS: Readonly<Record<string, string>> = {
  badAnswer: 'check that --url is the address of a Quorate node of this version, and the settings of any proxy',
  outcomeUnknown: 'check whether the job exists before you submit it again: quorate job list',
};

/** The remedies for errors that arise on this machine, as when a node cannot start, rather than in a request. */
const ON_THIS_MACHINE: Partial<Record<RejectionCode | FaultCode, string | null>> = {
  wrongCluster: 'use another folder with --data, or a join token of the cluster that the folder belongs to',
  wrongVersion: 'use the newer version of quorate that wrote the folder',
  joinRefused: ERROR_GUIDE.joinRefused.remedy,
  tokenExpired: 'create another join token at a member: quorate token create --join',
  tokenUsedUp: ERROR_GUIDE.tokenUsedUp.remedy,
  peerUnreachable:
    'check that a member is up and that this machine can reach its address in the token; after a rotation of the key, create a new token',
  providerUnreachable: ERROR_GUIDE.providerUnreachable.remedy,
  memberRemoved:
    'to use the machine again, create a token at a member (quorate token create --join), then here: quorate rejoin --data FOLDER --join TOKEN',
  diskFull: 'free space on the disk of the data folder',
};

/** The remedies by command and error code, for cases in which the remedy of `ERROR_GUIDE` would mislead. */
const FOR_COMMAND: Readonly<Record<string, Advice>> = {
  status: {
    notFound: 'list the existing ones: quorate job list; for a pipeline, group, test run or build, add --tree',
  },
  get: {
    notFound: 'list the jobs: quorate job list; list the outputs of one: quorate get ID',
  },
  logs: {
    notFound: 'list the existing ones: quorate job list; for a pipeline or group, use --group ID',
  },
  repo: {
    notFound: 'list the repositories: quorate repo list; list the events of one: quorate repo show NAME',
    wrongState: 'see what has become of the event: quorate repo show NAME',
  },
};

/** Maps a command to the list command that is suggested after `notFound`. */
const LISTS: Readonly<Record<string, string>> = {
  drain: 'quorate runner list',
  undrain: 'quorate runner list',
  cluster: 'quorate cluster status',
  group: 'quorate group list',
  schedule: 'quorate schedule list',
  token: 'quorate token list',
  secret: 'quorate secret list',
  'identity-provider': 'quorate identity-provider list',
  cache: 'quorate cache list',
};
/** The only commands that have the flag that the remedy for `gone` names. */
const SUBMITTING_COMMANDS: readonly string[] = ['submit', 'batch'];
const JOB_COMMANDS: readonly string[] = [
  'status',
  'explain',
  'wait',
  'logs',
  'cancel',
  'retry',
  'delete',
  'exec',
  'shell',
  'port-forward',
  'run',
  'submit',
  'batch',
  'jobs',
  'events',
];

/**
 * Returns what the user should do after an error in a response, or null if there is no advice.
 * @param code the code of the error, which this version may not know
 * @param command the name in the command's declaration
 * @param advice the command's own advice, which takes precedence
 */
export function nextAfterResponse(code: string, command: string | null, advice: Advice = {}): string | null {
  const specific = advice[code] ?? (command === null ? undefined : FOR_COMMAND[command]?.[code]);
  if (specific !== undefined) return specific;
  if (code === 'gone' && command !== null && !SUBMITTING_COMMANDS.includes(command)) return null;
  if (code !== 'notFound' || command === null) return GUIDE[code]?.remedy ?? CLIENT_ERRORS[code] ?? null;
  const list = JOB_COMMANDS.includes(command) ? 'quorate job list' : LISTS[command];
  return list === undefined ? null : `list the existing ones: ${list}`;
}

/** Returns what the user should do after an error that arose on this machine, or null if there is no advice. */
export function nextOnThisMachine(error: Rejection | Fault, command: string | null): string | null {
  // A backup gets its own remedy, because the general remedy assumes that the full disk holds a data folder. The
  // error message says which disk is full.
  if (command === 'backup' && error.code === 'diskFull')
    return 'to make room in a target, see quorate backup prune --help';
  if (command === 'backup' && error.code === 'blobUnavailable')
    return 'see quorate cluster status. If it warns of the bucket, follow that advice. If a member is down, start it, or remove it and lose what only it has: quorate cluster remove ID';
  if ((command === 'backup' || command === 'restore') && error.code === 'peerUnreachable')
    return 'check the service for S3, and AWS_ENDPOINT_URL and AWS_REGION';
  const field = error instanceof Rejection ? error.details.field : undefined;
  if (error.code === 'conflict' && field?.startsWith('--') === true) return nextAfterConflict(field);
  return ON_THIS_MACHINE[error.code] ?? null;
}

/**
 * Returns the advice for a folder or address that another program uses, often a node that is already running.
 * @param flag the flag that names the folder or address
 */
function nextAfterConflict(flag: string): string {
  const running = 'use the node that is running there (quorate cluster status), or stop it';
  if (flag === '--data') return `${running}; a second node needs its own folder: --data FOLDER`;
  return `${running}; a second node needs its own folder and addresses: --data FOLDER ${flag} HOST:PORT, with port 0 for any free one`;
}

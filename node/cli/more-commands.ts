import { Argument, Option } from 'commander';
import { clientCommand, type Declare, setAction } from './flags/declare.ts';
import { declareIdentities } from './commands/identities/identity-commands.ts';
import { atLeastOne, connectionOptions, repeated, wholeNumber } from './flags/options.ts';

export function declareMore(declare: Declare): void {
  declare.program.commandsGroup('More:');
  declareTokens(declare);
  declareIdentities(declare);
  declareAudit(declare);
  declareBlobs(declare);
  declareBackup(declare);
  const completion = declare.program
    .command('completion')
    .description('print what makes a shell complete the commands and options of quorate')
    .addArgument(new Argument('<SHELL>').choices(['bash', 'zsh', 'fish']));
  completion.addHelpText(
    'after',
    `
  bash   echo 'source <(quorate completion bash)' >> ~/.bashrc
  zsh    quorate completion zsh > "\${fpath[1]}/_quorate"
  fish   quorate completion fish > ~/.config/fish/completions/quorate.fish`,
  );
  setAction(declare, completion, async () => {
    const { completion: print } = await import('./commands/program/completion.ts');
    return (context, operands: readonly [string]) => print(context, operands, declare.program);
  });
  const version = declare.program
    .command('version')
    .description('print the version')
    .option('--json', 'answer in JSON, for programs');
  setAction(declare, version, async () => (await import('./commands/program/version.ts')).version);
}

function declareBackup(declare: Declare): void {
  const backup = clientCommand(declare, 'backup', 'write the state of the running cluster to a file').argument(
    '<FILE>',
    'the file that is made; it must not be there',
  );
  backup.addHelpText('after', BACKUP_HELP);
  setAction(declare, backup, async () => (await import('./commands/cluster/backup.ts')).backup);
}

const BACKUP_HELP = `
It needs a token with the scope admin. The file holds jobs, members and tokens as of one moment (of tokens their hashes
alone), but not what jobs wrote, nor blobs. \`quorate restore FILE\` makes a new cluster of it.`;

function declareTokens(declare: Declare): void {
  const token = declare.program.command('token').description('make, list and revoke tokens');
  const create = connectionOptions(token.command('create').description('make a token and print it, this once'))
    .option('--name <NAME>', 'a name for people (cli)')
    .option('--scope <SCOPE>', 'what it may do, as jobs:write; may be repeated', repeated)
    .option('--project <NAME>', 'only in this project, or in all below it, as "team/*"; may be repeated', repeated)
    .option('--role <ROLE>', 'operator or admin; with --project: reader, submitter or maintainer')
    .option('--queue <NAME>', 'with --project: only jobs in this queue; may be repeated', repeated)
    .option('--max-priority <N>', 'with --project: the highest priority of its jobs', wholeNumber)
    .option(
      '--isolation <WAY>',
      'with --project: process, sandbox or image; may be repeated (sandbox and image)',
      repeated,
    )
    .option('--image <NAME>', 'with --project: only these images, as "docker.io/library/*"; may be repeated', repeated)
    .option('--secret <NAME>', 'with --project: only these secrets, as "CI_*"; may be repeated', repeated)
    .option(
      '--pool <NAME>',
      'with --project: only runners with the label pool=NAME; may be repeated. With --gitlab-runner: their pool',
      repeated,
    )
    .option('--ttl <DURATION>', 'how long it is good for (ever; a join token: 1h)')
    .addOption(
      new Option('--join', 'a token with which nodes join the cluster').conflicts([
        'scope',
        'name',
        'project',
        'role',
        'queue',
        'maxPriority',
        'isolation',
        'image',
        'secret',
        'pool',
      ]),
    )
    .option('--uses <N>', 'how many nodes may join with it (1)', atLeastOne)
    .addOption(
      new Option('--gitlab-runner', 'a token with which gitlab-runner takes jobs from the cluster').conflicts([
        'scope',
        'project',
        'role',
        'join',
      ]),
    )
    .option(
      '--tag <TAG>',
      'with --gitlab-runner: a label of these runners, as linux or zone=a; may be repeated',
      repeated,
    )
    .option('--max-jobs <N>', 'with --gitlab-runner: jobs that each runner gets at the same time', atLeastOne)
    .option('--wait <DURATION>', 'with --gitlab-runner: how long a request waits for a job, at most 5s (2s)');
  setAction(declare, create, async () => (await import('./commands/tokens/token.ts')).tokenCreate);
  const list = connectionOptions(token.command('list').description('list the tokens; their secrets are not kept'));
  setAction(declare, list, async () => (await import('./commands/tokens/token.ts')).tokenList);
  const revoke = connectionOptions(token.command('revoke').description('make a token worthless'))
    .argument('<ID>')
    .option('--with-created', 'also the tokens that were created with it');
  setAction(declare, revoke, async () => (await import('./commands/tokens/token.ts')).tokenRevoke);
  const recover = token
    .command('recover')
    .description('make one with all rights on the machine of a running node, after all others were lost')
    .option('--data <DIR>', 'the data folder of the node')
    .option('--json', 'answer in JSON, for programs');
  setAction(declare, recover, async () => (await import('./commands/tokens/token-recover.ts')).tokenRecover);
  const auth = declare.program.command('auth').description('ask what your token may do');
  const can = connectionOptions(
    auth.command('can-i').description('say whether it has a scope; the exit code is 1 if not'),
  )
    .argument('<ACTION>', 'submit, read, or a scope such as secrets:write')
    .option('--project <NAME>', 'in this project (the whole cluster)');
  setAction(declare, can, async () => (await import('./commands/tokens/token.ts')).canI);
}

function declareAudit(declare: Declare): void {
  const command = declare.program.command('audit').description('show who did what, from where, and what was refused');
  const list = connectionOptions(
    command.command('list', { isDefault: true }).description('show entries of the audit log, newest first'),
  )
    .option('--principal <NAME>', 'only by this token or job, as ci, token:ci or an id')
    .option('--action <ACTION>', 'only this, as createToken')
    .option('--kind <KIND>', 'only with objects of this kind, as secret')
    .option('--object <ID>', 'only with this object, by id or name')
    .option('--project <NAME>', 'only in this project')
    .addOption(new Option('--outcome <OUTCOME>', 'only what was').choices(['allowed', 'refused']))
    .option('--since <TIME>', 'from this time on, or for a duration, as 24h')
    .option('--until <TIME>', 'before this time, or as long ago')
    .option('--limit <N>', 'how many (50)', atLeastOne)
    .option('-f, --follow', 'show new entries as they are written, until you leave');
  setAction(declare, list, async () => (await import('./commands/audit/audit.ts')).audit);
  const verify = connectionOptions(
    command.command('verify').description('check that no entry was altered or removed; the exit code is 1 if one was'),
  );
  setAction(declare, verify, async () => (await import('./commands/audit/audit.ts')).auditVerify);
}

function declareBlobs(declare: Declare): void {
  const blob = declare.program.command('blob').description('store and read bytes by their SHA-256');
  const put = connectionOptions(blob.command('put').description('store a file and print its hash')).argument(
    '<FILE>',
    'the file; - for what comes in here',
  );
  setAction(declare, put, async () => (await import('./commands/blobs/blob.ts')).blobPut);
  const get = connectionOptions(blob.command('get').description('read bytes'))
    .argument('<HASH>', 'the SHA-256 in hex')
    .option('-o, --output <FILE>', 'where to write them (standard output)');
  setAction(declare, get, async () => (await import('./commands/blobs/blob.ts')).blobGet);
  const stat = connectionOptions(blob.command('stat').description('show the size of a blob')).argument(
    '<HASH>',
    'the SHA-256 in hex',
  );
  setAction(declare, stat, async () => (await import('./commands/blobs/blob.ts')).blobStat);
}

import { type Declare, setAction } from '../../flags/declare.ts';
import { connectionOptions } from '../../flags/options.ts';

/** The commands that recover a cluster or a node. All of them change the data folder of a node that is stopped. */
export function declareRecoveryCommands(declare: Declare): void {
  const { program } = declare;
  program.commandsGroup('Recovery:');
  const recover = program
    .command('recover')
    .description('create a new cluster from a remaining node, after the permanent loss of a majority of the voters')
    .summary('recover a cluster that has permanently lost its majority')
    .option('--data <DIR>', 'the data folder of the remaining node')
    .option('--yes', 'recover the cluster; without this option, only show what would be lost')
    .option('--accept-wrong-state', 'recover even if the state of this node differs from that of the majority')
    .option('--json', 'print JSON');
  recover.addHelpText('after', RECOVER_HELP);
  setAction(declare, recover, async () => (await import('./recover.ts')).recover);

  const rejoin = connectionOptions(program.command('rejoin'))
    .description('prepare a node with a damaged log, or one that a recovery excluded, to join again under a new id')
    .summary('let a damaged node join again under a new id')
    .option('--data <DIR>', 'the data folder of the node')
    .option('--join <TOKEN>', 'a join token, or @FILE that contains one; by default, the node at --url creates one');
  rejoin.addHelpText('after', REJOIN_HELP);
  setAction(declare, rejoin, async () => (await import('./rejoin.ts')).rejoin);

  const restore = program
    .command('restore')
    .description('create the data folder of a new cluster with one node from a backup')
    .argument('<FILE>', 'a file that `quorate backup` wrote')
    .option('--data <DIR>', 'the folder to create; it must be empty or absent')
    .option('--json', 'print JSON');
  restore.addHelpText('after', '\nStart the node with `quorate up --data DIR`. Other nodes join it as new members.');
  setAction(declare, restore, async () => (await import('./restore.ts')).restore);
}

const RECOVER_HELP = `
Stop the node first. Changes that the lost voters acknowledged and this node did not receive are lost. The cluster
continues with its jobs under a new id. Its other former members can join again after \`quorate rejoin\`.`;

const REJOIN_HELP = `
Stop the node first. Its old log, state and key are moved to another folder in the data folder and are kept there. At
its next start, the node joins as a learner, and its old id is removed from the cluster.

  quorate rejoin --data DIR --join @join.token    and then: quorate up --data DIR`;

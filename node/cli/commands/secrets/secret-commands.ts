import { type Declare, setAction } from '../../flags/declare.ts';
import { connectionOptions } from '../../flags/options.ts';

export function declareSecrets(declare: Declare): void {
  const secret = declare.program
    .command('secret')
    .description('set, list and remove values that jobs find in their environment');
  const one = (name: string, description: string) =>
    connectionOptions(secret.command(name).description(description))
      .argument('<NAME>', 'of the variable')
      .option('--project <NAME>', 'whose jobs may have it (default)');
  const set = one('set', 'set one; its value is asked for, or read from standard input');
  set.addHelpText(
    'after',
    `
  quorate secret set NPM_TOKEN < token.txt
  quorate run --secret NPM_TOKEN -- npm publish`,
  );
  setAction(declare, set, async () => (await import('./secrets.ts')).secretSet);
  const list = connectionOptions(secret.command('list').description('list their names; only jobs can read the values'));
  list.option('--project <NAME>', 'only those of one project');
  setAction(declare, list, async () => (await import('./secrets.ts')).secretList);
  const remove = one('remove', 'remove one; jobs that name it and have not started fail');
  setAction(declare, remove, async () => (await import('./secrets.ts')).secretRemove);
}

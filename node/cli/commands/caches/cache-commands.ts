import { type Declare, setAction } from '../../flags/declare.ts';
import { connectionOptions, repeated } from '../../flags/options.ts';

export function declareCaches(declare: Declare): void {
  const cache = declare.program
    .command('cache')
    .description('store folders under a key, and restore them on any machine');
  const one = (name: string, description: string) =>
    connectionOptions(cache.command(name).description(description))
      .argument('<KEY>', 'any text of one line; after -- if it begins with -')
      .option('--project <NAME>', 'whose caches they are (default)');

  const put = one('put', 'store a folder; only what the cluster lacks is sent')
    .argument('<FOLDER>', 'the folder')
    .option('--ttl <DURATION>', 'how long it stays after its last use (30d)');
  setAction(declare, put, async () => (await import('./caches.ts')).cachePut);

  const get = one('get', 'restore a folder, or list its files; the exit code is 5 if there is none')
    .option('--fallback <PREFIX>', 'else the newest whose key begins with this; may be repeated', repeated)
    .option('-o, --output <FOLDER>', 'the folder that is made');
  get.addHelpText(
    'after',
    `
It prints the key that was found.

  key="deps-$(sha256sum package-lock.json | cut -c 1-16)"
  found=$(quorate cache get "$key" --fallback deps- -o node_modules)
  npm install
  [ "$found" = "$key" ] || quorate cache put "$key" node_modules`,
  );
  setAction(declare, get, async () => (await import('./caches.ts')).cacheGet);

  const list = connectionOptions(cache.command('list').description('list the caches of a project, by key'))
    .argument('[PREFIX]', 'only keys that begin with this')
    .option('--project <NAME>', 'whose caches they are (default)');
  setAction(declare, list, async () => (await import('./caches.ts')).cacheList);
  const remove = one('remove', 'remove one; its space is free once it is needed');
  setAction(declare, remove, async () => (await import('./caches.ts')).cacheRemove);
}

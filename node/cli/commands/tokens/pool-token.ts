import type { TokenView } from '../../../../src/api/views/views.ts';
import { shownAddress } from '../../../../src/client/http/transport.ts';
import { formatCount } from '../../../client/format.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { addressesOf, connect } from '../../flags/connect.ts';
import type { OptionsOf } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/omit-undefined.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import type { Result } from '../../terminal/result.ts';
import type { TOKEN } from './token-commands.ts';

const LOOPBACK = /^(\w+:\/\/)?(localhost|127\.[\d.]+|\[::1\])([:/]|$)/;

/** `token create --worker`. The note has the token only on a terminal, because the standard error of scripts is logged. */
export async function createPoolToken(
  context: CommandContext,
  options: OptionsOf<typeof TOKEN.subcommands.create>,
): Promise<Result> {
  const { name, ttl, uses, project: projects, pool: [pool, ...more] = [] } = options;
  if (pool === undefined || more.length > 0) throw new UsageError('a worker is in exactly one pool', 'use --pool once');
  const workers = { pool, ...omitUndefined({ projects, uses }) };
  const created = await connect(context, options).tokens.create({ name, workers, ...omitUndefined({ ttl }) });
  const urls = addressesOf(context, options).map(shownAddress);
  const start = `quorate worker --url ${urls.join(',')} --token`;
  const note = [
    `on a new machine:  ${start} ${context.stdout.isTerminal ? created.token : 'TOKEN'}`,
    ...(urls.every((url) => LOOPBACK.test(url))
      ? ['another machine needs an address of the API that it can reach']
      : []),
    ...(projects === undefined
      ? ['its workers receive the jobs and secrets of all projects; --project limits them']
      : []),
  ];
  return { value: { ...created, command: `${start} ${created.token}` }, text: created.token, note: note.join('\n') };
}

export function describeWorkerTerms({
  pool,
  projects,
  uses,
  used,
  present,
}: NonNullable<TokenView['workers']>): string {
  const left = uses === undefined ? '' : `, ${formatCount(uses - used, 'use')} left`;
  return `workers of pool ${pool} for ${projects?.join(', ') ?? 'all projects'} (${present} now${left})`;
}

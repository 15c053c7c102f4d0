import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { readValue } from '../../flags/read-value.ts';
import { printPage } from '../../terminal/print-page.ts';

type Operand = readonly [name: string];

export interface SecretOptions extends ConnectionOptions {
  readonly project?: string;
}

export async function secretSet(context: CommandContext, [name]: Operand, options: SecretOptions): Promise<number> {
  const value = await readValue(context, `Value of ${name}: `);
  const secret = await connect(context, options).secrets.set({ name, project: options.project }, value);
  if (options.json === true) await context.stdout.json(secret);
  else await context.stdout.line(`${secret.name} set for jobs of the project ${secret.project}`);
  return EXIT.done;
}

export async function secretList(
  context: CommandContext,
  _operands: readonly [],
  options: SecretOptions,
): Promise<number> {
  const items = await connect(context, options).secrets.list({ project: options.project });
  const heading = ['NAME', 'PROJECT', 'STATE', 'CHANGED'];
  return printPage(
    context,
    options,
    { items, nextCursor: null },
    { heading, rowOf: ({ name, project, state, changedAt }) => [name, project, state, changedAt] },
  );
}

export async function secretRemove(context: CommandContext, [name]: Operand, options: SecretOptions): Promise<number> {
  await connect(context, options).secrets.delete({ name, project: options.project });
  if (options.json === true) await context.stdout.json({ name, removed: true });
  else await context.stdout.line(`${name} removed`);
  return EXIT.done;
}

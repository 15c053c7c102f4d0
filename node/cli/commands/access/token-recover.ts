import { Rejection } from '../../../../src/base/errors.ts';
import { decodeNodeKey, signAs } from '../../../platform/libp2p/identity.ts';
import { formatToken, makeToken, recoveryText } from '../../../server/maintenance.ts';
import { readNodeFile, readSecret, withRepair } from '../../../server/storage/index.ts';
import { connect } from '../../flags/connect.ts';
import type { OptionsOf } from '../../flags/define-command.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import type { Result } from '../../terminal/result.ts';
import { resolveDataDir } from '../node/recover.ts';
import type { TOKEN } from './access-commands.ts';

/** Creates an admin token without using another one. The request is signed with the key from the node's data folder. */
export async function recoverToken(
  context: CommandContext,
  options: OptionsOf<typeof TOKEN.subcommands.recover>,
): Promise<Result> {
  const dataDir = resolveDataDir(context, options);
  const node = await readNodeFile(dataDir).catch((error: unknown) => {
    throw withRepair(error, 'removeFile');
  });
  const key = await readSecret(dataDir, 'node.key');
  if (node === null || key === null) throw new Rejection('notFound', `${dataDir} is not the data folder of a node`);
  const { id, hash, secret } = makeToken();
  const request = { id, hash, at: Date.now() };
  const signature = await signAs(decodeNodeKey(Buffer.from(key.trim(), 'base64url')), recoveryText(request));
  const client = connect(context, { url: [`http://${node.http}`], token: '' });
  await client.call('POST /v1/tokens/recover', { body: { ...request, signature }, repeat: 'always' });
  const token = formatToken({ id, secret });
  return { value: { id, token }, text: token };
}

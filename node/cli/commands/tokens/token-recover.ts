import { Rejection } from '../../../../src/base/errors.ts';
import { decodeNodeKey, signAs } from '../../../platform/libp2p/identity.ts';
import { recoveryText } from '../../../server/service/access/token-recovery.ts';
import { formatToken, makeToken } from '../../../server/identity/token-service.ts';
import { readNodeFile, readSecret } from '../../../server/storage/node-files.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { dataDirOf, type OfflineOptions } from '../node/recover.ts';

/** Prints the token alone, so that it can be put into a variable. */
export async function tokenRecover(context: CommandContext, _: readonly [], options: OfflineOptions): Promise<number> {
  const dataDir = dataDirOf(context, options);
  const [node, key] = await Promise.all([readNodeFile(dataDir), readSecret(dataDir, 'node.key')]);
  if (node === null || key === null) throw new Rejection('notFound', `${dataDir} is not the data folder of a node`);
  const { id, hash, secret } = makeToken();
  const request = { id, hash, at: Date.now() };
  const signature = await signAs(decodeNodeKey(Buffer.from(key.trim(), 'base64url')), recoveryText(request));
  const client = connect(context, { url: [`http://${node.http}`], token: '' });
  await client.call('POST /v1/tokens/recover', { body: { ...request, signature }, repeat: 'always' });
  const token = formatToken({ id, secret });
  if (options.json === true) await context.stdout.json({ id, token });
  else await context.stdout.line(token);
  return EXIT.done;
}

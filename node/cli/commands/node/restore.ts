import { restore as restoreBackup } from '../../../server/recovery/restore.ts';
import type { Action } from '../../flags/define-command.ts';
import { dataDirOf } from './recover.ts';
import type { RESTORE } from './recovery-commands.ts';

export const restore: Action<typeof RESTORE> = async (context, { file }, options) => {
  const dataDir = dataDirOf(context, options);
  const { head, nodeId, clusterId } = await restoreBackup(file, dataDir);
  const text = `Restored cluster ${head.clusterId} as of ${head.madeAt} as the new cluster ${clusterId}.

  quorate up --data ${dataDir}       start it, then add more nodes:
  quorate token create --join

All tokens except join tokens remain valid. A backup contains no job output and no blobs.`;
  return { value: { dataDir, nodeId, clusterId, from: head }, text };
};

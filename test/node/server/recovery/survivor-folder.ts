import { join } from 'node:path';
import { loadNodeKey, nodeIdOf } from '../../../../node/platform/libp2p/identity.ts';
import { openDataFolder } from '../../../../node/server/storage/data-folder.ts';
import { openLogStore } from '../../../../node/server/storage/log-store.ts';
import { openStateStore } from '../../../../node/server/storage/state-store.ts';
import type { NodeId } from '../../../../raft/types.ts';
import { configuration, data, hardState, meta, request } from '../storage/log-builders.ts';
import { tempFolder } from '../storage/temp-folder.ts';

/** The folder of one of two voters, whose log begins after a snapshot at 10 and ends at 12. */
export async function survivorFolder(wrongState = '{}'): Promise<{ readonly path: string; readonly nodeId: NodeId }> {
  const path = join(await tempFolder(), 'data');
  const folder = await openDataFolder(path);
  const nodeId = nodeIdOf(await loadNodeKey(folder));
  await folder.bindCluster('cluster');
  await folder.bindNode(nodeId);
  await folder.writeSecret('removed.json', '{}');
  await folder.writeSecret('wrong-state.json', wrongState);
  await folder.writeSecret('introduction.json', '[]');
  const log = await openLogStore(folder.parts.log);
  const snapshot = { ...meta(10), configuration: configuration(nodeId, 'other') };
  await log.persist(request({ hardState: hardState(3, 10), snapshot }));
  await log.persist(request({ entries: [data(11, 2), data(12, 2)] }));
  await log.close();
  const state = await openStateStore(folder.parts.state);
  await state.write([], 11);
  await state.close();
  await folder.close();
  return { path, nodeId };
}

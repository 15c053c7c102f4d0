import type { BlobStore } from '../../../node/blobs/index.ts';
import type { LayerContext } from '../../../node/server/layer.ts';
import type { CoreServices, Replica } from '../../../node/server/index.ts';

/** The parts of its member that the connector to GitLab servers uses. */
export interface ConnectorContext extends Pick<LayerContext, 'self' | 'sealer' | 'logger' | 'folder'> {
  readonly core: {
    readonly jobs: Pick<CoreServices['jobs'], 'get' | 'wait' | 'explain'>;
    readonly logs: CoreServices['logs'];
  };
  readonly blobs: Pick<BlobStore, 'open' | 'put'>;
  readonly replica: Pick<Replica, 'isLeader' | 'state' | 'propose' | 'barrier'>;
}

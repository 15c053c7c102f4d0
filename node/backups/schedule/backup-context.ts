import type { LayerContext } from '../../server/layer.ts';

/** What scheduled backups use of their member. */
export interface BackupContext extends Pick<LayerContext, 'self' | 'logger' | 'folder'> {
  readonly replica: Pick<LayerContext['replica'], 'isLeader' | 'state' | 'propose' | 'barrier'>;
  readonly tokens: Pick<LayerContext['tokens'], 'lendForBackup'>;
  readonly sealer: Pick<LayerContext['sealer'], 'open'>;
  /** The URL at which programs of this machine reach the API. */
  readonly url: string;
}

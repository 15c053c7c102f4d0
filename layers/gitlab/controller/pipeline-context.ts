import type { Logger } from 'pino';
import type { Replica, SecretSealer, TokenService } from '../../../node/server/index.ts';

/** The parts of their member that the controllers of pipelines use. */
export interface PipelineContext {
  readonly replica: Pick<Replica, 'isLeader' | 'state' | 'propose' | 'barrier'> & {
    readonly applier: { readonly applied: number };
  };
  readonly tokens: Pick<TokenService, 'lend' | 'lendReader'>;
  readonly sealer: Pick<SecretSealer, 'open'>;
  readonly logger: Logger;
  /** The URL at which programs on this machine reach the API. */
  readonly url: string;
}

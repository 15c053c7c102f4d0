import { Counter, type Registry } from 'prom-client';

/**
 * The patterns that recognize a client by its User-Agent, followed by a space and the key. Nx and sccache send no name.
 */
const CLIENTS = {
  gradle: /^Gradle\//,
  ccache: /^ccache\//,
  turborepo: /[ /]v8\/artifacts\/\w+$/,
  nx: /[ /]v1\/cache\/\w+$/,
  sccache: /[ /]\w\/\w\/\w\/\w{64}$/,
} as const;

export class LookUpMetrics {
  readonly #lookUps: Counter<'client' | 'outcome'>;

  constructor(registry: Registry) {
    this.#lookUps = new Counter({
      name: 'quorate_build_cache_lookups_total',
      help: 'Reads of the HTTP build cache, by client (gradle, ccache, sccache, turborepo, nx, other) and outcome (hit, miss).',
      labelNames: ['client', 'outcome'],
      registers: [registry],
    });
  }

  count(outcome: 'hit' | 'miss', key: string, userAgent = ''): void {
    const request = `${userAgent} ${key}`;
    const [client = 'other'] = Object.entries(CLIENTS).find(([, pattern]) => pattern.test(request)) ?? [];
    this.#lookUps.inc({ client, outcome });
  }
}

import { type ClientOptions, QuorateClient } from '../../../src/client/client.ts';
import { findCluster, splitAddresses } from '../../../src/client/http/find-cluster.ts';
import { plainValue } from '../../../src/base/plain-value.ts';
import { formatTraceparent, parseTraceparent } from '../../../src/jobs/traceparent.ts';
import { type Fetch, shownAddress } from '../../../src/client/http/transport.ts';
import type { CommandContext } from '../terminal/command-context.ts';
import { createLightFetch } from '../../client/light-fetch.ts';
import { findLogin } from './logins.ts';
import type { ConnectionFlagValues } from './options.ts';
import { UsageError } from '../../client/usage-error.ts';

/** Returns the addresses of the nodes to contact: those of `--url`, or else those from the environment. */
export function nodeAddresses(
  { env }: Pick<CommandContext, 'env'>,
  { url = [] }: ConnectionFlagValues,
): readonly string[] {
  const given = splitAddresses(url.join(','));
  return given.length === 0 ? findCluster({ process: { env } }).urls : given;
}

/**
 * Returns a client for the cluster that the flags or the environment name. It sends no request yet.
 * @throws UsageError if an address or the token is malformed
 */
export function connect(
  { env, stderr }: CommandContext,
  options: ConnectionFlagValues,
  waiting: Pick<ClientOptions, 'unreachableMs'> = {},
): QuorateClient {
  const urls = nodeAddresses({ env }, options);
  const onWarning = (message: string): void => {
    // With --json, warnings are omitted, because standard error may contain only an error in JSON. A write error can be
    // ignored here, because the stream throws it again at the next write or flush.
    if (options.json !== true) stderr.line(`quorate: warning: ${message}`).catch(() => undefined);
  };
  try {
    const given = options.token === undefined ? findCluster({ process: { env } }).token : plainValue(options.token);
    const token = given ?? findLogin(env, urls) ?? '';
    if (!/^[\x21-\x7e]*$/.test(token)) throw new UsageError('the token contains invalid characters');
    return new QuorateClient({
      ...waiting,
      urls,
      token: token === '' ? null : token,
      onWarning,
      onQuorumWait: () => onWarning('no reachable member has a quorum; waiting until one has'),
      fetch: inTrace(createLightFetch(env), env['TRACEPARENT']),
    });
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new UsageError(
      `invalid node address: ${urls.map(shownAddress).join(', ')}`,
      'use the form http://127.0.0.1:8750',
    );
  }
}

/** Adds the caller's `traceparent` to every request, so that the submitted jobs continue the caller's trace. */
function inTrace(fetch: Fetch, variable: string | undefined): Fetch {
  const context = parseTraceparent(variable);
  if (context === null) return fetch;
  const traceparent = formatTraceparent(context);
  return (url, init) => fetch(url, { ...init, headers: { ...init.headers, traceparent } });
}

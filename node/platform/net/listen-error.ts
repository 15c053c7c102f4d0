import { Fault, Rejection } from '../../../src/base/errors.ts';

const FLAGS = { HTTP: '--http', p2p: '--p2p', gRPC: '--grpc', bulk: '--bulk' } as const;

/**
 * Explains why an address could not be bound. Some causes, such as those of libp2p, contain the system's error code
 * only in their text.
 * @param what the purpose of the address
 */
export function listenError(what: keyof typeof FLAGS, address: string, cause: unknown): Error {
  const field = FLAGS[what];
  const text = `${cause instanceof Error && 'code' in cause ? String(cause.code) : ''} ${String(cause)}`;
  if (text.includes('EADDRINUSE'))
    return new Rejection('conflict', `the ${what} address ${address} is in use`, { field });
  if (text.includes('EADDRNOTAVAIL')) {
    return new Rejection('invalidRequest', `this machine has no ${what} address ${address}`);
  }
  if (/ENOTFOUND|EAI_/.test(text)) {
    return new Rejection('invalidRequest', `the name in the ${what} address ${address} cannot be resolved`);
  }
  if (text.includes('EACCES')) {
    return new Rejection('forbidden', `this user may not listen on the ${what} address ${address}`);
  }
  return new Fault('stopping', `cannot listen on the ${what} address ${address}`, { cause });
}

import { Rejection } from '../../../src/base/errors.ts';
import { bearerOf } from '../../server/http/requests/bearer.ts';
import type { RouteProtocol } from '../../server/http/requests/route.ts';
import { toErrorAnswer, RegistryError } from './registry-error.ts';

/** Older clients look for it before they log in. */
export const VERSION_HEADER = { 'docker-distribution-api-version': 'registry/2.0' } as const;

const LOGIN_HINT = 'log in with any user name, and a token of the cluster as the password';
const MAX_LENGTH = 4096;

/** The errors of the OCI distribution specification, and the user names and passwords of its clients. */
export const registryProtocol: RouteProtocol = {
  tokenOf(authorization) {
    const basic = /^Basic +([A-Za-z0-9+/_-]+=*)$/i.exec(authorization?.slice(0, MAX_LENGTH + 1) ?? '')?.[1];
    if (basic === undefined) return bearerOf(authorization);
    const credentials = Buffer.from(basic, 'base64').toString('utf8');
    const password = credentials.slice(credentials.indexOf(':') + 1);
    if (authorization !== undefined && authorization.length <= MAX_LENGTH && password !== '') return password;
    throw new Rejection('unauthenticated', LOGIN_HINT);
  },
  errorAnswer(error, problem) {
    const isAnonymous = problem.code === 'unauthenticated';
    const answer =
      error instanceof RegistryError
        ? error.answer
        : toErrorAnswer(isAnonymous ? { ...problem, detail: LOGIN_HINT } : problem);
    const challenge = answer.status === 401 ? { 'www-authenticate': 'Basic realm="quorate"' } : {};
    const headers = { 'content-type': 'application/json; charset=utf-8', ...VERSION_HEADER, ...challenge };
    return { ...answer, headers: { ...headers, ...answer.headers } };
  },
};

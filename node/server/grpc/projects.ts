import type { Identity } from '../../../src/access/auth.ts';
import { allows, allowsIn, onlyNamedProject, type Scope } from '../../../src/access/grants.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import type { AuthenticatedCall } from './call.ts';
import type { CoreCalls } from './core-calls.ts';
import { type GuardDependencies, refusedCall } from './guard.ts';
import type { ProjectRule, ServiceRegistration } from './service-registration.ts';

type MethodKind = 'unary' | 'server_streaming' | 'client_streaming' | 'bidi_streaming';
type AnyHandler = (request: unknown, call: AuthenticatedCall) => unknown;
type AnyRule = ProjectRule<Readonly<Record<string, string>>>;
type Check = (request: unknown, call: AuthenticatedCall) => Promise<void>;

/**
 * Wraps the handlers with access checks for project tokens and job tokens. If a request's project is a plain field and
 * the client left it empty, the check fills it in, so that nothing ends up in the project `default` by mistake.
 */
export function limitToProjects(
  registration: ServiceRegistration,
  core: Pick<CoreCalls, 'checkJob'> & Pick<GuardDependencies, 'noteRefusal'>,
): ServiceRegistration {
  const { service, scopes, projects = {}, handlers } = registration;
  const limited = service.methods.map((method) => {
    const { localName, methodKind } = method;
    const scope = scopes[localName];
    const rule = projects[localName] as AnyRule | undefined;
    const handler = handlers[localName] as unknown as AnyHandler;
    if (scope === undefined || rule === undefined) return [localName, handler] as const;
    const check: Check = (request, { identity }) => checkRequest(core, { identity, scope, rule }, request);
    const checked = withNotes(methodKind, withCheck(methodKind, handler, check), (error, { identity }) => {
      const { principal } = identity;
      const refused = refusedCall(error, method, { principal, address: principal.address ?? null });
      if (refused !== null) core.noteRefusal(refused);
    });
    const choose: AnyHandler = (request, call) =>
      (isUnlimited(call.identity, scope) ? handler : checked)(request, call);
    return [localName, choose] as const;
  });
  return { ...registration, handlers: Object.fromEntries(limited) as unknown as ServiceRegistration['handlers'] };
}

function isUnlimited({ principal, scopes }: Identity, scope: Scope): boolean {
  return principal.job === undefined && allows(scopes, scope);
}

/** Calls `note` with the error of a call that fails, whether a check or the handler refused it. */
function withNotes(
  kind: MethodKind,
  handler: AnyHandler,
  note: (error: unknown, call: AuthenticatedCall) => void,
): AnyHandler {
  if (kind === 'unary' || kind === 'client_streaming') {
    return async (request, call) => {
      try {
        return await handler(request, call);
      } catch (error) {
        note(error, call);
        throw error;
      }
    };
  }
  return async function* (request, call) {
    try {
      yield* handler(request, call) as AsyncIterable<unknown>;
    } catch (error) {
      note(error, call);
      throw error;
    }
  };
}

function withCheck(kind: MethodKind, handler: AnyHandler, check: Check): AnyHandler {
  async function* checkedRequests(requests: unknown, call: AuthenticatedCall): AsyncGenerator<unknown, void> {
    for await (const request of requests as AsyncIterable<unknown>) {
      await check(request, call);
      yield request;
    }
  }
  switch (kind) {
    case 'unary':
      return async (request, call) => {
        await check(request, call);
        return await handler(request, call);
      };
    case 'server_streaming':
      return async function* (request, call) {
        await check(request, call);
        yield* handler(request, call) as AsyncIterable<unknown>;
      };
    case 'client_streaming':
    case 'bidi_streaming':
      return (requests, call) => handler(checkedRequests(requests, call), call);
  }
}

interface AccessRequirement {
  readonly identity: Identity;
  readonly scope: Scope;
  readonly rule: AnyRule;
}

/** @throws Rejection `forbidden`, or as if a job of another project did not exist */
async function checkRequest(
  core: Pick<CoreCalls, 'checkJob'>,
  { identity, scope, rule }: AccessRequirement,
  request: unknown,
): Promise<void> {
  const fields = request as Record<string, string>;
  if (typeof rule !== 'function') {
    fields[rule] = expectProject(identity, scope, fields[rule] ?? '');
    return;
  }
  const subject = rule(fields);
  if (subject?.kind === 'job') await core.checkJob(identity, scope, subject.id);
  else if (subject?.kind === 'instance') expectProject(identity, scope, subject.name);
}

/**
 * Returns the project that an instance name stands for, if the caller has the scope in it.
 * @throws Rejection `forbidden`
 */
function expectProject(identity: Identity, scope: Scope, instance: string): string {
  const project = instance === '' ? (onlyNamedProject(identity) ?? DEFAULT_NAME) : instance;
  if (allowsIn(identity, scope, project)) return project;
  const next = instance === '' ? ': specify another one as the instance name (--remote_instance_name)' : '';
  throw new Rejection('forbidden', `this needs the scope ${scope} in the project ${project}${next}`);
}

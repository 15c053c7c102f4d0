import { create, type DescMethod, type Message } from '@bufbuild/protobuf';
import { Metadata } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import type { AuthenticatedCall } from '../../../../node/server/grpc/call.ts';
import { createCallGuard } from '../../../../node/server/grpc/guard.ts';
import { answerCoreCalls } from '../../../../node/server/grpc/open-edge.ts';
import { limitToProjects } from '../../../../node/server/grpc/projects.ts';
import type { ServiceRegistration } from '../../../../node/server/grpc/service-registration.ts';
import { LAYERS } from '../../../../layers/index.ts';
import { layerServices } from '../../../../node/server/layer.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { ALL_ROLES, hasScope, JOB_ROLES, type Project, PROJECTS } from '../../../support/roles.ts';
import { jobIn, RoleCore } from '../http/role-core.ts';

const core = new RoleCore();
const calls = answerCoreCalls(core);

/** The requests that reached a handler, by the project in them. */
const reached: unknown[] = [];
const services = (
  await layerServices(LAYERS, {
    host: {} as never,
    core: calls,
    logger: {} as never,
    settings: { cacheProperties: [] } as never,
  })
).map((one) => limitToProjects({ ...one, handlers: handlersThatNote(one) }, calls));
const guard = createCallGuard(services, {
  authenticate: (bearer) => core.tokens.authenticate(bearer),
  noteRefusal: (request) => core.accessNotes.refused(request),
});

function handlersThatNote({ service }: ServiceRegistration): ServiceRegistration['handlers'] {
  const handlerOf = ({ methodKind }: DescMethod) => {
    const note = async (request: unknown) => void reached.push(request);
    const noteAll = async (requests: unknown) => {
      for await (const request of requests as AsyncIterable<unknown>) reached.push(request);
    };
    const isStream = methodKind === 'client_streaming' || methodKind === 'bidi_streaming';
    const run = isStream ? noteAll : note;
    if (methodKind === 'unary' || methodKind === 'client_streaming') return run;
    return async function* (request: unknown) {
      yield await run(request);
    };
  };
  return Object.fromEntries(service.methods.map((one) => [one.localName, handlerOf(one)])) as never;
}

/** The fields by which requests name a project, or a job in it. */
const FIELDS: Readonly<Record<string, (project: Project | '') => string>> = {
  instance_name: (project) => project,
  project_id: (project) => project,
  resource_name: (project) => `${project === '' ? '' : `${project}/`}uploads/1/blobs/${'a'.repeat(64)}/1`,
  name: (project) => `operations/${jobIn(project === '' ? 'own' : project)}`,
};

function requestFor({ input, name }: DescMethod, project: Project | ''): Message {
  const message = create(input) as Message & Record<string, unknown>;
  const field = input.fields.find((one) => Object.hasOwn(FIELDS, one.name));
  if (field === undefined) throw new Error(`FIELDS lacks the one by which ${name} names its project`);
  message[field.localName] = FIELDS[field.name]?.(project);
  return message;
}

async function call(registration: ServiceRegistration, method: DescMethod, role: string, project: Project | '') {
  core.prepareFor(role);
  const metadata = new Metadata();
  metadata.set('authorization', `Bearer ${role}`);
  reached.length = 0;
  const identity = await guard(method, metadata, null);
  const request = requestFor(method, project);
  const isStream = method.methodKind === 'client_streaming' || method.methodKind === 'bidi_streaming';
  const handler = registration.handlers[method.localName] as unknown as (
    request: unknown,
    call: AuthenticatedCall,
  ) => unknown;
  const answer = handler(isStream ? ReadableStream.from([request]) : request, { identity } as AuthenticatedCall);
  if (method.methodKind.endsWith('streaming') && method.methodKind !== 'client_streaming') {
    await Array.fromAsync(answer as AsyncIterable<unknown>);
  }
  await answer;
  return reached[0] as Record<string, unknown>;
}

const METHODS = services.flatMap((registration) =>
  registration.service.methods.map((method) => ({ registration, method })),
);

it('every method authorises each role by its scope, in its own project and in another', async () => {
  const expected = new Map<string, string>();
  const actual = new Map<string, string>();
  for (const { registration, method } of METHODS) {
    const scope = registration.scopes[method.localName]!;
    const isInProject = registration.projects?.[method.localName] !== undefined;
    for (const project of PROJECTS) {
      for (const role of ALL_ROLES) {
        const key = `${method.parent.typeName}.${method.name} in the project ${project}, as ${role}`;
        const isAllowed = hasScope(role, scope, 'cluster') || (isInProject && hasScope(role, scope, project));
        expected.set(key, isAllowed ? 'allowed' : 'refused');
        const outcome = await call(registration, method, role, project).then(
          () => 'allowed',
          (error: unknown) => {
            if (!(error instanceof Rejection) || !['forbidden', 'notFound'].includes(error.code)) throw error;
            if (error.code === 'forbidden' && !(role in JOB_ROLES))
              expect(error.message, key).toContain(`scope ${scope}`);
            return 'refused';
          },
        );
        actual.set(key, outcome);
      }
    }
  }
  expect(Object.fromEntries(actual)).toEqual(Object.fromEntries(expected));
});

it('a request without a project defaults to the only project of its token', async () => {
  for (const { registration, method } of METHODS) {
    const field = registration.projects?.[method.localName];
    if (typeof field !== 'string') continue;
    const ask = async (role: string) => (await call(registration, method, role, ''))[field];
    expect(await ask('maintainer'), `for ${method.name}`).toBe('own');
    expect(await ask('admin')).toBe('');
  }
});

it('a denial of a project-scoped token by a handler is recorded in the audit log', async () => {
  const [execution] = services.filter(({ service }) => service.typeName.endsWith('.Execution'));
  const method = execution?.service.method['execute'];
  if (execution === undefined || method === undefined) throw new Error('there is no method Execute');
  const refuse = async function* () {
    yield await Promise.reject(new Rejection('forbidden', 'not this image'));
  };
  const limited = limitToProjects({ ...execution, handlers: { execute: refuse } as never }, calls);
  core.refusals.length = 0;
  await expect(call(limited, method, 'submitter', 'own')).rejects.toThrow('not this image');
  expect(core.refusals).toMatchObject([{ action: 'Execution.Execute', code: 'forbidden' }]);
});

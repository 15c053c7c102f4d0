import {
  CLUSTER_ROLES,
  type JobLimits,
  PROJECT_SCOPES,
  type ProjectScope,
  ROLES,
  type Scope,
  SCOPES,
} from '../../../../src/access/grants.ts';
import type { TokenView } from '../../../../src/api/views/views.ts';
import { formatCount } from '../../../../src/api/wording/format.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { shownAddress } from '../../../../src/client/http/transport.ts';
import type { Isolation } from '../../../../src/jobs/isolation.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { nodeAddresses, connect } from '../../flags/connect.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { omitUndefined, readDurationFlag } from '../../flags/flag-values.ts';
import { resolveId } from '../../flags/resolve-id.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { EXIT, type Result } from '../../terminal/result.ts';
import { listResult } from '../../terminal/table.ts';
import type { AUTH, TOKEN } from './access-commands.ts';
import { revokeToken } from './token-revoke.ts';

type CreateOptions = OptionsOf<typeof TOKEN.subcommands.create>;

const LOOPBACK = /^(\w+:\/\/)?(localhost|127\.[\d.]+|\[::1\])([:/]|$)/;

const PRIVILEGED_NOTE =
  'everyone who can write to the project can influence its privileged jobs, and so become root on their machines';

const SCOPE_ALIASES: Readonly<Record<string, Scope>> = { read: 'jobs:read', submit: 'jobs:write' };

export const token: Action<typeof TOKEN> = {
  /** Creates a token. Only the token goes to standard output, so that a script can store it. */
  async create(context, _, options) {
    const { name, ttl, uses } = options;
    if (options.join) {
      const created = await connect(context, options).tokens.createForJoining(omitUndefined({ uses, ttl }));
      const validity = `valid for ${formatCount(created.uses, 'node')} until ${created.expiresAt}`;
      return {
        value: created,
        text: created.token,
        note: `${validity}; on the next machine:  quorate up --join TOKEN`,
      };
    }
    if (options.worker) return createPoolToken(context, options);
    if (uses !== undefined)
      throw new UsageError('--uses applies only to tokens for machines', 'add --join or --worker');
    const permissions = options.gitlabRunner ? { runners: readRunnerTerms(options) } : readPermissions(options);
    const created = await connect(context, options).tokens.create({ name, ...permissions, ...omitUndefined({ ttl }) });
    return { value: created, text: created.token, ...(options.privileged && { note: PRIVILEGED_NOTE }) };
  },
  async list(context, _, options) {
    const tokens = await connect(context, options).tokens.list();
    return listResult(tokens, { heading: ['ID', 'NAME', 'EXPIRES', 'SCOPES'], rowOf: tokenRow, optional: ['EXPIRES'] });
  },
  async rotate(context, { id: text }, { ttl, grace, ...options }) {
    const client = connect(context, options);
    const id = await resolveId(client, 'token', text);
    const created = await client.tokens.rotate(id, omitUndefined({ ttl, grace }));
    const old = grace === undefined ? 'is revoked' : `stays valid for at most ${grace}`;
    return { value: created, text: created.token, note: `${created.id} replaces ${id}, which ${old}` };
  },
  revoke: revokeToken,
  // This action is imported on demand, because it needs modules of the server.
  recover: async (context, _, options) => (await import('./token-recover.ts')).recoverToken(context, options),
};

/**
 * Implements `token create --worker`. The note contains the token only on a terminal, because the standard error of a
 * script is often logged.
 */
async function createPoolToken(context: CommandContext, options: CreateOptions): Promise<Result> {
  const { name, ttl, uses, project: projects, pool: [pool, ...more] = [] } = options;
  if (pool === undefined || more.length > 0) throw new UsageError('a worker is in exactly one pool', 'use --pool once');
  const workers = { pool, ...omitUndefined({ projects, uses }) };
  const created = await connect(context, options).tokens.create({ name, workers, ...omitUndefined({ ttl }) });
  const urls = nodeAddresses(context, options).map(shownAddress);
  const start = `quorate worker --url ${urls.join(',')} --token`;
  const note = [
    `on a new machine:  ${start} ${context.stdout.isTerminal ? created.token : 'TOKEN'}`,
    ...(urls.every((url) => LOOPBACK.test(url))
      ? ['another machine needs an address of the API that it can reach']
      : []),
    ...(projects === undefined
      ? ['its workers receive the jobs and secrets of all projects; --project limits them']
      : []),
  ];
  return { value: { ...created, command: `${start} ${created.token}` }, text: created.token, note: note.join('\n') };
}

/** Returns the runner settings of a gitlab-runner token. A tag without a value becomes a label with the value `yes`. */
function readRunnerTerms({ tag = [], pool = [], maxJobs, wait }: CreateOptions) {
  if (pool.length > 1) throw new UsageError('a runner can be in only one pool', 'use --pool once');
  const labels = [...tag, ...pool.map((name) => `pool=${name}`)].map((text) => {
    const equals = text.indexOf('=');
    return equals === -1 ? [text, 'yes'] : [text.slice(0, equals), text.slice(equals + 1)];
  });
  return {
    protocol: 'gitlab' as const,
    labels: Object.fromEntries(labels) as Record<string, string>,
    ...(maxJobs !== undefined && { maxJobs }),
    ...(wait !== undefined && { waitMs: readDurationFlag('--wait', wait) }),
  };
}

/** Returns the permissions of a new token. They apply to the projects of `--project`, or else to the whole cluster. */
function readPermissions({ project, role, scope = [], ...options }: CreateOptions) {
  if (options.tag !== undefined || options.maxJobs !== undefined || options.wait !== undefined)
    throw new UsageError('--tag, --max-jobs and --wait apply only to runner tokens', 'add --gitlab-runner');
  const limits = limitsIn(options);
  const { privileged } = options;
  if (project === undefined) {
    if (privileged) throw new UsageError('--privileged is granted for projects', 'add --project');
    if (Object.keys(limits).length > 0)
      throw new UsageError('job limits apply only to tokens that are limited to projects', 'add --project');
    return { scopes: scopesWithRole(role, scope, CLUSTER_ROLES) };
  }
  const scopes = scopesWithRole(role, scope, ROLES);
  const outside = scopes.find((one) => !isProjectScope(one));
  if (outside !== undefined)
    throw new UsageError(`${outside} applies to the whole cluster`, 'omit either --project or that scope');
  return {
    grants: [
      { projects: [...project], scopes: scopes.filter(isProjectScope), ...limits, ...(privileged && { privileged }) },
    ],
  };
}

function limitsIn({ queue, maxPriority, isolation, image, secret, pool, access }: CreateOptions): JobLimits {
  return omitUndefined({
    queues: queue,
    priority: maxPriority,
    isolation: isolation as readonly Isolation[] | undefined,
    images: image,
    secrets: secret,
    pools: pool,
    access: access === 'own' ? access : undefined,
  });
}

/**
 * Returns the scopes of the role together with the scopes in `more`.
 * @param roles the valid roles, with their scopes
 */
function scopesWithRole(
  role: string | undefined,
  more: readonly string[],
  roles: Readonly<Record<string, readonly Scope[]>>,
): readonly Scope[] {
  if (role === undefined) return checkScopes(more);
  const own = Object.hasOwn(roles, role) ? roles[role] : undefined;
  if (own !== undefined) return more.length === 0 ? own : [...new Set([...own, ...checkScopes(more)])];
  const inCluster = Object.keys(CLUSTER_ROLES).join(', ');
  const inProjects = Object.keys(ROLES).join(', ');
  const where = roles === ROLES ? 'in projects' : 'in the whole cluster';
  throw new UsageError(
    `unknown role ${role} ${where}`,
    `--role is one of ${inCluster}, or with --project one of ${inProjects}`,
  );
}

function isProjectScope(scope: Scope): scope is ProjectScope {
  return (PROJECT_SCOPES as readonly Scope[]).includes(scope);
}

function checkScopes(texts: readonly string[]): readonly Scope[] {
  const known = SCOPES as readonly string[];
  const list = `--scope is one of ${SCOPES.join(', ')}`;
  if (texts.length === 0) throw new UsageError('a token needs at least one scope', list);
  const unknown = texts.find((text) => !known.includes(text));
  if (unknown !== undefined) throw new UsageError(`unknown scope ${unknown}`, list);
  return texts as readonly Scope[];
}

function tokenRow({ id, name, scopes, grants = [], expiresAt, runners, workers }: TokenView): readonly string[] {
  const permissions = [
    ...(scopes.length > 0 ? [scopes.join(' ')] : []),
    ...grants.map(describeGrant),
    ...(runners === undefined ? [] : ['gitlab-runner']),
    ...(workers === undefined ? [] : [describeWorkerTerms(workers)]),
  ];
  return [id, name, expiresAt ?? 'never', permissions.join('; ')];
}

function describeGrant({ projects, scopes, ...limits }: NonNullable<TokenView['grants']>[number]): string {
  const limited = Object.entries(limits).map(([name, limit]) => ` ${name}=${[limit].flat().join(',')}`);
  return `in ${projects.join(', ')}: ${scopes.join(' ')}${limited.join('')}`;
}

function describeWorkerTerms({ pool, projects, uses, used, present }: NonNullable<TokenView['workers']>): string {
  const left = uses === undefined ? '' : `, ${formatCount(uses - used, 'use')} left`;
  return `workers of pool ${pool} for ${projects?.join(', ') ?? 'all projects'} (${present} now${left})`;
}

export const auth: Action<typeof AUTH> = {
  async 'can-i'(context, { action }, { project: given, ...options }) {
    const [scope = action as Scope] = Object.hasOwn(SCOPE_ALIASES, action)
      ? [SCOPE_ALIASES[action]]
      : checkScopes([action]);
    const { project, allowed } = await askPermission(connect(context, options), scope, given);
    const where = project === undefined ? 'in the whole cluster' : `in project ${project}`;
    return {
      value: { scope, project: project ?? null, allowed },
      text: allowed ? 'yes' : `no: this needs the scope ${scope} ${where}`,
      exitCode: allowed ? EXIT.done : EXIT.failed,
    };
  },
};

/**
 * Asks the cluster whether the caller's token has the scope. If no project is given, a token for a single project is
 * checked in that project, because its requests go there.
 */
async function askPermission(client: QuorateClient, scope: Scope, project: string | undefined) {
  const { allowed, defaultProject } = await client.call('GET /v1/tokens/can-i', { query: { scope, project } });
  if (allowed || project !== undefined || defaultProject === undefined || !isProjectScope(scope))
    return { project, allowed };
  return { project: defaultProject, allowed: await client.tokens.can(scope, { project: defaultProject }) };
}

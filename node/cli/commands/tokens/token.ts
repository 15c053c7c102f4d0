import type { TokenView } from '../../../../src/api/views/views.ts';
import { type Scope, SCOPES } from '../../../../src/access/auth.ts';
import {
  CLUSTER_ROLES,
  type JobLimits,
  PROJECT_SCOPES,
  type ProjectScope,
  ROLES,
} from '../../../../src/access/grants.ts';
import type { Isolation } from '../../../../src/jobs/isolation.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { durationOf } from '../../flags/duration-flag.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatCount } from '../../../client/format.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { table } from '../../terminal/table.ts';
import { UsageError } from '../../../client/usage-error.ts';

export interface TokenCreateOptions extends ConnectionOptions {
  readonly name?: string;
  readonly scope?: readonly string[];
  readonly project?: readonly string[];
  readonly role?: string;
  readonly queue?: readonly string[];
  readonly maxPriority?: number;
  readonly isolation?: readonly Isolation[];
  readonly image?: readonly string[];
  readonly secret?: readonly string[];
  readonly pool?: readonly string[];
  readonly ttl?: string;
  readonly join?: true;
  readonly uses?: number;
  readonly gitlabRunner?: true;
  readonly tag?: readonly string[];
  readonly maxJobs?: number;
  readonly wait?: string;
}

/** Prints the token alone, so that it can be put into a file or a variable; the rest goes to standard error. */
export async function tokenCreate(
  context: CommandContext,
  _operands: readonly [],
  options: TokenCreateOptions,
): Promise<number> {
  if (options.join === true) return createJoinToken(context, options);
  if (options.uses !== undefined) throw new UsageError('--uses is for join tokens', 'add --join');
  const ttl = options.ttl === undefined ? {} : { ttl: options.ttl };
  const rights = options.gitlabRunner === true ? { runners: runnerTermsOf(options) } : rightsOf(options);
  const request = { name: options.name ?? 'cli', ...rights, ...ttl };
  const created = await connect(context, options).tokens.create(request);
  if (options.json === true) await context.stdout.json(created);
  else await context.stdout.line(created.token);
  return EXIT.done;
}

async function createJoinToken(context: CommandContext, options: TokenCreateOptions): Promise<number> {
  const { uses, ttl } = options;
  const created = await connect(context, options).tokens.createForJoining({
    ...(uses === undefined ? {} : { uses }),
    ...(ttl === undefined ? {} : { ttl }),
  });
  if (options.json === true) {
    await context.stdout.json(created);
    return EXIT.done;
  }
  await context.stdout.line(created.token);
  const until = `good for ${formatCount(created.uses, 'node')} until ${created.expiresAt}`;
  await context.stderr.line(`${until}; on the next machine:  quorate up --join TOKEN`);
  return EXIT.done;
}

/** A tag without a value becomes a label with the value `yes`. */
function runnerTermsOf({ tag = [], pool = [], maxJobs, wait }: TokenCreateOptions) {
  if (pool.length > 1) throw new UsageError('a runner has one pool', 'give --pool once');
  const labels = [...tag, ...pool.map((name) => `pool=${name}`)].map((text) => {
    const at = text.indexOf('=');
    return at === -1 ? [text, 'yes'] : [text.slice(0, at), text.slice(at + 1)];
  });
  return {
    protocol: 'gitlab' as const,
    labels: Object.fromEntries(labels) as Record<string, string>,
    ...(maxJobs !== undefined && { maxJobs }),
    ...(wait !== undefined && { waitMs: durationOf('--wait', wait) }),
  };
}

/** With `--project` the rights are for these projects, otherwise for the whole cluster. */
function rightsOf({ project, role, scope = [], ...options }: TokenCreateOptions) {
  if (options.tag !== undefined || options.maxJobs !== undefined || options.wait !== undefined)
    throw new UsageError('--tag, --max-jobs and --wait are for runners', 'add --gitlab-runner');
  const limits = limitsIn(options);
  if (project === undefined) {
    if (Object.keys(limits).length > 0)
      throw new UsageError('only tokens that are limited to projects can limit what their jobs use', 'add --project');
    return { scopes: scopesWithRole(role, scope, CLUSTER_ROLES) };
  }
  const scopes = scopesWithRole(role, scope, ROLES);
  const outside = scopes.find((one) => !isProjectScope(one));
  if (outside !== undefined)
    throw new UsageError(`${outside} concerns the whole cluster`, 'leave out --project, or that scope');
  return { grants: [{ projects: [...project], scopes: scopes.filter(isProjectScope), ...limits }] };
}

function limitsIn({ queue, maxPriority, isolation, image, secret, pool }: TokenCreateOptions): JobLimits {
  const limits: { readonly [Name in keyof Required<JobLimits>]: JobLimits[Name] | undefined } = {
    queues: queue,
    priority: maxPriority,
    isolation,
    images: image,
    secrets: secret,
    pools: pool,
  };
  return Object.fromEntries(Object.entries(limits).filter(([, value]) => value !== undefined));
}

/** @param roles those that are possible here */
function scopesWithRole(
  role: string | undefined,
  more: readonly string[],
  roles: Readonly<Record<string, readonly Scope[]>>,
): readonly Scope[] {
  if (role === undefined) return scopesOf(more);
  const own = Object.hasOwn(roles, role) ? roles[role] : undefined;
  if (own !== undefined) return more.length === 0 ? own : [...new Set([...own, ...scopesOf(more)])];
  const [inCluster, inProjects] = [CLUSTER_ROLES, ROLES].map((some) => Object.keys(some).join(', '));
  const where = roles === ROLES ? 'in projects' : 'in the whole cluster';
  throw new UsageError(
    `there is no role ${role} ${where}`,
    `--role is one of ${inCluster}, or with --project one of ${inProjects}`,
  );
}

function isProjectScope(scope: Scope): scope is ProjectScope {
  return (PROJECT_SCOPES as readonly Scope[]).includes(scope);
}

function scopesOf(texts: readonly string[]): readonly Scope[] {
  const known = SCOPES as readonly string[];
  const list = `--scope is one of ${SCOPES.join(', ')}`;
  if (texts.length === 0) throw new UsageError('a token needs at least one scope', list);
  const unknown = texts.find((text) => !known.includes(text));
  if (unknown !== undefined) throw new UsageError(`there is no scope ${unknown}`, list);
  return texts as readonly Scope[];
}

export async function tokenList(
  context: CommandContext,
  _operands: readonly [],
  options: ConnectionOptions,
): Promise<number> {
  const tokens = await connect(context, options).tokens.list();
  if (options.json === true) {
    for (const token of tokens) await context.stdout.json(token);
    return EXIT.done;
  }
  const rows = tokens.map(({ id, name, scopes, grants = [], expiresAt, runners }) => [
    id,
    name,
    expiresAt ?? 'never',
    [
      ...(scopes.length > 0 ? [scopes.join(' ')] : []),
      ...grants.map(describeGrant),
      ...(runners === undefined ? [] : ['gitlab-runner']),
    ].join('; '),
  ]);
  await context.stdout.line(table(['ID', 'NAME', 'EXPIRES', 'SCOPES'], rows, context.stdout.columns, ['EXPIRES']));
  return EXIT.done;
}

function describeGrant({ projects, scopes, ...limits }: NonNullable<TokenView['grants']>[number]): string {
  const limited = Object.entries(limits).map(([name, limit]) => ` ${name}=${[limit].flat().join(',')}`);
  return `in ${projects.join(', ')}: ${scopes.join(' ')}${limited.join('')}`;
}

export async function tokenRevoke(
  context: CommandContext,
  [id]: readonly [id: string],
  options: ConnectionOptions & { readonly withCreated?: true },
): Promise<number> {
  await connect(context, options).tokens.revoke(id, options.withCreated === true ? { created: 'revoke' } : {});
  if (options.json === true) await context.stdout.json({ id, revoked: true });
  else await context.stdout.line(`${id} revoked`);
  return EXIT.done;
}

/** Short forms for people. */
const ACTIONS: Readonly<Record<string, Scope>> = { read: 'jobs:read', submit: 'jobs:write' };

export async function canI(
  context: CommandContext,
  [text]: readonly [action: string],
  options: ConnectionOptions & { readonly project?: string },
): Promise<number> {
  const [scope = text as Scope] = Object.hasOwn(ACTIONS, text) ? [ACTIONS[text]] : scopesOf([text]);
  const { project } = options;
  const allowed = await connect(context, options).tokens.can(scope, project === undefined ? {} : { project });
  const where = project === undefined ? 'in the whole cluster' : `in the project ${project}`;
  if (options.json === true) await context.stdout.json({ scope, project: project ?? null, allowed });
  else await context.stdout.line(allowed ? 'yes' : `no: this needs the scope ${scope} ${where}`);
  return allowed ? EXIT.done : EXIT.failed;
}

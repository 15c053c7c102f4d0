import type { VNode } from 'preact';
import { CLUSTER_ROLES, ROLES, type Scope } from '../../../src/access/grants.ts';
import type { CreatedToken } from '../../../src/api/views/token-view.ts';
import { parseDuration } from '../../../src/base/units.ts';
import type { BodyOf } from '../../../src/client/http/calls.ts';
import { client } from '../../api/client.ts';
import { can } from '../../api/user.ts';
import { Command, commandLine } from '../../ui/command.tsx';
import { FormAction } from './form-action.tsx';
import { defined, type GivenSettings, parseWordList, parseNumberField, type FormSetting } from './setting.ts';

type TokenRequest = BodyOf<'POST /v1/tokens'>;

const NAME: FormSetting = { flag: 'name', title: 'Name', isRequired: true };
const TTL: FormSetting = { flag: 'ttl', title: 'Valid for', placeholder: 'no expiry', hint: 'For example 12h or 90d.' };
const heading = 'Limits for its jobs in these projects';

const FOR_CLIENTS: readonly FormSetting[] = [
  NAME,
  TTL,
  {
    flag: 'role',
    title: 'Role',
    value: 'submitter',
    choices: [...Object.keys({ ...ROLES, ...CLUSTER_ROLES }), ''],
    placeholder: 'only the scopes below',
    hint: 'The roles operator and admin apply to the whole cluster.',
  },
  {
    flag: 'project',
    title: 'Projects',
    kind: 'list',

    hint: 'For example shop, team/*.',
  },
  { flag: 'scope', title: 'Further scopes', kind: 'list', hint: 'For example secrets:write.' },
  { flag: 'queue', title: 'Queues', kind: 'list', placeholder: 'all', heading },
  { flag: 'pool', title: 'Pools', kind: 'list', placeholder: 'all', heading },
  { flag: 'image', title: 'Images', kind: 'list', placeholder: 'all', heading },
  { flag: 'secret', title: 'Secrets', kind: 'list', placeholder: 'all', heading },
  { flag: 'isolation', title: 'Isolation', kind: 'list', placeholder: 'sandbox, image', heading },
  { flag: 'max-priority', title: 'Highest priority', heading },
  { flag: 'access', title: 'Access of jobs', choices: ['', 'own'], placeholder: 'own or project', heading },
];

const FOR_WORKERS: readonly FormSetting[] = [
  NAME,
  TTL,
  { flag: 'pool', title: 'Pool', isRequired: true },
  { flag: 'uses', title: 'Number of workers', placeholder: 'any' },
  {
    flag: 'project',
    title: 'Projects',
    kind: 'list',
    placeholder: 'all',
    hint: 'The workers get the jobs and secrets of these projects.',
  },
];

const FOR_GITLAB: readonly FormSetting[] = [
  NAME,
  TTL,
  { flag: 'tag', title: 'Labels', kind: 'list', hint: 'For example linux, pool=office.' },
  { flag: 'max-jobs', title: 'Concurrent jobs of each runner' },
  { flag: 'wait', title: 'Wait for a job', placeholder: '2s' },
];

export function CreateTokens(): VNode {
  return (
    <>
      {can('cluster:write') && (
        <FormAction
          label="Join token"
          title="Create join token"
          settings={[
            { flag: 'uses', title: 'Number of nodes', placeholder: '1' },
            { ...TTL, placeholder: '1h', hint: 'At most 30d.' },
          ]}
          words={(flags) => ['token', 'create', '--join', ...flags]}
          run={async ({ uses, ttl }) => {
            const { token } = await client.tokens.createForJoining(defined({ uses: parseNumberField(uses), ttl }));
            return <ShownOnce token={token} command={commandLine(['up', '--join', token])} />;
          }}
        >
          <p>With it, machines become members of the cluster and get a copy of its state.</p>
        </FormAction>
      )}
      <FormAction
        label="GitLab runner token"
        title="Create runner token"
        settings={FOR_GITLAB}
        words={(flags) => ['token', 'create', '--gitlab-runner', ...flags]}
        run={(given) => create(given, runnerTermsOf(given))}
      >
        <p>With it, gitlab-runner requests jobs from this cluster.</p>
      </FormAction>
      <FormAction
        label="Worker token"
        title="Create worker token"
        settings={FOR_WORKERS}
        words={(flags) => ['token', 'create', '--worker', ...flags]}
        run={(given) => {
          const { pool = '', project, uses } = given;
          return create(given, {
            workers: { pool, ...defined({ projects: parseWordList(project), uses: parseNumberField(uses) }) },
          });
        }}
      >
        <p>With it, machines register as workers, which only run jobs.</p>
      </FormAction>
      <FormAction
        label="Create token"
        kind="primary"
        settings={FOR_CLIENTS}
        words={(flags) => ['token', 'create', ...flags]}
        run={(given) => create(given, permissionsOf(given))}
      />
    </>
  );
}

async function create({ name = '', ttl }: GivenSettings, rights: Omit<TokenRequest, 'name'>): Promise<VNode> {
  return <NewToken created={await client.tokens.create({ name, ...rights, ...defined({ ttl }) })} />;
}

export function NewToken({ created: { token, workers, runners } }: { readonly created: CreatedToken }): VNode {
  const where = ['--url', location.origin, '--token', token];
  if (workers !== undefined) return <ShownOnce token={token} command={commandLine(['worker', ...where])} />;
  if (runners !== undefined) return <ShownOnce token={token} command={`gitlab-runner register ${where.join(' ')}`} />;
  return <ShownOnce token={token} />;
}

function ShownOnce({ token, command }: { readonly token: string; readonly command?: string }): VNode {
  return (
    <>
      <p class="strong" role="status">
        Copy the token now. It cannot be shown again.
      </p>
      <Command text={token} />
      {command !== undefined && (
        <>
          <p>On the new machine, which must be able to reach this cluster at its address:</p>
          <Command text={command} />
        </>
      )}
    </>
  );
}

/** Builds the scopes or grants of a token from the form. The node checks the names of scopes and limits. */
function permissionsOf(given: GivenSettings): Omit<TokenRequest, 'name'> {
  const { role, access } = given;
  const projects = parseWordList(given['project']);
  const roles: Readonly<Record<string, readonly Scope[]>> = projects === undefined ? CLUSTER_ROLES : ROLES;
  const ofRole = role === undefined ? [] : roles[role];
  if (ofRole === undefined) {
    const next = projects === undefined ? 'projects. Name at least one' : 'the whole cluster. Leave the projects empty';
    throw new Error(`The role ${role ?? ''} is for ${next}.`);
  }
  const scopes = [...new Set([...ofRole, ...(parseWordList<Scope>(given['scope']) ?? [])])];
  if (scopes.length === 0) throw new Error('A token needs a role or at least one scope.');
  const limits = defined({
    queues: parseWordList(given['queue']),
    pools: parseWordList(given['pool']),
    images: parseWordList(given['image']),
    secrets: parseWordList(given['secret']),
    isolation: parseWordList(given['isolation']),
    priority: parseNumberField(given['max-priority']),
    access,
  });
  if (projects !== undefined) return { grants: [{ projects, scopes, ...limits }] } as Pick<TokenRequest, 'grants'>;
  if (Object.keys(limits).length > 0) throw new Error('Limits for jobs apply only in projects. Name at least one.');
  return { scopes };
}

function runnerTermsOf({ tag, wait, 'max-jobs': maxJobs }: GivenSettings): Pick<TokenRequest, 'runners'> {
  const labels = (parseWordList(tag) ?? []).map((text) => {
    const [name = '', ...value] = text.split('=');
    return [name, value.length === 0 ? 'yes' : value.join('=')] as const;
  });
  const terms = defined({
    maxJobs: parseNumberField(maxJobs),
    waitMs: wait === undefined ? undefined : parseDuration(wait),
  });
  return { runners: { protocol: 'gitlab', labels: Object.fromEntries(labels), ...terms } };
}

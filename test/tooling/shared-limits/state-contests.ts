import { expect } from 'vitest';
import { PROJECT_SCOPES } from '../../../src/access/grants.ts';
import type { TokenId } from '../../../src/base/ids.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import type { Command, CommandResult } from '../../../src/state/proposal.ts';
import { bearer, changeNames, createGroup, createSchedule, jobId, submit, TestReplica } from '../../src/builders.ts';
import { createPipeline, setPipelineSettings } from '../../src/pipeline-builders.ts';
import { commitId, connectRepository } from '../../src/repository-builders.ts';
import type { Contest } from './contest.ts';

/** A cluster in which each project has a token. */
export class Teams {
  readonly replica = TestReplica.founded();
  #level = 1;
  #count = 0;

  constructor(level = LATEST_LEVEL) {
    this.raiseTo(level);
  }

  raiseTo(level: number): void {
    while (this.#level < level) this.replica.system({ kind: 'raiseLevel', level: (this.#level += 1) });
  }

  /** A number that was not used before. */
  next(): number {
    return (this.#count += 1);
  }

  /** Proposes a command with the token of the project. */
  as(project: string, command: Command): CommandResult {
    if (!this.replica.state.tokens.has(project as TokenId)) {
      expect(this.replica.local(tokenFor(project, project))).toEqual([{ ok: true }]);
    }
    return only(this.replica.propose(bearer(project), [command]));
  }
}

export function tokenFor(project: string, id: string): Command {
  const grants = [{ projects: [project], scopes: PROJECT_SCOPES }];
  return { kind: 'createToken', id: id as TokenId, name: id, hash: id, scopes: [], grants, expiresAt: null };
}

export function setSecret(project: string, n: number): Command {
  return { kind: 'setSecret', project, name: `S${n}`, sealed: 'sealed' };
}

/** The login of a pipeline, each from another branch. */
export function logIn({ replica }: Teams, project: string, n: number): CommandResult {
  const grants = [{ projects: [project], scopes: PROJECT_SCOPES }];
  const rules = [{ claims: { project }, scopes: [], grants }];
  const name = project.replaceAll('/', '-');
  const settings = { issuer: `https://${name}.example`, audience: 'quorate', ttlMs: 60_000, rules };
  if (!replica.state.identityProviders.has(name)) replica.local({ kind: 'setIdentityProvider', name, ...settings });
  const index = replica.state.identityProviders.get(name)?.index ?? 0;
  const login = { provider: name, index, subject: `branch-${n}`, claims: { project: [project] }, until: replica.at };
  return only(replica.system({ kind: 'exchangeToken', id: `login-${n}` as TokenId, hash: 'hash', ...login }));
}

function only([result]: readonly CommandResult[]): CommandResult {
  return result ?? expect.unreachable('a command has a result');
}

type Ask = (teams: Teams, project: string, n: number) => CommandResult;

function byTeam(make: (project: string, n: number) => Command): Ask {
  return (teams, project, n) => teams.as(project, make(project, n));
}

/** Single jobs, the lines of batches and groups take turns. */
function keyed(project: string, n: number): Command {
  const idempotency = { key: `key-${n}`, bodyHash: 'hash' };
  const batch = { key: idempotency.key, line: 1, base: jobId(n * 2 ** 24) };
  if (n % 3 === 0) return submit(n, { spec: { project }, idempotency });
  if (n % 3 === 1) return { ...submit(n, { spec: { project } }), batch } as Command;
  return { ...createGroup(n, { project }), idempotency } as Command;
}

function connect(teams: Teams, project: string, id: string): CommandResult {
  teams.replica.local(setPipelineSettings(project, { allowHosts: ['git.example'] }));
  return teams.as(project, connectRepository(id, project));
}

function addRef(teams: Teams, project: string, n: number): CommandResult {
  const id = project.replaceAll('/', '-');
  connect(teams, project, id);
  const heads = [{ ref: `refs/heads/b${n}`, commit: commitId(n) }];
  return only(teams.replica.system({ kind: 'noteRepositoryRefs', id, heads, known: 'keep', isComplete: true }));
}

const ASKS = {
  liveJobs: byTeam((project, n) => submit(n, { spec: { project } })),
  idempotencyKeys: byTeam(keyed),
  groups: byTeam((project, n) => createGroup(n, { project })),
  schedules: byTeam((project, n) => createSchedule(`s${n}`, { spec: { command: ['true'], project } })),
  secrets: byTeam(setSecret),
  runningPipelines: byTeam((project, n) => createPipeline(n, { project })),
  repositories: (teams, project, n) => connect(teams, project, `r${n}`),
  allRepositoryRefs: addRef,
  contentNames: byTeam((project, n) => changeNames(['files', project, `n${n}`])),
  allContentParts: byTeam((project, n) => changeNames(['files', project, `n${n}`], { parts: [`sha256:${n}`] })),
  tokens: ({ replica }, project, n) => only(replica.local(tokenFor(project, `t${n}`))),
  exchangedTokens: logIn,
} satisfies Record<string, Ask>;

export type StateContestName = keyof typeof ASKS;
export const STATE_CONTESTS = Object.keys(ASKS) as readonly StateContestName[];

export function stateContest(name: StateContestName, teams = new Teams()): Contest {
  return {
    async take(project) {
      const result = ASKS[name](teams, project, teams.next());
      return result.ok ? null : result.message;
    },
    restart: () => teams.replica.reload(),
  };
}

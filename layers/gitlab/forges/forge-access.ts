import { LRUCache } from 'lru-cache';
import type { Replica, SecretSealer } from '../../../node/server/index.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { Fault } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { shorten } from '../../../src/base/text.ts';
import {
  type ForgeActivity,
  type ForgeSecrets,
  forgeSecretsName,
  type Repository,
} from '../rules/forges/repository.ts';
import { allowsHost, hostNotAllowed } from '../rules/pipelines/pipeline-settings.ts';
import { GitlabTables } from '../state/tables.ts';
import { ForgeClient } from './forge-client.ts';
import { OutsideFailure } from './outside-requests.ts';

export interface ForgeAccessDependencies {
  readonly replica: Pick<Replica, 'state' | 'propose'>;
  readonly sealer: Pick<SecretSealer, 'open'>;
}

/** What a status of a forge's answer says about the token. */
const ADVICE: Readonly<Record<number, string>> = {
  401: 'it refuses the token',
  403: 'the token lacks a permission or has reached a limit',
  404: 'the repository is gone, or the token lacks a permission',
};

/** Gives a member the clients and secrets of connected repositories, and records their problems. */
export class ForgeAccess {
  readonly #dependencies: ForgeAccessDependencies;
  /** The clients, which keep their connections, by the encrypted secrets of their repository. */
  readonly #clients = new LRUCache<string, ForgeClient>({ max: LIMITS.repositories });

  constructor(dependencies: ForgeAccessDependencies) {
    this.#dependencies = dependencies;
  }

  /** Returns the secrets of a repository, or null if they were lost in a restore. */
  secretsOf({ id, sealed }: Repository): ForgeSecrets | null {
    return openJson<ForgeSecrets>(this.#dependencies.sealer, forgeSecretsName(id), sealed);
  }

  /** @throws OutsideFailure if the host is no longer allowed, or the token is lost */
  clientOf(repository: Repository): ForgeClient {
    const { project, url, sealed } = repository;
    this.expectAllowed(project, new URL(url).host);
    const known = sealed === null ? undefined : this.#clients.get(sealed);
    if (known !== undefined) return known;
    const secrets = this.secretsOf(repository);
    if (sealed === null || secrets === null)
      throw new OutsideFailure('its token was lost when the cluster was restored: connect it again');
    const client = new ForgeClient(repository, secrets.token);
    this.#clients.set(sealed, client);
    return client;
  }

  /** @throws OutsideFailure unless members may contact the host for the project */
  expectAllowed(project: string, host: string): void {
    const settings = this.#dependencies.replica.state.of(GitlabTables).pipelineSettings.get(project);
    if (!allowsHost(settings, host)) throw new OutsideFailure(hostNotAllowed(project, host));
  }

  /** Records the problem of an activity, or with null that it has none, unless the state already says so. */
  async noteProblem(id: string, activity: ForgeActivity, failure: OutsideFailure | null): Promise<void> {
    const { replica } = this.#dependencies;
    const problem = failure && shorten(describeFailure(failure));
    const repository = replica.state.of(GitlabTables).repositories.get(id);
    if (repository === undefined || repository.problems[activity] === problem) return;
    const ofToken = failure !== null && refusesToken(activity, failure) && ({ refusesToken: true } as const);
    await replica.propose(SYSTEM, [{ kind: 'noteRepositoryProblem', id, activity, problem, ...ofToken }]);
  }
}

/** Returns whether a forge refuses the token itself, rather than for a rate limit or for a commit that is gone. */
function refusesToken(activity: ForgeActivity, { status, pauseMs }: OutsideFailure): boolean {
  return pauseMs === 0 && (status === 401 || status === 403 || (status === 404 && activity === 'reading'));
}

export function describeFailure({ message, status }: OutsideFailure): string {
  const advice = ADVICE[status ?? 0];
  return advice === undefined ? message : `${message}: ${advice}`;
}

/** Decrypts JSON that the cluster has encrypted. Returns null if the cluster lacks the text or its key. */
export function openJson<Value>(
  sealer: Pick<SecretSealer, 'open'>,
  name: Parameters<SecretSealer['open']>[0],
  sealed: string | null,
): Value | null {
  try {
    return sealed === null ? null : (JSON.parse(sealer.open(name, sealed)) as Value);
  } catch (error) {
    if (error instanceof Fault) return null;
    throw error;
  }
}

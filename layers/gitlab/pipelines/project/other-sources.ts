import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { folderRepository } from '../../../../node/client/folder-repository.ts';
import type { OtherSources, RepositoryFiles } from '../config/config.ts';
import { reject } from '../config/problem.ts';
import { download } from './download.ts';
import { type AmbiguousRefs, fetchProject, openClone, type Revision } from './git-project.ts';

export interface OtherSourcesOptions {
  /** The hosts of `--allow-include`. A host without a port stands for all its ports. */
  readonly allowed: readonly string[];
  /** The text that precedes the path of a project in its git address, such as `git@host:` or `https://host/`. */
  readonly server: string | null;
  /** The clones or plain folders of `--include-project`, by the path of the project that they stand for. */
  readonly folders: Readonly<Record<string, string>>;
  /** Default: `takeTag`. */
  readonly ambiguousRefs?: AmbiguousRefs;
  /** Whether `server` ignores the case of paths, as the forges of connected repositories do. */
  readonly ignoresCase?: boolean;
}

const TEMPLATES = { project: 'gitlab-org/gitlab', folder: 'lib/gitlab/ci/templates' };
/** Matches a path of which no part can be an option or lead to a parent folder. */
const PLAIN_PATH = /^\.?\w[\w.+-]*(?:\/\.?\w[\w.+-]*)*$/;

/**
 * Opens the sources of includes from outside the project. Each source is fetched once.
 * @param env provides TMPDIR and the proxy variables
 */
export function openOtherSources(options: OtherSourcesOptions, env: NodeJS.ProcessEnv): OtherSources & AsyncDisposable {
  return new Sources(env, options);
}

class Sources implements OtherSources, AsyncDisposable {
  readonly #env: NodeJS.ProcessEnv;
  readonly #options: OtherSourcesOptions;
  readonly #projects = new Map<string, Promise<RepositoryFiles>>();
  readonly #files = new Map<string, Promise<Uint8Array>>();
  readonly #temporary: string[] = [];
  readonly #closing = new AbortController();

  constructor(env: NodeJS.ProcessEnv, options: OtherSourcesOptions) {
    this.#env = env;
    this.#options = options;
  }

  project(path: string, ref: string | null): Promise<RepositoryFiles> {
    return this.#open(this.#options.server, path, { kind: 'ref', name: ref ?? 'HEAD' });
  }

  component(host: string, path: string, version: string): Promise<RepositoryFiles> {
    const { server } = this.#options;
    const named = `https://${host}/`;
    const isOwn = server !== null && addressOf(server)?.hostname === addressOf(named)?.hostname;
    return this.#open(isOwn ? server : named, path, { kind: 'version', name: version });
  }

  remote(url: string): Promise<Uint8Array> {
    const check = (target: URL): void => {
      if (this.#allows(target)) return;
      reject(
        `remote file \`${url}\` is on ${target.hostname}: allow fetching it with --allow-include ${target.hostname}`,
      );
    };
    return this.#files.getOrInsertComputed(url, () =>
      download(url, { check, env: this.#env, signal: this.#closing.signal }),
    );
  }

  async template(name: string): Promise<Uint8Array> {
    if (!PLAIN_PATH.test(name)) reject(`template file \`${name}\` is not a valid location`);
    const path = `${TEMPLATES.folder}/${name}`;
    const folder = this.#folderOf(TEMPLATES.project);
    if (folder === undefined) return this.remote(`https://gitlab.com/${TEMPLATES.project}/-/raw/HEAD/${path}`);
    return (
      (await folderRepository(folder).read(path)) ?? reject(`template file \`${path}\` does not exist in ${folder}`)
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await Promise.allSettled([...this.#projects.values(), ...this.#files.values()]);
    await Promise.all(this.#temporary.map((folder) => rm(folder, { recursive: true, force: true })));
  }

  #open(server: string | null, path: string, revision: Revision): Promise<RepositoryFiles> {
    return this.#projects.getOrInsertComputed(JSON.stringify([server, path, revision]), async () => {
      const folder = this.#folderOf(path);
      if (folder === undefined) return this.#fetch(server, path, revision);
      const needsCommit = revision.name !== 'HEAD' && existsSync(join(folder, '.git'));
      return needsCommit ? openClone(folder, revision) : folderRepository(folder);
    });
  }

  async #fetch(server: string | null, path: string, revision: Revision): Promise<RepositoryFiles> {
    if (!PLAIN_PATH.test(path)) reject(`\`${path}\` is not the path of a project`);
    const remedy = `specify a local copy with --include-project ${path}=DIR`;
    const address = server === null ? null : addressOf(server);
    if (server === null || address === null) reject(`the server of the project \`${path}\` is unknown: ${remedy}`);
    const { hostname } = address;
    if (!this.#allows(address))
      reject(`project \`${path}\` is on ${hostname}: allow fetching it with --allow-include ${hostname}, or ${remedy}`);
    const folder = await mkdtemp(join(this.#env['TMPDIR'] || tmpdir(), 'quorate-include-'));
    this.#temporary.push(folder);
    // Git gets the address that was checked, because it parses odd ones differently.
    const spelling = this.#options.ignoresCase && server === this.#options.server ? path.toLowerCase() : path;
    const url = `${server.includes('://') ? address.href : server}${spelling}.git`;
    const { ambiguousRefs = 'takeTag' } = this.#options;
    return fetchProject({ url, path, folder, signal: this.#closing.signal, ambiguousRefs }, revision);
  }

  #folderOf(path: string): string | undefined {
    const [, folder] =
      Object.entries(this.#options.folders).find(([key]) => key.toLowerCase() === path.toLowerCase()) ?? [];
    if (folder !== undefined && !existsSync(folder))
      reject(`the folder of --include-project ${path}=${folder} does not exist`);
    return folder;
  }

  #allows({ host, hostname }: URL): boolean {
    const allowed = this.#options.allowed.map((name) => name.toLowerCase());
    return [host, hostname].some((name) => allowed.includes(name.toLowerCase()));
  }
}

function addressOf(server: string): URL | null {
  const address = URL.parse(server.includes('://') ? server : `ssh://${server.replace(/:[^:]*$/, '')}`);
  return address?.hostname ? address : null;
}

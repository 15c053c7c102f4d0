import { readFile } from 'node:fs/promises';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { type BazelWorkspace, processesOf, remoteFlagsAt } from '../../support/workloads/bazel-workspace.ts';
import { KIB, MIB, sha256Of, type Team, type Work } from './team.ts';

/** The libraries that never change, and those that change in each round. */
const STABLE = { count: 8, bytes: 256 * KIB };
const CHANGING = { count: 5, bytes: MIB };

/** The builds of all teams take turns in one server of Bazel, because each server costs much memory and processor time. */
export class Builds {
  readonly #workspace: BazelWorkspace;
  readonly #turn = new Semaphore(1);

  constructor(workspace: BazelWorkspace) {
    this.#workspace = workspace;
  }

  /** Each round begins without local results, as a job of CI does. A last action reads all libraries. */
  of(team: Team): Work {
    return (round) => this.#turn.run(() => this.#build(team, round));
  }

  async #build({ project, grpc, token }: Team, round: number): ReturnType<Work> {
    const workspace = this.#workspace;
    const libraries = [
      ...Array.from({ length: STABLE.count }, (_, n) => ({ name: `stable-${n}`, bytes: STABLE.bytes })),
      ...Array.from({ length: CHANGING.count }, (_, n) => ({ name: `changed-${round}-${n}`, bytes: CHANGING.bytes })),
    ].map(({ name, bytes }) => ({ name, bytes, line: `${project}-${name}` }));
    const rules = libraries.map(({ name, bytes, line }) =>
      genrule(name, [], `(yes ${line} || true) | head -c ${bytes}`),
    );
    const names = libraries.map(({ name }) => name);
    await workspace.write(`${project}/BUILD`, [...rules, genrule('sum', names, 'cat $(SRCS) | sha256sum')].join('\n'));
    await workspace.run('clean');
    const result = await workspace.run('build', [...remoteFlagsAt(grpc, token), `//${project}:sum`]);
    if (result.code !== 0) throw new Error(result.stderr);
    const expected = sha256Of(Buffer.concat(libraries.map(({ bytes, line }) => Buffer.alloc(bytes, `${line}\n`))));
    const sum = await readFile(workspace.built(`${project}/sum.out`), 'utf8');
    if (!sum.startsWith(expected)) throw new Error(`the libraries have the checksum ${sum}, and not ${expected}`);
    return {
      newBytes: CHANGING.count * CHANGING.bytes,
      lookups: round === 0 ? 0 : STABLE.count,
      hits: processesOf(result)['remote cache hit'] ?? 0,
    };
  }
}

function genrule(name: string, sources: readonly string[], command: string): string {
  return `genrule(name = "${name}", srcs = ${JSON.stringify(sources)}, outs = ["${name}.out"], cmd = "${command} > $@")`;
}

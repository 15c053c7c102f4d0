// Runs random graphs of jobs through random edits, each time with and without reuse. Every job prints all that it can
// see, so the runs without reuse say which jobs an edit affects, without any knowledge of keys.
import { execFile } from 'node:child_process';
import { chmodSync, existsSync, lstatSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { scanFolder } from '../../../node/blobs/trees/index.ts';
import { uploadTree } from '../../../node/client/upload-tree.ts';
import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { PROTECTED_LABEL } from '../../../src/jobs/caches.ts';
import { Chance } from '../../sim/support/chance.ts';
import { copyPrograms } from '../../support/host-system.ts';
import { writeImageLayout } from '../../support/images/image-layout.ts';
import { needs } from '../../support/needs/needs.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { randomRuns, SEED } from '../../support/random-runs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const JOBS = 6;
const ROUNDS_OF_EDITS = 2;
const PATHS = ['a/x.c', 'a/.y', 'a/deep/z.md', 'b/x.c', 'b/y.md', 'top.c'];
const SELECTIONS = [['a'], ['b'], ['**/*.c'], ['a', '!**/*.md'], ['!a'], ['*/deep', 'top.c']];
const EDITS = ['file', 'file', 'mode', 'link', 'removal', 'variable', 'secret', 'image', 'ref', 'nothing'] as const;

/** Prints the files, the variable, the secret and the image. The log would mask the secret itself. */
const SCRIPT = `seen=$(
  find . ! -type l -printf '%p %y %m\\n' -o -printf '%p %l\\n' | sort
  find . -type f | sort | while read -r file; do cat "$file"; done
  echo "$MODE \${TOKEN##*-}"
  if [ -e /flavour ]; then cat /flavour; fi
)
echo "$seen"
case $seen in *broken*) exit 1 ;; esac
if [ "$1" = all ]; then echo "$seen"; else find . -type f -name '*.c' | sort; fi > "$QUORATE_OUTPUTS/made"`;

interface Node {
  readonly only: readonly string[];
  readonly needs: readonly number[];
  readonly uses: 'variable' | 'secret' | 'image' | 'files';
  /** A job that keeps only `names` often builds the same after an edit. */
  readonly keeps: 'all' | 'names';
}

function randomGraph(chance: Chance): readonly Node[] {
  const uses = chance.shuffled(['variable', 'secret', 'image', 'files', 'files', 'files'] as const);
  return Array.from({ length: JOBS }, (_, at) => ({
    // Each pattern must select something, also after the removal of a file.
    only: chance.pick(SELECTIONS).map((pattern) => (pattern.startsWith('!') ? pattern : `{${pattern},always}`)),
    needs: [...Array(at).keys()].filter(() => chance.happens(0.25)),
    uses: uses[at]!,
    keeps: chance.pick(['all', 'names'] as const),
  }));
}

const cluster = useSharedCluster({ size: 1 });

/** A project with all that the edits change. */
class Project {
  mode = 'debug';
  isProtected = true;
  readonly client: QuorateClient;
  readonly name: string;
  readonly folder: string;

  constructor(client: QuorateClient, name: string, folder: string) {
    this.client = client;
    this.name = name;
    this.folder = folder;
  }

  async edit(kind: (typeof EDITS)[number], chance: Chance): Promise<void> {
    const path = join(this.folder, 'sources', chance.pick(PATHS));
    const found = lstatSync(path, { throwIfNoEntry: false });
    const value = chance.pick(['one', 'two', 'three']);
    if (['file', 'link', 'removal'].includes(kind)) rmSync(path, { force: true });
    if (kind === 'file') writeFileSync(path, `${chance.happens(0.15) ? 'broken' : value}\n`);
    if (kind === 'link') symlinkSync(value, path);
    if (kind === 'mode' && found?.isFile()) chmodSync(path, found.mode ^ 0o111);
    if (kind === 'variable') this.mode = value;
    if (kind === 'secret') await this.client.secrets.set({ name: 'TOKEN', project: this.name }, `a-secret-${value}`);
    if (kind === 'image') await this.#pushImage(value);
    if (kind === 'ref') this.isProtected = !this.isProtected;
  }

  async #pushImage(flavour: string): Promise<void> {
    const root = join(this.folder, flavour);
    if (!existsSync(root)) {
      copyPrograms(['/bin/sh', '/bin/cat', '/usr/bin/find', '/usr/bin/sort'], root);
      writeFileSync(join(root, 'flavour'), flavour);
      writeImageLayout(`${root}.oci`, [root]);
    }
    const { http } = await cluster().node(0).requireFile();
    const flags = ['--dest-tls-verify=false', `--dest-creds=x:${await cluster().adminToken()}`, '--preserve-digests'];
    await promisify(execFile)('skopeo', ['copy', ...flags, `oci:${root}.oci`, `docker://${http}/${this.name}/tools`]);
  }

  async run(graph: readonly Node[], extra: Partial<JobSpec>) {
    const { client, name: project } = this;
    const rootDigest = await uploadTree(client, scanFolder(join(this.folder, 'sources')));
    const { id: group } = await client.groups.create({ project });
    const ids: string[] = [];
    for (const [at, { only, needs: needed, uses, keeps }] of graph.entries()) {
      const spec: JobSpec = {
        project,
        group,
        command: ['sh', '-c', SCRIPT, `job-${at}`, keeps],
        resources: { cpu: 0.1 },
        labels: { [PROTECTED_LABEL]: String(this.isProtected) },
        dependsOn: needed.map((one) => ({ job: ids[one]! })),
        inputs: { rootDigest, only, outputsOf: needed.map((one) => ({ job: ids[one]!, at: `from-${one}` })) },
        ...(uses === 'image' ? { image: `${project}/tools` } : { isolation: 'sandbox' }),
        ...(uses === 'variable' && { env: { MODE: this.mode } }),
        ...(uses === 'secret' && { secrets: ['TOKEN'] }),
        ...extra,
      };
      // With a key of its group, it is the job of a pipeline, whose ref decides how far it is trusted.
      ids.push((await client.jobs.submit(spec, { idempotencyKey: String(at), keyScope: 'group' })).id);
    }
    return await Promise.all(
      ids.map(async (id) => {
        const { state, exitCode, attempts, reuse } = await client.jobs.wait(id);
        const log = attempts.length === 0 ? '' : await cluster().node(0).api.logs(id);
        const made = state === 'succeeded' ? await Array.fromAsync(await client.jobs.output(id, 'made')) : [];
        return { result: { state, exitCode, log, made: Buffer.concat(made).toString() }, reuse };
      }),
    );
  }
}

describe('random graphs through random edits', needs('sandboxes', 'containers', 'skopeo'), () => {
  beforeAll(() => cluster().untilOffered('sandbox', 'image'));

  it.each(Array.from({ length: randomRuns(1) }, (_, at) => SEED + at))(
    'have the same results with reuse, and run exactly the affected jobs (seed %d)',
    { timeout: 600_000 },
    async (seed) => {
      const chance = new Chance(seed);
      const graph = randomGraph(chance);
      const { path } = await projectFolder(
        Object.fromEntries([...PATHS, 'always'].map((one) => [`sources/${one}`, 'one\n'])),
      );
      const project = new Project(await cluster().client(cluster().node(0)), `differential-${seed}`, path);
      for (const kind of ['secret', 'image'] as const) await project.edit(kind, chance);

      const succeeded = { protected: new Set<string>(), unprotected: new Set<string>() };
      const edits = Array.from({ length: ROUNDS_OF_EDITS }, () => chance.shuffled(EDITS)).flat();
      for (const [step, kind] of edits.entries()) {
        await project.edit(kind, chance);
        const [plain, reusing] = await Promise.all([project.run(graph, {}), project.run(graph, { reuse: {} })]);
        const own = project.isProtected ? succeeded.protected : succeeded.unprotected;
        for (const [at, { result }] of plain.entries()) {
          const { result: reused, reuse } = reusing[at]!;
          const what = `job ${at} after edit ${step} (${kind}): ${JSON.stringify(reuse)}`;
          const seen = `${at} ${result.log}`;
          expect(reused, what).toEqual(result);
          expect(reuse?.state === 'hit', what).toBe(own.has(seen) || succeeded.protected.has(seen));
          if (result.state === 'succeeded') own.add(seen);
        }
      }
      expect(succeeded.protected.size + succeeded.unprotected.size).toBeGreaterThan(JOBS);
    },
  );
});

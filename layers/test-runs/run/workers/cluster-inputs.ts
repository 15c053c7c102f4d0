import { hash, randomUUID } from 'node:crypto';
import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { quote } from '../../../../src/base/text.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { type BlobName, type Digest, formatName, parseName } from '../../../../src/content/cas/digest.ts';
import { type Directory, encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { TreeFolders } from '../../../../src/content/cas/tree.ts';
import { CACHE_SPACE, CACHE_TTL } from '../../../../src/content/content-name.ts';
import { ranOutOfMemory } from '../../../../src/jobs/more-memory.ts';
import { describeEnd } from '../../../../node/client/job-exit.ts';
import { logLines } from '../../../../node/client/log-lines.ts';
import { nullOn, retryRequest } from '../../../../node/client/retry-request.ts';
import { readBlob } from '../../../../node/client/stored-content.ts';
import { sendMissing } from '../../../../node/client/upload-folder.ts';
import type { TestStep } from '../frameworks/common/framework.ts';
import { dividePreparation, inputsOfPreparation } from '../project/preparation.ts';
import { recordingTimes, relocationScript } from '../project/relocate.ts';
import type { PrepareScript } from '../settings/settings.ts';
import { PREPARED_OUTPUTS, scriptInJob } from './job-layout.ts';
import { keyOfPreparation, type SiteRequest } from './site-request.ts';
import { cacheSuffix, submitWithCache, toolCache } from './tool-caches.ts';
import { StepFailed, WorkerLost } from './workspace.ts';

export type JobTemplate = Omit<JobSpec, 'command'>;

/** The number of lines at the end of the log that are shown when preparing fails. */
const SHOWN_LINES = 200;

/** A request for the files that a set of workers starts with. Trees are given by their root digests. */
interface InputsRequest extends SiteRequest {
  readonly client: QuorateClient;
  readonly sources: string;
  readonly template: JobTemplate;
}

/**
 * Runs `--prepare`, if there is one, on a machine that suits these workers. Returns the root digest of their inputs.
 */
export async function prepareInputs(request: InputsRequest): Promise<string> {
  const { workers, sources } = request;
  return workers.prepare === undefined ? sources : await runPreparation(request, workers.prepare);
}

/**
 * Returns the root digest of the prepared project. Only the files that installing dependencies has added are cached, so
 * that they can be combined with newer sources.
 */
async function runPreparation(request: InputsRequest, preparation: PrepareScript): Promise<string> {
  const { client, sources, template, files, signal } = request;
  const prepare = async (script: string, from: string): Promise<string> =>
    (await runJob(request, preparingStep(script, request), from)).root;
  // Installing into an uploaded environment also changes and removes files. The cache holds only added files, so
  // it is not used.
  if (files.corrections.environments.length > 0) return prepare(preparation.script, sources);
  const parts = dividePreparation(preparation.script, files);
  if (parts !== null)
    return prepare(parts.rest, await runPreparation(request, { ...preparation, script: parts.install }));
  const { constraints, image, isolation, project } = template;
  const key = await keyOfPreparation(request, preparation, [constraints, image, isolation, files.afterPreparing]);
  if (key === null) return prepare(preparation.script, sources);
  const name = { space: CACHE_SPACE, project, name: `test-prepare-${key}${cacheSuffix(request)}` };
  const cached =
    preparation.cache === 'refresh'
      ? null
      : await retryRequest(() => client.names.find(name).catch(nullOn('notFound')), signal);
  const withSources = (added: string): Promise<string> => combineTrees(client, added, sources, 'keep');
  if (cached !== null) return retryRequest(() => withSources(cached.digest), signal);
  const { root: whole, hasLostProcess } = await runJob(request, preparingStep(preparation.script, request), sources);
  // Package managers ignore the failure of an optional package, even if it was killed for memory.
  if (hasLostProcess) return whole;
  return retryRequest(async () => {
    const digest = await combineTrees(client, whole, sources, 'leaveOut');
    await client.names.set({ ...name, digest, content: 'tree', ttl: CACHE_TTL }).catch(nullOn('forbidden'));
    return withSources(digest);
  }, signal);
}

function preparingStep(script: string, { files, job }: Pick<SiteRequest, 'files' | 'job'>): TestStep {
  const { afterPreparing } = files;
  const own = `(eval ${quote(script)}) || exit`;
  const whole = afterPreparing === '' ? own : `${own}\n{ ${afterPreparing}\n} || exit`;
  // In a job that lists its inputs, earlier builds count as sources. Elsewhere, new times could change right results.
  const needsTimes = job?.spec.inputs?.only !== undefined && inputsOfPreparation(script, files) === null;
  return { script: needsTimes ? recordingTimes(whole, files) : whole };
}

async function runJob(
  request: InputsRequest,
  step: TestStep,
  rootDigest: string,
): Promise<{ readonly root: string; readonly hasLostProcess: boolean }> {
  const { client, template, signal, onEvent, suite, files } = request;
  const spec = {
    ...template,
    name: `preparing ${suite}`,
    command: ['sh', '-s'],
    outputs: PREPARED_OUTPUTS,
    caches: [toolCache(request, template)],
    inputs: { rootDigest, writable: true },
  };
  const stdin = [relocationScript(files), scriptInJob(step, 0, spec, files)].join('\n');
  const idempotencyKey = randomUUID();
  const { id } = await submitWithCache({ ...spec, stdin }, (one) =>
    retryRequest(() => client.jobs.submit(one, { idempotencyKey, signal }), signal),
  );
  onEvent({ kind: 'preparing', job: id });
  const job = await retryRequest(() => client.jobs.wait(id, { signal }), signal);
  const result = job.attempts.at(-1)?.outputs?.rootDigest;
  if (job.state === 'succeeded' && result !== undefined) return { root: result, hasLostProcess: ranOutOfMemory(job) };
  if (job.state !== 'failed') throw new WorkerLost(`the job for preparing ended as ${describeEnd(job)}`);
  const lines = await Array.fromAsync(logLines(client.jobs.logs(id, { tail: SHOWN_LINES, signal })));
  throw new StepFailed(`preparing ${describeEnd(job)}`, lines.flat().join('\n'));
}

/**
 * Combines trees of the cluster, given by their root digests. Only folders that both have are read.
 * @param rule `keep` lays `upper` over `lower`; `leaveOut` returns only the entries of `lower` that `upper` lacks
 */
async function combineTrees(
  client: QuorateClient,
  lower: string,
  upper: string,
  rule: 'keep' | 'leaveOut',
): Promise<string> {
  const folders = new TreeFolders((name) => readBlob(client, name));
  const made = new Map<string, { readonly digest: Digest; readonly bytes: Uint8Array<ArrayBuffer> }>();
  const visit = async (lowerName: BlobName, upperName: BlobName): Promise<Digest> => {
    const [below, above] = await Promise.all([folders.get(lowerName), folders.get(upperName)]);
    const { files, symlinks, directories } = without(below, above);
    const lowerFolders = new Map(below.directories.map(({ name, digest }) => [name, digest]));
    const shared = await Array.fromAsync(above.directories, async ({ name, digest }) => {
      const other = lowerFolders.get(name);
      if (other === undefined || other.hash === digest.hash) return rule === 'keep' ? [{ name, digest }] : [];
      const both = await visit(other, digest);
      return rule === 'keep' || both.size > 0 ? [{ name, digest: both }] : [];
    });
    const bytes = encodeDirectory({
      files: rule === 'keep' ? [...files, ...above.files] : files,
      symlinks: rule === 'keep' ? [...symlinks, ...above.symlinks] : symlinks,
      directories: [...directories, ...shared.flat()],
    });
    const digest = { function: 'sha256', hash: hash('sha256', bytes), size: bytes.length } as const;
    made.set(digest.hash, { digest, bytes });
    return digest;
  };
  const root = await visit(parseName(lower), parseName(upper));
  await sendMissing(client, { files: new Map(), directories: made });
  return formatName(root);
}

function without({ files, symlinks, directories }: Directory, other: Directory): Directory {
  const taken = new Set([...other.files, ...other.symlinks, ...other.directories].map(({ name }) => name));
  const isFree = ({ name }: { readonly name: string }): boolean => !taken.has(name);
  return { files: files.filter(isFree), symlinks: symlinks.filter(isFree), directories: directories.filter(isFree) };
}

import { createWriteStream } from 'node:fs';
import { lstat, mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { join, posix } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { Busboy, type BusboyFileStream, type BusboyHeaders, type BusboyInstance } from '@fastify/busboy';
import type { JobAttempt } from '../../../src/access/auth.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { nullIfAbsent } from '../../../node/platform/fs/files.ts';
import { type RouteAnswer, type CoreServices, readChunks } from '../../../node/server/index.ts';
import { unzip, type UnzipLimit, zipFolder } from '../archives/zip.ts';
import { RunnerAnswer } from './gitlab-protocol.ts';
import { currentJob, type ReportedAttempt } from './runner-access.ts';
import { FOLDERS_FILE, INPUTS_FILE, OUTPUTS_FOLDER } from './translation/script.ts';

/** The largest `FOLDERS_FILE` that is read. The file contains only three paths. */
const FOLDERS_FILE_BYTES = 16 * 1024;

/**
 * Answers with the inputs of a job as a zip archive, which the runner takes for the artifacts of a job that it depends
 * on.
 */
export async function sendInputs(
  core: CoreServices,
  attempt: ReportedAttempt,
  number: number,
  signal: AbortSignal,
): Promise<RouteAnswer<never>> {
  const job = await currentJob(core, attempt, number);
  if (job.spec.inputs === undefined) throw new RunnerAnswer(404, 'Not Found: the job has no inputs');
  const { files } = core.hosted;
  const folder = await files.makeFolder();
  let write: () => Readable;
  try {
    const inputs = join(folder, 'inputs');
    await files.placeInputs(job, inputs, signal);
    if (attempt.format === 'framed') {
      await rm(join(inputs, INPUTS_FILE), { recursive: true, force: true });
      await writeFile(join(inputs, INPUTS_FILE), '');
    }
    write = await zipFolder(inputs, job.spec.inputs.writable === true ? 'writable' : 'readOnly');
  } catch (error) {
    await files.remove(folder);
    throw error;
  }
  async function* pieces(): AsyncGenerator<Uint8Array, void> {
    try {
      yield* write();
    } finally {
      await files.remove(folder);
    }
  }
  const headers = { 'content-type': 'application/zip', 'content-disposition': 'attachment; filename="inputs.zip"' };
  return { kind: 'stream', status: 200, headers, pieces: pieces() };
}

/** Stores the outputs of a job. They are in the state before the answer, so any node can accept the end of the job. */
export async function receiveOutputs(
  core: CoreServices,
  attempt: JobAttempt,
  number: number,
  { raw, signal }: { readonly raw: IncomingMessage; readonly signal: AbortSignal },
  limit: number,
): Promise<RouteAnswer<never>> {
  const { files } = core.hosted;
  await currentJob(core, attempt, number);
  return await files.withFolder(async (folder) => {
    const room = files.room();
    const most = Math.min(limit, room);
    // A lack of space is reported as a fault, so that the runner tries again.
    const refuse = (): Error =>
      room < limit ? new Fault('diskFull', 'this node has no disk space for these outputs') : tooLarge(limit);
    const archive = join(folder, 'outputs.zip');
    await receiveFile(raw, archive, { most, refuse });
    const { work, outputs } = await unpackOutputs(archive, folder, { maxBytes: most, tooLarge: refuse });
    // Check the job again, because it may have been cancelled or lost during the upload.
    const job = await currentJob(core, attempt, number);
    const kept = await files.keepOutputs(job, work, outputs, signal);
    const { incarnation } = job.current;
    if (kept !== null) await core.hosted.noteOutputs({ job: job.id, attempt: attempt.attempt, incarnation }, kept);
    return { kind: 'json', status: 201, body: {} as never };
  });
}

/**
 * Writes the part `file` of a form to a new file. The rest of the request is not read after a failure, so that a body
 * without an end is refused too.
 * @throws The error from `refuse` if the file is too large, Rejection `invalidRequest`, or a system error.
 */
async function receiveFile(
  raw: IncomingMessage,
  path: string,
  { most, refuse }: { readonly most: number; readonly refuse: () => Error },
): Promise<void> {
  const form = openForm(raw, most);
  const received: { part?: BusboyFileStream; written?: Promise<void> } = {};
  const failure = Promise.withResolvers<never>();
  form.on('file', (name, stream) => {
    if (name !== 'file' || received.part !== undefined) return void stream.resume();
    received.part = stream;
    stream.once('limit', () => stream.destroy(refuse()));
    received.written = pipeline(stream, createWriteStream(path, { flags: 'wx' }));
    received.written.catch(failure.reject);
  });
  const read = pipeline(readChunks(raw), form);
  try {
    // Without the race, a failure would be noticed only with the next bytes from the runner, which may never come.
    await Promise.race([read, failure.promise]);
  } catch (error) {
    // The first error is reported below. A later one of the read only follows from it.
    read.catch(() => undefined);
    // A part whose end is missing would otherwise wait for that end for ever.
    received.part?.destroy();
    form.destroy();
    if (error instanceof Rejection || error instanceof Fault || isSystemError(error)) throw error;
    throw new Rejection('invalidRequest', `the form is malformed: ${String(error)}`);
  }
  if (received.written === undefined) throw new Rejection('invalidRequest', 'the form has no part "file"');
  await received.written;
}

function isSystemError(error: unknown): boolean {
  return error instanceof Error && 'syscall' in error;
}

function openForm({ headers }: IncomingMessage, maxBytes: number): BusboyInstance {
  try {
    return new Busboy({ headers: headers as BusboyHeaders, limits: { fileSize: maxBytes, files: 1, fields: 16 } });
  } catch (error) {
    throw new Rejection('invalidRequest', `the body is not a multipart form: ${String(error)}`);
  }
}

function tooLarge(value: number): Rejection {
  return new Rejection('tooLarge', `the outputs are larger than ${value} bytes`, {
    limit: { name: 'hostedArtifactBytes', value },
  });
}

/**
 * Creates the work and output folders of a job from the archive that its runner uploaded. Absolute links into the
 * folders that the job had are redirected into the work folder here, so that they are kept as relative ones.
 * @param folder The folder in which the two are created.
 * @throws The errors of `unzip`.
 */
async function unpackOutputs(
  archive: string,
  folder: string,
  limit: UnzipLimit,
): Promise<{ readonly work: string; readonly outputs: string }> {
  const work = join(folder, 'work');
  const outputs = join(folder, 'outputs');
  await mkdir(work);
  let roots: Promise<readonly string[]> | null = null;
  await unzip(archive, work, limit, async (target) => {
    const to = posix.normalize(target);
    const root = (await (roots ??= foldersOfJob(work))).find((one) => `${to}/`.startsWith(`${one}/`));
    return root === undefined ? target : work + to.slice(root.length);
  });
  await rm(join(work, FOLDERS_FILE), { recursive: true, force: true });
  // The archive lacks this folder if the job has written nothing to it.
  const moved = await rename(join(work, OUTPUTS_FOLDER), outputs).catch(nullIfAbsent);
  if (moved === null) await mkdir(outputs);
  return { work, outputs };
}

/** Returns the absolute paths that the job's folders had at its runner, or none if `FOLDERS_FILE` is unusable. */
async function foldersOfJob(work: string): Promise<readonly string[]> {
  const file = join(work, FOLDERS_FILE);
  // The file is optional: only the script for framed logs writes it.
  const stats = await lstat(file).catch(nullIfAbsent);
  if (stats === null || !stats.isFile() || stats.size > FOLDERS_FILE_BYTES) return [];
  return (await readFile(file, 'utf8')).split('\n').filter((line) => line.startsWith('/'));
}

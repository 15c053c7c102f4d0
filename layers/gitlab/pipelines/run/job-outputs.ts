import { posix } from 'node:path';
import type { JobView } from '../../../../src/api/views/views.ts';
import { decodeText } from '../../../../src/base/decode-text.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { REGISTRY_PLACEHOLDER } from '../../../../src/content/images/image-name.ts';
import { StoredFolder } from '../../../../node/client/stored-folder.ts';
import type { CiVariable } from '../../rules/job/variables.ts';
import { FOLDERS } from '../../rules/job/ci-job.ts';
import { REGISTRY_ADDRESS_FILE } from '../../rules/job/cluster-registry.ts';

/** Opens a folder in the outputs of a job's last attempt. Returns null if there is no such folder. */
export async function outputFolder(
  client: QuorateClient,
  job: JobView | null,
  path: string,
): Promise<StoredFolder | null> {
  const root = job?.attempts.at(-1)?.outputs?.rootDigest;
  return root === undefined ? null : StoredFolder.open(client, parseName(root), path);
}

/** Reads a configuration from the artifacts of a job. Returns null if there is no such file. */
export async function readGeneratedConfig(
  client: QuorateClient,
  job: JobView | null,
  path: string,
): Promise<Uint8Array | null> {
  const bytes = await (await outputFolder(client, job, FOLDERS.artifacts))?.read(path, 'pipelineFileBytes');
  return bytes ? Buffer.from(await forAnyMachine(client, job, decodeText(bytes, path))) : null;
}

/**
 * Replaces the address of the registry by its placeholder in a text that the job has written, since other machines have
 * another address.
 */
async function forAnyMachine(client: QuorateClient, job: JobView | null, text: string): Promise<string> {
  const recorded = await (await outputFolder(client, job, '.'))?.read(REGISTRY_ADDRESS_FILE, 'imageNameLength');
  if (!recorded?.length) return text;
  const address = RegExp.escape(Buffer.from(recorded).toString());
  return text.replaceAll(new RegExp(`(?<![\\w.])${address}(?!\\d)`, 'g'), REGISTRY_PLACEHOLDER);
}

/**
 * Reads the variables in the dotenv reports of a job.
 * @throws Rejection for a report that GitLab refuses
 */
export async function readDotenv(client: QuorateClient, job: JobView): Promise<readonly CiVariable[]> {
  const folder = await outputFolder(client, job, posix.join(FOLDERS.reports, 'dotenv'));
  if (folder === null) return [];
  const variables: CiVariable[] = [];
  for (const path of await folder.paths()) {
    const what = `the dotenv report ${path} of ${job.spec.name}`;
    const bytes = await folder.read(path, 'pipelineDotenvBytes');
    if (bytes === null) continue;
    variables.push(...parseDotenvReport(await forAnyMachine(client, job, decodeText(bytes, what)), what));
    if (variables.length > LIMITS.envVariables) {
      throw new Rejection('tooLarge', `${what} has more than ${LIMITS.envVariables} variables (envVariables)`);
    }
  }
  return variables;
}

/** Parses a dotenv report in GitLab's format, which has neither quotes nor values of several lines. */
export function parseDotenvReport(text: string, what: string): readonly CiVariable[] {
  return text.split('\n').flatMap((line, index) => {
    if (/^\s*(?:#|$)/.test(line)) return [];
    const [, key, value = ''] = /^\s*(\w+)\s*=(.*)$/s.exec(line) ?? [];
    if (key === undefined) throw new Rejection('invalidRequest', `line ${index + 1} of ${what} is not KEY=VALUE`);
    return [{ key, value: value.trim() }];
  });
}

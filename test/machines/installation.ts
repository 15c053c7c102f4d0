import { expect } from 'vitest';
import type { JobView } from '../../src/api/views/job-view.ts';
import { quote } from '../../src/base/text.ts';
import type { VirtualMachine } from './virtual-machine.ts';

const URL = 'http://127.0.0.1:8750';

/** Pushes an image with busybox to the cluster's registry. */
const PUSH_IMAGE = `cd "$(mktemp -d)"
mkdir bin; cp /bin/busybox bin; ln -s busybox bin/sh; tar -cf layer bin
digest() { echo "sha256:$(sha256sum <"$1" | cut -c -64)"; }
send() { curl -sS --fail-with-body --oauth2-bearer "$QUORATE_TOKEN" "$@"; }
entry() { printf '{"mediaType":"application/vnd.oci.image.%s","digest":"%s","size":%s}' "$2" "$(digest "$1")" "$(wc -c <"$1")"; }
printf '{"os":"linux","architecture":"amd64","config":{},"rootfs":{"type":"layers","diff_ids":["%s"]}}' "$(digest layer)" >config
for file in layer config; do
  send -H 'Content-Type: application/octet-stream' --data-binary @$file "${URL}/v2/default/box/blobs/uploads/?digest=$(digest $file)"
done
printf '{"schemaVersion":2,"config":%s,"layers":[%s]}' "$(entry config config.v1+json)" "$(entry layer layer.v1.tar)" |
  send -X PUT -H 'Content-Type: application/vnd.oci.image.manifest.v1+json' --data-binary @- ${URL}/v2/default/box/manifests/1`;

/** The node on the default port of a machine. It prefers curl, since the command line needs many seconds to start there. */
export class Installation {
  readonly #machine: VirtualMachine;
  readonly #dataDir: string;

  constructor(machine: VirtualMachine, dataDir: string) {
    this.#machine = machine;
    this.#dataDir = dataDir;
  }

  /** Runs a script as root, with the admin token and the function `api PATH [FLAGS]`. */
  run(script: string): Promise<string> {
    return this.#machine.run(`export QUORATE_TOKEN=$(<${this.#dataDir}/admin.token)
api() { curl -sS --fail-with-body --oauth2-bearer "$QUORATE_TOKEN" "${URL}/v1$@"; }\n${script}`);
  }

  async get<Value>(path: string): Promise<Value> {
    return JSON.parse(await this.run(`api ${quote(path)}`)) as Value;
  }

  async ready(): Promise<void> {
    await this.#machine.run(`for _ in {1..100}; do curl -sf ${URL}/readyz && exit; sleep 3; done; exit 1`);
  }

  async submit(script: string, spec: object = {}): Promise<string> {
    const body = JSON.stringify({ command: ['sh', '-c', script], ...spec });
    return (JSON.parse(await this.run(`api /jobs -d ${quote(body)}`)) as JobView).id;
  }

  /** Returns once the job runs. */
  async start(script: string, spec: object = {}): Promise<string> {
    const id = await this.submit(script, spec);
    await expect.poll(() => this.get(`/jobs/${id}`), { timeout: 240_000 }).toMatchObject({ state: 'running' });
    return id;
  }

  /** The job after its end, or after four minutes, and its log or the error for that. */
  async result(id: string): Promise<JobView & { readonly log: string }> {
    for (let minutes = 1; ; minutes += 1) {
      const job = await this.get<JobView>(`/jobs/${id}/wait?timeout=60s`);
      if (minutes < 4 && !['succeeded', 'failed'].includes(job.state)) continue;
      if (job.attempts.length === 0) throw new Error(await this.run(`api /jobs/${id}/explain`));
      return { ...job, log: await this.run(`api /jobs/${id}/logs || true`) };
    }
  }

  async runJob(script: string, spec: object = {}): ReturnType<Installation['result']> {
    return await this.result(await this.submit(script, spec));
  }

  /** @returns its name */
  async pushImage(): Promise<string> {
    await this.run(PUSH_IMAGE);
    return 'default/box:1';
  }
}

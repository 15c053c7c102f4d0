import { createSocket } from 'node:dgram';
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { json } from 'node:stream/consumers';

/**
 * The DNS of the cluster of `with-cluster`. That has no proxy for Services, so the name of a Service stands for the
 * addresses of its ready Pods.
 */

const HEADER_BYTES = 12;
const TYPE_A = 1;
const NAME = /^(?:([^.]+)\.)?([^.]+)\.([^.]+)\.svc\.cluster\.local$/;

interface Slices {
  readonly items: readonly {
    readonly endpoints: readonly { addresses: string[]; hostname?: string; conditions: { ready: boolean } }[] | null;
  }[];
}

const [, , host] = process.argv;
const ca = readFileSync('apiserver.crt');
const headers = { authorization: `Bearer ${readFileSync('tokens.csv', 'utf8').split(',')[0]}` };

async function addressesOf(name: string): Promise<readonly string[]> {
  const [, pod, service, namespace] = NAME.exec(name) ?? [];
  if (service === undefined) return [];
  const path = `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices?labelSelector=kubernetes.io/service-name=${service}`;
  const { items } = (await new Promise<unknown>((resolve, reject) => {
    get({ host, path, ca, headers }, (answer) => resolve(json(answer))).on('error', reject);
  })) as Slices;
  return items
    .flatMap(({ endpoints }) => endpoints ?? [])
    .filter(({ conditions, hostname }) => conditions.ready && (pod === undefined || pod === hostname))
    .flatMap(({ addresses }) => addresses);
}

async function answerTo(query: Buffer): Promise<Buffer> {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (let length = query.readUInt8(at); length > 0; length = query.readUInt8(at)) {
    labels.push(query.toString('ascii', at + 1, at + 1 + length));
    at += length + 1;
  }
  const addresses = await addressesOf(labels.join('.'));
  const records = query.readUInt16BE(at + 1) === TYPE_A ? addresses : [];
  const header = [0x85, addresses.length === 0 ? 0x83 : 0x80, 0, 1, 0, records.length, 0, 0, 0, 0];
  return Buffer.concat([
    query.subarray(0, 2),
    Buffer.from(header),
    query.subarray(HEADER_BYTES, at + 5),
    // The name of the question, type A, class IN, not to be cached, and four bytes.
    ...records.map((ip) =>
      Buffer.from([0xc0, HEADER_BYTES, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...ip.split('.').map(Number)]),
    ),
  ]);
}

const socket = createSocket('udp4').bind(53, host);
socket.on('message', (query, { port, address }) => {
  answerTo(query).then(
    (answer) => socket.send(answer, port, address),
    (error: unknown) => process.stderr.write(`${String(error)}\n`),
  );
});

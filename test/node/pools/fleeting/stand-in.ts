// A plugin whose group is the files in the folder GROUP. It has the habits of real ones:
// - AWS: an increase sets the size from a variable without a lock, which a list refreshes.
// - Hetzner: each process has its own key, which Init installs and Shutdown deletes. An increase waits for its servers,
//   here while the file `slow` exists.
// The file `answers` overrides methods, each with a list of messages or the text of an error. `calls` records all calls.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fromBinary, fromJson, type JsonValue, toBinary, toJson } from '@bufbuild/protobuf';
import { Server, ServerCredentials, type ServerWritableStream, status } from '@grpc/grpc-js';
import { InstanceGroup } from '../../../../node/pools/fleeting/protocol/gen/instance_group_pb.js';
import { sleep } from '../../../../src/async/sleep.ts';

type Request = { count: number; ids: string[] };

const { GROUP = '', PLUGIN_UNIX_SOCKET_DIR = '', CREDENTIALS } = process.env;
const read = <Value>(name: string, otherwise: Value): Value =>
  existsSync(join(GROUP, name)) ? (JSON.parse(readFileSync(join(GROUP, name), 'utf8')) as Value) : otherwise;
const write = (name: string, value: unknown): void => writeFileSync(join(GROUP, name), JSON.stringify(value));
const instances = (): string[] => read('instances', []);

const key = btoa(String(process.pid));
let size = 0;

const METHODS: Record<string, (request: Request) => JsonValue[] | Promise<JsonValue[] | string>> = {
  Init() {
    write('key', key);
    return [{ id: 'g', maxSize: 100 }];
  },
  Update() {
    size = instances().length;
    return instances().map((id) => ({ id, state: 1 }));
  },
  async Increase({ count }) {
    if (read('key', '') !== key) return 'the SSH key does not exist';
    write(
      'instances',
      Array.from({ length: size + count }, (_, at) => instances()[at] ?? crypto.randomUUID()),
    );
    do await sleep(20);
    while (existsSync(join(GROUP, 'slow')));
    size += count;
    return [{ count }];
  },
  Decrease({ ids }) {
    write('instances', [...new Set(instances()).difference(new Set(ids))]);
    size -= ids.length;
    return [{ ids }];
  },
  ConnectInfo: () => [{ internalAddress: '127.0.0.1', login: { privateKey: key } }],
  Shutdown() {
    write('key', '');
    return [{}];
  },
};

const server = new Server();
for (const { name, input, output } of InstanceGroup.methods) {
  const handle = async (call: ServerWritableStream<Request, JsonValue>): Promise<void> => {
    appendFileSync(join(GROUP, 'calls'), `${name} ${JSON.stringify(call.request)}\n`);
    const planned = read<Record<string, JsonValue[] | string>>('answers', {})[name];
    const answers = planned ?? (await METHODS[name]!(call.request));
    if (answers === 'crash') process.exit(2);
    if (typeof answers === 'string') {
      call.emit('error', { code: status.UNKNOWN, details: answers });
      return;
    }
    for (const answer of answers) call.write(answer);
    call.end();
  };
  const encode = (answer: JsonValue): Buffer => Buffer.from(toBinary(output, fromJson(output, answer)));
  const decode = (bytes: Buffer): Request => toJson(input, fromBinary(input, bytes)) as Request;
  const begin = (call: ServerWritableStream<Request, JsonValue>): void => void handle(call);
  server.register(`/${InstanceGroup.typeName}/${name}`, begin, encode, decode, 'serverStream');
}

const socket = join(PLUGIN_UNIX_SOCKET_DIR, 'socket');
write('process', { pid: process.pid, credentials: CREDENTIALS });
server.bindAsync(`unix:${socket}`, ServerCredentials.createInsecure(), () => {
  process.stdout.write(`1|0|unix|${socket}|grpc|\n`);
});

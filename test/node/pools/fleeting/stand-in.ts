// A plugin whose answers a test writes to the file `answers` in the folder GROUP: for each method a list of messages,
// or the text of an error. It appends each call to the file `calls`.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fromBinary, fromJson, type JsonValue, toBinary, toJson } from '@bufbuild/protobuf';
import { Server, ServerCredentials, type ServerWritableStream, status } from '@grpc/grpc-js';
import { InstanceGroup } from '../../../../node/pools/fleeting/protocol/gen/instance_group_pb.js';

const { GROUP = '', PLUGIN_UNIX_SOCKET_DIR = '', CREDENTIALS } = process.env;
const server = new Server();

for (const { name, input, output } of InstanceGroup.methods) {
  const handle = (call: ServerWritableStream<JsonValue, JsonValue>): void => {
    appendFileSync(join(GROUP, 'calls'), `${name} ${JSON.stringify(call.request)}\n`);
    const all = JSON.parse(readFileSync(join(GROUP, 'answers'), 'utf8')) as Record<string, JsonValue[] | string>;
    const answers = all[name] ?? [{}];
    if (answers === 'crash') process.exit(2);
    if (typeof answers === 'string') {
      call.emit('error', { code: status.UNKNOWN, details: answers });
      return;
    }
    for (const answer of answers) call.write(answer);
    call.end();
  };
  const encode = (answer: JsonValue): Buffer => Buffer.from(toBinary(output, fromJson(output, answer)));
  const decode = (bytes: Buffer): JsonValue => toJson(input, fromBinary(input, bytes));
  server.register(`/${InstanceGroup.typeName}/${name}`, handle, encode, decode, 'serverStream');
}

const socket = join(PLUGIN_UNIX_SOCKET_DIR, 'socket');
writeFileSync(join(GROUP, 'process'), JSON.stringify({ pid: process.pid, credentials: CREDENTIALS }));
server.bindAsync(`unix:${socket}`, ServerCredentials.createInsecure(), () => {
  process.stdout.write(`1|0|unix|${socket}|grpc|\n`);
});

import { parseMirroredRegistry } from '../../node/blobs/api/registry-mirror.ts';
import { checksumOf } from '../../layers/bazel/grpc/translation/checksum.ts';
import { specOfPlatform } from '../../layers/bazel/grpc/translation/platform.ts';
import { requestHeaders } from '../../layers/bazel/grpc/translation/request-headers.ts';
import {
  parseBlobResource,
  parseLogStream,
  parseUploadResource,
} from '../../layers/bazel/grpc/translation/resource-name.ts';
import { CallStatus } from '../../node/server/grpc/status.ts';
import { RegistryError } from '../../layers/registry/member/registry-error.ts';
import * as registry from '../../layers/registry/member/registry-path.ts';
import { parseNeighbours } from '../../layers/test-runs/run/scripts/neighbours.ts';
import { parseListing } from '../../layers/test-runs/run/workers/listing.ts';
import { parseRoutedRequest } from '../../node/client/devices/routed-request.ts';
import { parseAttemptName } from '../../node/platform/attempts/attempt-layout.ts';
import { parseMarks } from '../../node/platform/attempts/output-times.ts';
import * as libp2p from '../../node/platform/libp2p/addresses.ts';
import { parseAddress } from '../../node/platform/net/address.ts';
import { resolverInside } from '../../node/runner/isolation/network/resolver.ts';
import { selectSubordinateIds } from '../../node/runner/isolation/users/user-namespace.ts';
import { splitLabels } from '../../node/server/config/sources.ts';
import { splitBatch } from '../../node/server/http/batch/batch-splitter.ts';
import { readIdempotencyKey } from '../../node/server/http/requests/idempotency-key.ts';
import { HttpError } from '../../node/server/http/requests/problem.ts';
import { readTokenOrPassword } from '../../node/server/http/requests/route.ts';
import { checkPreconditions, parseRange } from '../../node/server/http/routes/blobs.ts';
import { JobTokens } from '../../node/server/identity/job-tokens.ts';
import { formatToken, makeToken, parseToken } from '../../node/server/identity/token-service.ts';
import { issuerOf } from '../../node/server/identity/verify-identity.ts';
import { CronLines } from '../../node/server/leader/cron-line.ts';
import { rejectedInJson, rejectedInProtobuf, retryDelayMs } from '../../node/server/traces/otlp-messages.ts';
import { AUDIT_CHAINS, parseAuditPosition } from '../../src/access/audit/entry.ts';
import { parseWorkerCredential } from '../../src/access/worker-credential.ts';
import { parsePosition } from '../../src/api/views/to-event-view.ts';
import { parseS3Address } from '../../src/backups/s3-address.ts';
import { decodeText } from '../../src/base/decode-text.ts';
import { normalizeTime } from '../../src/base/normalize-time.ts';
import { parseJson, parseJsonOrNull } from '../../src/base/parse-json.ts';
import { expandSizeUnit, parseDuration, parseSize } from '../../src/base/units.ts';
import { ProtocolError } from '../../src/client/http/client-error.ts';
import { splitAddresses } from '../../src/client/http/find-cluster.ts';
import { readEvents } from '../../src/client/streams/event-stream.ts';
import { parseDigest, parseFileBlobName, parseName } from '../../src/content/cas/digest.ts';
import { parsePipelineNumber } from '../../src/api/wording/pipeline-number.ts';
import { clusterImage, qualifiedImageName } from '../../src/content/images/image-name.ts';
import { parseManifest } from '../../src/content/images/manifest.ts';
import { pathPattern } from '../../src/jobs/path-pattern.ts';
import { parseTraceparent } from '../../src/jobs/traceparent.ts';
import { parseConstraint } from '../../src/resources/constraint.ts';
import { devices } from '../../src/resources/resource-settings.ts';
import { jobId } from '../node/server/storage/state-builders.ts';
import { describeParsers, inPieces, text } from './describe-parsers.ts';

/** Node refuses requests with more in their URL and headers. */
const HEADER_BYTES = 16 * 1024;
const HASH = 'ab'.repeat(32);
const DESCRIPTOR = { mediaType: 'application/vnd.oci.image.layer.v1.tar', digest: `sha256:${HASH}`, size: 7 };
const jobTokens = new JobTokens({ clusterKey: Buffer.alloc(32, 7), clusterId: 'c' });
const JWT = [{ alg: 'RS256' }, { iss: 'https://issuer.example' }, 'signature']
  .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
  .join('.');

function splitAll(input: Buffer): void {
  const splitter = splitBatch(1024);
  splitter.push(input);
  splitter.end();
  while (splitter.next() !== null);
}

describeParsers([
  {
    name: 'the neighbours of a start',
    samples: ['l-wx------ 1 a a 64 Jan 1 10:00 /proc/7/fd/1 -> /p/server.log/\n/proc/7/io:wchar: 3\n'],
    parse: text((output) => parseNeighbours(output, '/p')),
  },
  { name: 'the listing of a project', samples: ['81a4 12 1700000000.5/./src/a.ts//\n//\n'], parse: text(parseListing) },
  { name: 'JSON', samples: ['{"a": [1, -2.5e3, true, null, {"b": "c\\n\\u00e9"}]}'], parse: text(parseJson) },
  { name: 'JSON or null', samples: ['{"a": [1, null]}'], parse: text(parseJsonOrNull) },
  {
    name: 'requests to the adb port of held devices',
    samples: ['host:tport:serial:phone', 'host-serial:[::1]:5555:forward:tcp:0;tcp:80', 'host-transport-id:7:features'],
    parse: text(parseRoutedRequest),
  },
  {
    name: 'encoded text',
    samples: ['é\n', Buffer.from('\uFEFFé\n', 'utf16le')],
    parse: (input) => decodeText(input, 'it'),
  },
  { name: 'durations', samples: ['1h30.5m250ms'], parse: text(parseDuration) },
  { name: 'times', samples: ['2030-01-31 09:00:00,5 +0100', '2030-01-31T09:00Z'], parse: text(normalizeTime) },
  { name: 'sizes', samples: ['1.5 GiB', '512M'], parse: text((size) => parseSize(expandSizeUnit(size))) },
  { name: 'constraints', samples: ['os == linux', 'zone not in (a, "b c")'], parse: text(parseConstraint) },
  {
    name: 'output patterns',
    samples: ['out/**/{a,b{c,d}}*.[!a-c]?'],
    parse: text((pattern) => pathPattern(pattern)?.(`out/${'a/'.repeat(50)}a.de`)),
  },
  {
    name: 'cron expressions',
    samples: ['*/5 1-3,7 L JAN mon#2', '@daily'],
    parse: text((cron) => new CronLines().read(cron, 'UTC').next(0) ?? 0),
  },
  { name: 'batches', samples: ['{"a":"\\""}\n{"b":[1]}\n', '[{"a":"]"}, {"b":{}}]'], parse: splitAll },
  { name: 'blob names', samples: [`sha256:${HASH}`], parse: text(parseName) },
  { name: 'numbers of pipelines', samples: ['12', '#12', 'team/shop#12'], parse: text(parsePipelineNumber) },
  { name: 'blob names in paths', samples: [`sha256:${HASH}`], parse: text(parseFileBlobName) },
  { name: 'digests', samples: [`sha256:${HASH}/12`], parse: text(parseDigest) },
  {
    name: 'image names',
    samples: ['cluster/team/app:1', `quay.io:443/a/b@sha256:${HASH}`],
    parse: text((name) => [clusterImage(name), qualifiedImageName(name)]),
  },
  {
    name: 'image manifests',
    samples: [
      JSON.stringify({ schemaVersion: 2, config: DESCRIPTOR, layers: [DESCRIPTOR], annotations: { a: 'b' } }),
      JSON.stringify({
        schemaVersion: 2,
        manifests: [{ ...DESCRIPTOR, platform: { os: 'linux', architecture: 'amd64' } }],
      }),
    ],
    parse: parseManifest,
  },
  { name: 'positions of events', samples: ['12.3'], parse: text(parsePosition) },
  {
    name: 'positions in the audit log',
    samples: [AUDIT_CHAINS.map(() => 12).join('.')],
    parse: text(parseAuditPosition),
  },
  {
    name: 'server-sent events',
    samples: [': hello\nid: 1.2\nevent: job\ndata: {"a":1}\r\ndata:\n\n'],
    parse: (input) => Array.fromAsync(readEvents(inPieces(input))),
    refusal: ProtocolError,
  },

  { name: 'tokens', samples: [formatToken({ ...makeToken(), secret: 'A'.repeat(43) })], parse: text(parseToken) },
  { name: 'tokens of workers', samples: [`qw_${HASH}`], parse: text(parseWorkerCredential) },
  {
    name: 'job tokens',
    samples: [jobTokens.format({ id: jobId(1), attempt: 1 })],
    parse: text((token) => jobTokens.parse(token)),
  },
  { name: 'traceparent', samples: [`00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`], parse: text(parseTraceparent) },
  { name: 'OTLP responses in JSON', samples: ['{"partialSuccess":{"rejectedSpans":"1"}}'], parse: rejectedInJson },
  { name: 'OTLP responses', samples: [Buffer.from('0a050801120161', 'hex')], parse: rejectedInProtobuf },
  { name: 'RetryInfo', samples: ['\x1A\x1D\n\x15/google.rpc.RetryInfo\x12\x04\n\x02\b\x01'], parse: retryDelayMs },
  { name: 'identity tokens', samples: [JWT], parse: text(issuerOf) },
  {
    name: 'Authorization',
    samples: ['Bearer  abc', 'Basic eDphYmM='],
    parse: text(readTokenOrPassword),
    maxBytes: HEADER_BYTES,
  },
  {
    name: 'Idempotency-Key',
    samples: ['"a\\"b"', 'ab'],
    parse: text((key) => readIdempotencyKey({ 'idempotency-key': key })),
    maxBytes: HEADER_BYTES,
  },
  {
    name: 'Range',
    samples: ['bytes=1-20', 'bytes=-5'],
    parse: text((range) => parseRange(range, 100)),
    refusal: HttpError,
  },
  {
    name: 'If-Match',
    samples: ['W/"a", "b"'],
    parse: text((tags) => checkPreconditions({ 'if-match': tags, 'if-none-match': tags }, '"b"')),
    refusal: HttpError,
    maxBytes: HEADER_BYTES,
  },

  {
    name: 'registry paths',
    samples: [`a/b-c/blobs/sha256:${HASH}`, 'a/manifests/1', 'a/blobs/uploads/x'],
    parse: text(registry.parsePath),
    refusal: RegistryError,
    maxBytes: HEADER_BYTES,
  },
  {
    name: 'repository names',
    samples: ['team/a.b__c--d/e'],
    parse: text(registry.parseRepository),
    refusal: RegistryError,
  },
  { name: 'tags', samples: ['v1.2-a_b'], parse: text(registry.parseTag), refusal: RegistryError },
  {
    name: 'registry digests',
    samples: [`sha256:${HASH}`],
    parse: text((digest) => [
      registry.parseDigest(digest),
      registry.parseOwnDigest(digest),
      registry.parseFunction(digest.slice(0, 6)),
    ]),
    refusal: RegistryError,
  },
  {
    name: 'ByteStream names',
    samples: [`main/compressed-blobs/zstd/${HASH}/3`, `blobs/${HASH}/3`],
    parse: text(parseBlobResource),
    refusal: CallStatus,
  },
  {
    name: 'ByteStream upload names',
    samples: [`main/uploads/u-1/blobs/${HASH}/3/more`],
    parse: text(parseUploadResource),
    refusal: CallStatus,
  },
  { name: 'log stream names', samples: [`operations/${jobId(1)}/logstreams/stdout-1`], parse: text(parseLogStream) },
  {
    name: 'platform properties',
    samples: ['OSFamily=Linux,container-image=docker://a/b:1,dockerNetwork=off,cpu=2,memory=1GB,Arch=x64'],
    parse: text((list) => specOfPlatform(propertiesOf(list))),
    refusal: CallStatus,
  },
  {
    name: 'download checksums',
    samples: ['md5-1B2M2Y8AsgTpgAmY7PhCfg== sha1-2jmj7l5rSw0yVb/vlWAYkK/YBwk='],
    parse: text((value) => checksumOf([{ name: 'checksum.sri', value }], 'sha256')),
    refusal: CallStatus,
  },
  {
    name: 'download qualifiers',
    samples: ['http_header:Accept=a,http_header_url:0:Authorization=Bearer b'],
    parse: text((list) => requestHeaders(['https://a.example'], propertiesOf(list))),
    refusal: CallStatus,
  },

  { name: 'addresses', samples: ['[::1]:8750', 'host.example:0'], parse: text(parseAddress) },
  {
    name: 'addresses of members',
    samples: ['10.0.0.1:8751', '/dns4/a.example/tcp/8751'],
    parse: text(libp2p.parseAsMultiaddr),
  },
  {
    name: 'targets in S3',
    samples: ['s3://bucket/a/b/', 's3://b?addressing=path&sse=aws:kms'],
    parse: text((target) => parseS3Address(target) ?? target),
  },
  { name: 'lists of URLs', samples: ['http://a:1, b:2'], parse: text(splitAddresses) },
  { name: '--mirror', samples: ['http://registry.example:5000'], parse: text(parseMirroredRegistry) },
  {
    name: '--device',
    samples: ['android, abi = x86_64,env.ANDROID_SERIAL=e-5554'],
    parse: text((device) => devices.safeParse([device])),
  },
  { name: '--label', samples: ['a=b,c=d=e'], parse: text((labels) => splitLabels(labels.split(','), 'label')) },
  { name: 'names of attempt folders', samples: [`${jobId(1)}-12`], parse: text(parseAttemptName) },
  { name: 'times of output', samples: ['1700000000000 12 0\n1700000000100 20 3\n'], parse: text(parseMarks) },
  {
    name: 'resolv.conf',
    samples: ['nameserver 127.0.0.53 # local\nsearch a b\n'],
    parse: text((file) => resolverInside(file) ?? ''),
  },
  {
    name: 'subuid',
    samples: ['ann:100000:65536\n1000:200000:10\n'],
    parse: text((table) => selectSubordinateIds({ uid: 1000, name: 'ann' }, { users: table, groups: table })),
  },
]);

function propertiesOf(list: string): { name: string; value: string }[] {
  return list.split(',').map((pair) => {
    const [name = '', value = ''] = pair.split('=');
    return { name, value };
  });
}

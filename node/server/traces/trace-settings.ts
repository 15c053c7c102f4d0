import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { errorCode, Rejection } from '../../../src/base/errors.ts';

const PROTOCOLS = ['http/protobuf', 'http/json', 'grpc'] as const;
const ROOT_SAMPLERS = ['always_on', 'always_off', 'traceidratio'] as const;
const SAMPLERS = [...ROOT_SAMPLERS.map((name) => `parentbased_${name}`), ...ROOT_SAMPLERS];
/** The largest delay of a timer. */
const NUMBER_MAX = 2 ** 31 - 1;

export interface Collector {
  readonly protocol: (typeof PROTOCOLS)[number];
  readonly url: URL;
  /** The headers of each request, with names in lower case. They usually contain credentials. */
  readonly headers: Readonly<Record<string, string>>;
  readonly compression: 'none' | 'gzip';
  readonly timeoutMs: number;
  /** The certificates to trust, in PEM. */
  readonly ca: string | undefined;
  readonly clientCertificate: { readonly cert: string; readonly key: string } | undefined;
}

export interface Sampler {
  /** The share of traces that are exported, from 0 to 1. */
  readonly ratio: number;
  /** Whether the sampled flag of a submitter's `traceparent` overrides `ratio`. */
  readonly followsParent: boolean;
}

export interface SpanBatching {
  readonly delayMs: number;
  readonly batchSpans: number;
  readonly queueSpans: number;
}

export interface TraceSettings {
  readonly collector: Collector;
  readonly sampler: Sampler;
  readonly batching: SpanBatching;
  readonly resource: Readonly<Record<string, string>>;
}

/** The variables that begin with OTEL_ and are not empty. */
type Variables = ReadonlyMap<string, string>;

/**
 * Reads the variables that the OpenTelemetry specification defines.
 * @throws Rejection `invalidRequest`, which names the variable and never quotes its value
 */
export function readTraceSettings(variables: Variables): TraceSettings {
  // Other exporters in the list are ignored, because they are meant for other programs with the same environment.
  const exporters = (variables.get('OTEL_TRACES_EXPORTER') ?? 'otlp').toLowerCase().split(',');
  if (!exporters.some((name) => name.trim() === 'otlp'))
    refuse('OTEL_TRACES_EXPORTER', 'must include otlp, or be none');
  choiceOf(variables, 'OTEL_SDK_DISABLED', ['false', 'true']);
  const queueSpans = numberOf(variables, 'OTEL_BSP_MAX_QUEUE_SIZE', 32_768);
  const service = variables.get('OTEL_SERVICE_NAME');
  return {
    collector: collectorOf(variables),
    sampler: samplerOf(variables),
    batching: {
      delayMs: numberOf(variables, 'OTEL_BSP_SCHEDULE_DELAY', 5000, 0),
      batchSpans: Math.min(queueSpans, numberOf(variables, 'OTEL_BSP_MAX_EXPORT_BATCH_SIZE', 512)),
      queueSpans,
    },
    resource: {
      ...Object.fromEntries(pairsOf(variables, 'OTEL_RESOURCE_ATTRIBUTES')),
      ...(service !== undefined && { 'service.name': service }),
    },
  };
}

/** Returns the name of the option's variable for traces if that is set, and otherwise the name for all signals. */
function exporterVariable(variables: Variables, option: string): string {
  const own = `OTEL_EXPORTER_OTLP_TRACES_${option}`;
  return variables.has(own) ? own : `OTEL_EXPORTER_OTLP_${option}`;
}

function collectorOf(variables: Variables): Collector {
  const nameOf = (option: string): string => exporterVariable(variables, option);
  const protocol = choiceOf(variables, nameOf('PROTOCOL'), PROTOCOLS);
  const ca = fileOf(variables, nameOf('CERTIFICATE'));
  if (ca?.includes('-----BEGIN ') === false) refuse(nameOf('CERTIFICATE'), 'must name a file in PEM format');
  return {
    protocol,
    url: urlOf(variables, protocol),
    headers: headersOf(variables, nameOf('HEADERS')),
    compression: choiceOf(variables, nameOf('COMPRESSION'), ['none', 'gzip']),
    timeoutMs: numberOf(variables, nameOf('TIMEOUT'), 10_000, 0) || NUMBER_MAX,
    ca,
    clientCertificate: clientCertificateOf(variables, nameOf('CLIENT_CERTIFICATE'), nameOf('CLIENT_KEY')),
  };
}

function urlOf(variables: Variables, protocol: Collector['protocol']): URL {
  const name = exporterVariable(variables, 'ENDPOINT');
  let text = variables.get(name) ?? `http://localhost:${protocol === 'grpc' ? 4317 : 4318}`;
  if (protocol === 'grpc' && !text.includes('://')) {
    const insecure = choiceOf(variables, exporterVariable(variables, 'INSECURE'), ['false', 'true']);
    text = `${insecure === 'true' ? 'http' : 'https'}://${text}`;
  }
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) refuse(name, 'must be a URL such as http://collector:4318');
  if (protocol === 'grpc' && url.username + url.password !== '')
    refuse(name, 'cannot have credentials with gRPC: put them in OTEL_EXPORTER_OTLP_HEADERS');
  if (!name.includes('_TRACES_')) url.pathname = `${url.pathname.replace(/\/$/, '')}/v1/traces`;
  return url;
}

function headersOf(variables: Variables, name: string): Collector['headers'] {
  const headers = pairsOf(variables, name).map(([key, value]) => [key.toLowerCase(), value] as const);
  if (headers.some(([key, value]) => !/^[\w.-]+$/.test(key) || !/^[ -~]*$/.test(value)))
    refuse(name, 'has a character that is not allowed in a header');
  return Object.fromEntries(headers);
}

function clientCertificateOf(variables: Variables, certName: string, keyName: string): Collector['clientCertificate'] {
  const cert = fileOf(variables, certName);
  const key = fileOf(variables, keyName);
  if (cert === undefined && key === undefined) return undefined;
  if (cert === undefined || key === undefined) refuse(certName, `and ${keyName} must be set together`);
  try {
    createSecureContext({ cert, key });
  } catch {
    refuse(certName, `and ${keyName} must name a certificate and its key in PEM format`);
  }
  return { cert, key };
}

function samplerOf(variables: Variables): Sampler {
  const name = choiceOf(variables, 'OTEL_TRACES_SAMPLER', SAMPLERS);
  const followsParent = name.startsWith('parentbased_');
  if (!name.endsWith('traceidratio')) return { followsParent, ratio: name.endsWith('always_on') ? 1 : 0 };
  const ratio = Number(variables.get('OTEL_TRACES_SAMPLER_ARG') ?? 1);
  if (!(ratio >= 0 && ratio <= 1)) refuse('OTEL_TRACES_SAMPLER_ARG', 'must be a number from 0 to 1');
  return { followsParent, ratio };
}

/** Reads a variable that must be one of the choices. The first choice is the default. */
function choiceOf<Choice extends string>(variables: Variables, name: string, choices: readonly Choice[]): Choice {
  const given = variables.get(name)?.toLowerCase() ?? choices[0];
  return choices.find((choice) => choice === given) ?? refuse(name, `must be ${choices.join(' or ')}`);
}

function numberOf(variables: Variables, name: string, usual: number, least = 1): number {
  const value = Number(variables.get(name) ?? usual);
  if (Number.isInteger(value) && value >= least && value <= NUMBER_MAX) return value;
  return refuse(name, `must be a whole number from ${least} to ${NUMBER_MAX}`);
}

function pairsOf(variables: Variables, name: string): readonly (readonly [string, string])[] {
  const items = (variables.get(name) ?? '').split(',').filter((item) => item.trim() !== '');
  return items.map((item) => {
    const at = item.indexOf('=');
    const key = item.slice(0, Math.max(at, 0)).trim();
    if (key === '') refuse(name, 'must have the form key=value,key=value');
    try {
      return [decodeURIComponent(key), decodeURIComponent(item.slice(at + 1).trim())];
    } catch {
      return refuse(name, 'has an invalid escape: write % as %25');
    }
  });
}

function fileOf(variables: Variables, name: string): string | undefined {
  const path = variables.get(name);
  try {
    return path === undefined ? undefined : readFileSync(path, 'utf8');
  } catch (error) {
    return refuse(name, `names a file that cannot be read (${errorCode(error)})`);
  }
}

function refuse(name: string, problem: string): never {
  throw new Rejection('invalidRequest', `${name} ${problem}`, { field: name });
}

import { readTlsFiles, type TlsConfig } from '../../platform/net/tls-config.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { FLAG_OF, type Settings } from './settings.ts';

/** The settings that name the files of a service. */
const SETTINGS_OF = {
  http: { certificateFile: 'httpTlsCert', keyFile: 'httpTlsKey' },
  grpc: { certificateFile: 'grpcTlsCert', keyFile: 'grpcTlsKey' },
} as const;

/** @throws Rejection `invalidRequest` if only one file is given, or if they are not a certificate and its key */
export async function readTls(settings: Settings, service: keyof typeof SETTINGS_OF): Promise<TlsConfig | null> {
  const names = SETTINGS_OF[service];
  const { [names.certificateFile]: certificateFile, [names.keyFile]: keyFile } = settings;
  if (certificateFile === undefined && keyFile === undefined) return null;
  if (certificateFile === undefined || keyFile === undefined) {
    const flag = FLAG_OF[certificateFile === undefined ? names.certificateFile : names.keyFile];
    throw refused(flag, `${FLAG_OF[names.certificateFile]} and ${FLAG_OF[names.keyFile]} must be set together`);
  }
  const reading = await readTlsFiles({ certificateFile, keyFile });
  if (reading.kind === 'unusable') throw refused(FLAG_OF[names[reading.file]], reading.reason);
  return reading.tls;
}

function refused(flag: string, message: string): Rejection {
  return new Rejection('invalidRequest', `${flag}: ${message}`, { field: flag });
}

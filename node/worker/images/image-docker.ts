import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { promisify } from 'node:util';
import { callsOf, type EngineOptions, inspectImage, PULL_TIMEOUT_MS, withLogin } from './image-calls.ts';
import { DockerRecords } from './docker-records.ts';
import { DEFAULT_REGISTRY, fullName, type ImageEngine, nameInRegistry } from './image-engine.ts';
import { imageFrom, layersOf } from './inspected-image.ts';
import { UnpackedImages } from './unpacked-images.ts';

const execute = promisify(execFile);

/** The name of Docker Hub in its files. */
const HUB = 'https://index.docker.io/v1/';
/** The storage driver whose layers need no copy. */
const MOUNTABLE = 'overlay2';

/** The docker daemon of the machine, whose images are shared with its other users. */
export async function openDocker(options: EngineOptions): Promise<ImageEngine> {
  const call = callsOf(options, []);
  const about = await call(['info', '--format', '{{.Driver}} {{.DockerRootDir}}']);
  const [, driver = '', root = ''] = /^(\S*) (.*)/.exec(about) ?? [];
  const unpacked = new UnpackedImages({ call }, options);
  const records = new DockerRecords({ root, driver });
  const folders = [root, ...(driver === MOUNTABLE ? [] : [options.folder])];
  return {
    folders,
    async inspect(name) {
      const found = await inspectImage(call, fullName(name));
      if (found === null) return null;
      const id = found.Id.replace(/^sha256:/, '');
      await records.find(id);
      return imageFrom(found, layersOf(found) ?? [await unpacked.folderOf(id)]);
    },
    async pull(name, { credentials, signal }) {
      const full = nameInRegistry(name);
      const limits = { signal, timeout: PULL_TIMEOUT_MS };
      if (credentials === null) return void (await call(['pull', '--quiet', full], limits));
      const [registry = ''] = full.split('/', 1);
      const registries = [registry === DEFAULT_REGISTRY ? HUB : registry];
      await withLogin(options, { registries, credentials }, (login) =>
        call(['pull', '--quiet', full], { ...limits, env: { ...options.env, DOCKER_CONFIG: login } }),
      );
    },
    async load(_name, folder, signal) {
      const archive = `${folder}.tar`;
      const limits = { signal, timeout: PULL_TIMEOUT_MS };
      await execute('tar', ['--create', '--file', archive, '--directory', folder, '.'], limits);
      try {
        await call(['load', '--quiet', '--input', archive], limits);
      } finally {
        await rm(archive, { force: true });
      }
    },
    async remove(id, names) {
      await unpacked.remove(id);
      // Others may have given a name to another image since, which jobs may use.
      const found = await Promise.all(names.map((name) => inspectImage(call, name)));
      const own = names.filter((_, at) => found[at]?.Id === `sha256:${id}`);
      if (own.length > 0) await call(['image', 'rm', ...own]);
    },
    version: () => records.version(),
  };
}

import { type DigestFunction, isHash } from '../../../src/content/cas/digest.ts';
import { isDigest, type ImageRepository, repositoryOf } from '../../../src/content/images/repository.ts';
import { RegistryError } from './registry-error.ts';

/** What a path below `/v2/` names. */
export type RegistryPath = { readonly repository: ImageRepository } & (
  | { readonly kind: 'manifest'; /** A tag or a digest. */ readonly reference: string }
  | { readonly kind: 'blob' | 'referrers'; readonly digest: string }
  | { readonly kind: 'uploads' | 'tags' }
  | { readonly kind: 'upload'; readonly id: string }
);

/** Clients limit the host and the name together to 255 characters. */
const NAME_MAX_LENGTH = 255;
/** The maximum length of the first part of a name, which is the project. */
const PROJECT_MAX_LENGTH = 128;
const PART = String.raw`[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*`;
/** Matches the name of a repository. Its first part may be the address of another registry, with its port. */
const NAME = new RegExp(`^(?:${PART}:[0-9]{1,5}/)?${PART}(?:/${PART})*$`);
const TAG = /^[a-zA-Z0-9_][a-zA-Z0-9._-]{0,127}$/;
const DIGEST = /^[a-z0-9]+(?:[+._-][a-z0-9]+)*:[a-zA-Z0-9=_-]+$/;
const DIGEST_MAX_LENGTH = 256;
const FUNCTIONS = ['sha256', 'sha512'] as const satisfies readonly DigestFunction[];

/**
 * Parses the path of a request.
 * @param path the decoded path without `/v2/`
 * @throws RegistryError also for paths that the specification does not have
 */
export function parsePath(path: string): RegistryPath {
  // The name of a repository may itself contain parts such as `blobs`, so the path is read from its end.
  const upload = /^(.*)\/blobs\/uploads\/([^/]*)$/s.exec(path);
  if (upload !== null) {
    const [, name = '', id = ''] = upload;
    return id === ''
      ? { kind: 'uploads', repository: parseRepository(name) }
      : { kind: 'upload', repository: parseRepository(name), id };
  }
  const [, name = '', kind, last = ''] = /^(.*)\/(manifests|blobs|tags|referrers)\/([^/]+)$/s.exec(path) ?? [];
  switch (kind) {
    case 'manifests':
      return { kind: 'manifest', repository: parseRepository(name), reference: parseReference(last) };
    case 'blobs':
      return { kind: 'blob', repository: parseRepository(name), digest: parseOwnDigest(last) };
    case 'referrers':
      return { kind: 'referrers', repository: parseRepository(name), digest: parseDigest(last) };
    case 'tags':
      if (last === 'list') return { kind: 'tags', repository: parseRepository(name) };
      break;
    default:
  }
  throw new RegistryError('UNSUPPORTED', 'the registry has no such path', { status: 404 });
}

export function parseRepository(name: string): ImageRepository {
  if (name.length > NAME_MAX_LENGTH || !NAME.test(name)) {
    const form = 'parts of lower-case letters and digits, joined by one of . _ __ - and separated by slashes';
    throw new RegistryError(
      'NAME_INVALID',
      `a repository name must consist of ${form}, with at most ${NAME_MAX_LENGTH} characters`,
    );
  }
  const repository = repositoryOf(name);
  if (repository.project.length <= PROJECT_MAX_LENGTH) return repository;
  throw new RegistryError('NAME_INVALID', `the first part of a name may have at most ${PROJECT_MAX_LENGTH} characters`);
}

export function parseTag(tag: string): string {
  if (TAG.test(tag)) return tag;
  throw new RegistryError(
    'MANIFEST_INVALID',
    'a tag must consist of up to 128 letters, digits and _.- and must not begin with . or -',
  );
}

/** Checks the form of a digest with any hash function, and returns the digest. */
export function parseDigest(digest: string): string {
  const [name, hash = ''] = digest.split(':');
  const known = FUNCTIONS.find((candidate) => candidate === name);
  const isValid = digest.length <= DIGEST_MAX_LENGTH && DIGEST.test(digest);
  if (isValid && (known === undefined || isHash(known, hash))) return digest;
  throw new RegistryError('DIGEST_INVALID', 'a digest must be ALGORITHM:HASH, such as sha256:… in lower-case hex');
}

/** Checks that a digest uses a hash function with which this registry can store content, and returns the digest. */
export function parseOwnDigest(digest: string): string {
  parseFunction(parseDigest(digest).split(':', 1)[0] ?? '');
  return digest;
}

/** Checks that a hash function is one that both the registry and Node.js know, and returns its name. */
export function parseFunction(name: string): DigestFunction {
  const found = FUNCTIONS.find((candidate) => candidate === name);
  if (found !== undefined) return found;
  throw new RegistryError('UNSUPPORTED', `this registry supports the digest algorithms ${FUNCTIONS.join(' and ')}`);
}

/**
 * Checks a digest, and lets any tag pass. A malformed tag is simply not found, and is refused only where it would be
 * set.
 */
function parseReference(text: string): string {
  return isDigest(text) ? parseOwnDigest(text) : text;
}

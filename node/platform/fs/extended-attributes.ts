/** The extended attributes of files on Linux, for which Node.js has no functions. Symbolic links are not followed. */
export interface ExtendedAttributes {
  /** Returns the value of an attribute, or null if the file lacks it or this process may not read it. */
  get(path: string, name: string): string | null;
  /** @throws a system error */
  set(path: string, name: string, value: string): void;
  /**
   * Removes an attribute, and does nothing if the file lacks it.
   * @throws a system error
   */
  remove(path: string, name: string): void;
}

/** The size of the buffer for a value. The longest attribute that is read here is a path. */
const VALUE_BYTES = 4096;

/** @throws Error where the calls are not available */
export async function loadExtendedAttributes(): Promise<ExtendedAttributes> {
  const { DynamicLibrary } = await import('node:ffi');
  const library = new DynamicLibrary(null);
  const read = library.getFunction('lgetxattr', { return: 'i64', arguments: ['string', 'string', 'buffer', 'u64'] });
  const write = library.getFunction('lsetxattr', {
    return: 'i32',
    arguments: ['string', 'string', 'buffer', 'u64', 'i32'],
  });
  const erase = library.getFunction('lremovexattr', { return: 'i32', arguments: ['string', 'string'] });
  const value = Buffer.alloc(VALUE_BYTES);
  return {
    get(path, name) {
      const length = Number(read(path, name, value, BigInt(value.length)));
      return length < 0 ? null : value.toString('utf8', 0, length);
    },
    set(path, name, text) {
      const bytes = Buffer.from(text);
      if (write(path, name, bytes, BigInt(bytes.length), 0) === 0) return;
      throw failure(`the attribute ${name} of ${path} could not be set`);
    },
    remove(path, name) {
      if (read(path, name, value, BigInt(value.length)) < 0 || erase(path, name) === 0) return;
      throw failure(`the attribute ${name} of ${path} could not be removed`);
    },
  };
}

function failure(message: string): Error {
  return Object.assign(new Error(message), { code: 'EIO' });
}

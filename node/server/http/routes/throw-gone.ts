import { Rejection } from '../../../../src/base/errors.ts';

/**
 * For blobs that once existed. @param what names the missing content. @throws Rejection `gone` instead of `notFound`
 */
export function throwGone(what: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof Rejection) || error.code !== 'notFound') throw error;
    throw new Rejection(
      'gone',
      `${what} is gone: it was lost or evicted to free space, or the nodes that have it are unreachable`,
    );
  };
}

import { Rejection } from '../../../../src/base/errors.ts';

/** For blobs that once existed. @param what is missing. @throws Rejection `gone` instead of `notFound` */
export function throwGone(what: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof Rejection) || error.code !== 'notFound') throw error;
    throw new Rejection(
      'gone',
      `${what} is gone: there was no room for it any more, or the nodes that have it are away`,
    );
  };
}

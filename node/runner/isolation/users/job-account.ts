import { Rejection } from '../../../../src/base/errors.ts';
import { type ContainerUser, findUser } from './container-user.ts';

/** The user as which jobs run, if that is not the user of this process. */
export type JobAccount = Omit<ContainerUser, 'home'>;

/**
 * @param user a name or number, possibly with `:GROUP`. Names are those of /etc/passwd and /etc/group
 * @throws Rejection `invalidRequest`
 */
export function findJobAccount(user: string): JobAccount {
  try {
    return findUser({ layers: [''] }, user);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    throw new Rejection(
      'invalidRequest',
      `this machine has no user "${user}"; a numeric user id works without an account`,
      {
        field: '--job-user',
      },
    );
  }
}

/** The variables that name the user of a job. */
export function accountVariables({ name }: JobAccount): Readonly<Record<string, string>> {
  return name === null ? {} : { USER: name, LOGNAME: name };
}

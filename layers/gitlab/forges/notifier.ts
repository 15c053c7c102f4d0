import { createHmac, hash } from 'node:crypto';
import { SYSTEM } from '../../../src/access/auth.ts';
import { shorten } from '../../../src/base/text.ts';
import {
  type Alert,
  alertKey,
  type Notification,
  notificationText,
  type NotifySecrets,
  notifySecretsName,
  type NotifyTarget,
} from '../rules/pipelines/alert.ts';
import { GitlabTables } from '../state/tables.ts';
import { openJson } from './forge-access.ts';
import type { ForgeContext } from './forge-context.ts';
import { OutsideFailure, OutsideRequests } from './outside-requests.ts';
import { Pause } from './pause.ts';

/** Sends the notifications of one project, each until its receiver has accepted it. */
export class Notifier {
  readonly #context: ForgeContext;
  readonly #project: string;
  readonly #pause: Pause;

  constructor(context: ForgeContext, project: string) {
    this.#context = context;
    this.#project = project;
    this.#pause = new Pause(context.monotonicNow);
  }

  get hasWork(): boolean {
    return this.#pause.isOver;
  }

  async work(signal: AbortSignal): Promise<void> {
    const { replica } = this.#context;
    const project = this.#project;
    while (this.#pause.isOver) {
      const { alerts, notifyTargets } = replica.state.of(GitlabTables);
      const target = notifyTargets.get(project);
      const [alert] = alerts.by.unsent.of(project).from();
      const notification = alert?.unsent[0];
      if (target === undefined || alert === undefined || notification === undefined) return;
      let problem: string | null = null;
      try {
        await this.#send(target, alert, notification, signal);
        this.#pause.reset();
      } catch (error) {
        if (!(error instanceof OutsideFailure) || signal.aborted) throw error;
        this.#pause.begin(error);
        problem = shorten(error.message);
      }
      if (problem !== null && problem === target.problem) return;
      const { index } = notification;
      await replica.propose(SYSTEM, [{ kind: 'noteNotification', project, subject: alert.subject, index, problem }]);
    }
  }

  /**
   * Posts a notification, signed as the specification Standard Webhooks says. The body has only `text`, because some chat
   * services refuse unknown fields.
   */
  async #send(target: NotifyTarget, alert: Alert, notification: Notification, signal: AbortSignal): Promise<void> {
    const { project, host, sealed } = target;
    this.#context.forges.expectAllowed(project, host);
    const secrets = openJson<NotifySecrets>(this.#context.sealer, notifySecretsName(project), sealed);
    if (secrets === null) throw new OutsideFailure('the URL was lost when the cluster was restored: set it again');
    const body = JSON.stringify({ text: notificationText(notification, target) });
    const id = hash('sha256', `${alertKey(alert)} ${notification.index}`).slice(0, 32);
    const time = String(Math.floor(Date.now() / 1000));
    const key = Buffer.from(secrets.secret.replace(/^whsec_/, ''), 'base64');
    const headers = {
      'content-type': 'application/json',
      'quorate-event': notification.kind,
      'webhook-id': id,
      'webhook-timestamp': time,
      'webhook-signature': `v1,${createHmac('sha256', key).update(`${id}.${time}.${body}`).digest('base64')}`,
    };
    const request = { method: 'POST', headers, body: Buffer.from(body), signal } as const;
    await new OutsideRequests([secrets.url]).call(new URL(secrets.url), request);
  }
}

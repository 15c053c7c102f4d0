import { expect, it } from 'vitest';
import { z } from 'zod';
import { handle, json } from '../../../../node/server/http/requests/route.ts';
import { endpoint, jsonBody } from '../../../../src/api/endpoints/endpoint.ts';
import { serve } from './serving.ts';

const greet = endpoint({
  method: 'POST',
  path: '/other/v4/greetings/:name',
  scope: 'jobs:write',
  summary: 'Greet in the protocol of another system',
  params: z.strictObject({ name: z.string() }),
  body: jsonBody(z.strictObject({ word: z.string().max(5) })),
  responses: { 200: { description: 'The greeting.', schema: z.object({ text: z.string() }) } },
});

const layerRoutes = [handle(greet, async ({ params, body }) => json({ text: `${body.word} ${params.name}` }))];

it('routes of a layer are served beside the API, with the same checks of tokens and bodies', async () => {
  const { ask, core } = await serve(undefined, { layerRoutes });
  core.anonymous = null;
  core.addToken('writer', ['jobs:write']);
  core.addToken('reader', ['jobs:read']);
  const greetAs = (token: string, word: string) =>
    ask('POST', '/other/v4/greetings/Ann', { headers: { authorization: `Bearer ${token}` }, json: { word } });

  expect((await greetAs('writer', 'Hi')).json()).toEqual({ text: 'Hi Ann' });
  expect((await greetAs('reader', 'Hi')).status).toBe(403);
  expect((await greetAs('nobody', 'Hi')).status).toBe(401);
  expect((await greetAs('writer', 'Welcome')).problem()).toMatchObject({ status: 400, field: 'word' });
  expect((await ask('GET', '/openapi.json')).text).not.toContain('greetings');
});

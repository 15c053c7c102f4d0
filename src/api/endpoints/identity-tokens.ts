import { z } from 'zod';
import { shortText } from '../../base/fields.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import { time } from '../fields/fields.ts';

/** These endpoints let jobs prove their identity to other systems with OpenID Connect. */

export const createIdentityToken = endpoint({
  method: 'POST',
  path: '/v1/identity-tokens',
  scope: 'anyToken',
  summary: 'Create a signed token with which the calling job proves its identity to another system',
  body: jsonBody(
    z.strictObject({
      audience: shortText
        .min(1)
        .regex(/^\P{Cc}+$/u, 'must not contain control characters')
        .describe('The system that the token is intended for. Other systems must reject it.'),
    }),
    { types: 'orUntyped' },
  ),
  responses: {
    200: {
      description: 'A JSON Web Token with the project, queue, schedule and submitter of the job.',
      schema: z.object({ token: z.string(), expiresAt: time }),
    },
  },
});

export const getOpenIdConfiguration = endpoint({
  method: 'GET',
  path: '/.well-known/openid-configuration',
  scope: 'public',
  summary: 'Get the OpenID Connect discovery document for identity tokens of jobs',
  responses: {
    200: {
      description: 'OpenID Connect Discovery 1.0.',
      schema: z.object({
        issuer: z.string(),
        jwks_uri: z.string(),
        response_types_supported: z.array(z.string()),
        subject_types_supported: z.array(z.string()),
        id_token_signing_alg_values_supported: z.array(z.string()),
        claims_supported: z.array(z.string()),
      }),
    },
  },
});

export const getIdentityKeys = endpoint({
  method: 'GET',
  path: '/.well-known/jwks.json',
  scope: 'public',
  summary: 'Get the public keys that verify identity tokens of jobs',
  responses: {
    200: {
      description: 'A JSON Web Key Set.',
      schema: z.object({ keys: z.array(z.record(z.string(), z.string())) }),
    },
  },
});

import { describe, expect, it } from 'vitest';
import { locateS3, withProfileEndpoint } from '../../../../node/platform/object-storage/s3-location.ts';
import { environmentFor } from '../../../../node/platform/object-storage/s3-settings.ts';
import { awsFiles } from '../../../support/backups/aws-files.ts';

const KEY = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
const ENDPOINT = 'http://127.0.0.1:1';
const OTHER_ENDPOINT = 'http://127.0.0.1:2';
const SERVICE = `[default]\nregion = garage\nendpoint_url = ${ENDPOINT}/\n`;
const AWS = { endpoint: null, regions: ['us-east-1'] };

describe('the location of S3', () => {
  it('comes from the profile, unless the variables name it', async () => {
    const env = await awsFiles({ config: SERVICE });
    expect(await locateS3(env, {})).toEqual({ endpoint: ENDPOINT, regions: ['garage', 'us-east-1'] });
    const named = { ...env, AWS_ENDPOINT_URL: OTHER_ENDPOINT, AWS_REGION: 'eu-north-1' };
    expect(await locateS3(named, {})).toEqual({ endpoint: OTHER_ENDPOINT, regions: ['eu-north-1'] });
  });

  it('prefers the endpoint for S3 in a section of services, and the region in the file of credentials', async () => {
    const config = `[profile p]\nregion = a\nendpoint_url = ${OTHER_ENDPOINT}\nservices = own\n
[services own]\ns3 =\n  endpoint_url = ${ENDPOINT}\n`;
    const env = await awsFiles({ config, credentials: '[p]\nregion = b\n' });
    const location = await locateS3({ ...env, AWS_PROFILE: 'p' }, {});
    expect(location).toEqual({ endpoint: ENDPOINT, regions: ['b', 'us-east-1'] });
  });

  it("obeys the SDK's switches that turn the profile's endpoint off", async () => {
    const env = await awsFiles({ config: SERVICE });
    expect(await locateS3({ ...env, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' }, {})).toEqual(AWS);
    const ignoring = await awsFiles({ config: `${SERVICE}ignore_configured_endpoint_urls = true\n` });
    expect(await locateS3(ignoring, {})).toEqual(AWS);
  });

  it("sends a key from the variables to the profile's endpoint only if that profile was chosen", async () => {
    const env = { ...(await awsFiles({ config: SERVICE })), ...KEY };
    expect(await locateS3(env, {})).toEqual(AWS);
    expect(await locateS3({ ...env, AWS_PROFILE: 'default' }, {})).toMatchObject({ endpoint: ENDPOINT });
    expect(await locateS3(env, { endpoint: 'profile' })).toMatchObject({ endpoint: ENDPOINT });
  });

  it('ignores a region of the profile that is not a name', async () => {
    expect(await locateS3(await awsFiles({ config: '[default]\nregion = x.example/\n' }), {})).toEqual(AWS);
  });

  it('is not AWS if the address asks for an endpoint that the profile lacks', async () => {
    await expect(locateS3(await awsFiles({}), { endpoint: 'profile' })).rejects.toThrow('the AWS profile has none');
  });
});

describe('the location of S3 for a member', () => {
  it("is never that of the member's profile if the credentials are stored", async () => {
    const own = { ...(await awsFiles({ config: SERVICE })), AWS_PROFILE: 'default' };
    expect(await locateS3(environmentFor({ accessKeyId: 'id', secretAccessKey: 'key' }, own), {})).toEqual(AWS);
  });

  it("has the profile's endpoint only if the address says so", async () => {
    const own = await awsFiles({ config: SERVICE });
    const env = environmentFor(undefined, own);
    expect(await locateS3(env, {})).toEqual(AWS);
    expect(await withProfileEndpoint('s3://b/p?sse=AES256', own)).toBe('s3://b/p?sse=AES256&endpoint=profile');
    const location = await locateS3(env, { endpoint: 'profile' });
    expect(location).toEqual({ endpoint: ENDPOINT, regions: ['garage', 'us-east-1'] });
  });

  it("has the region of earlier versions before the profile's", async () => {
    const env = environmentFor(undefined, await awsFiles({ config: '[default]\nregion = eu-north-1\n' }));
    expect(await locateS3(env, {})).toEqual({ endpoint: null, regions: ['us-east-1', 'eu-north-1'] });
  });
});

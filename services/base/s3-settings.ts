/** Settings for S3 clients, read from the environment and the profile in `~/.aws/config`. The SDK finds access keys by itself. */
export interface S3Settings {
  /** Undefined for Amazon's own service. */
  readonly endpoint?: string;
  readonly region: string;
  /** Whether the bucket is in the path of the URL instead of the host name. */
  readonly forcePathStyle: boolean;
  /** Retry in the right region if Amazon has the bucket in another one. */
  readonly followRegionRedirects: true;
}

/** The default region, since signatures need one. Other services often accept any region, and Amazon S3 redirects to the right one. */
const ANY_REGION = 'us-east-1';
/** Services that accept only virtual-hosted-style URLs. Most others, and all self-hosted ones, lack a host name per bucket and use the path style. */
const HOST_STYLE_ONLY = /\.(aliyuncs|myqcloud)\.com$/;

export const isPathStyle = (endpoint: string): boolean => !HOST_STYLE_ONLY.test(new URL(endpoint).hostname);

/** @param given explicit settings, which take precedence. Throws if the endpoint is not a URL or the profile does not exist. */
export async function findS3Settings(given: { endpoint?: string | undefined; region?: string | undefined }): Promise<S3Settings> {
  // Suppress the SDK's warning about the next versions, which will not support this version of Node. Our package pins a version that does.
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
  // Imported only when they are needed, because that takes a tenth of a second.
  const [{ S3Client }, { loadConfig, loadSharedConfigFiles }] = await Promise.all([
    import('@aws-sdk/client-s3'),
    import('@smithy/core/config'),
  ]);
  // The SDK caches the config files, but they may have changed.
  await loadSharedConfigFiles({ ignoreCache: true });
  const findRegion = loadConfig<string | undefined>({
    // AWS_DEFAULT_REGION is used by the Python tools; the SDK itself reads only AWS_REGION.
    environmentVariableSelector: (env) => env.AWS_REGION || env.AWS_DEFAULT_REGION,
    configFileSelector: (profile) => profile.region,
    default: undefined,
  });
  const endpoint = given.endpoint || (await new S3Client({ region: ANY_REGION }).config.serviceConfiguredEndpoint?.());
  if (endpoint && !/^https?:$/.test(URL.parse(endpoint)?.protocol ?? ''))
    throw new Error(`the endpoint ${endpoint} is not a URL such as https://storage.example:9000`);
  return {
    ...(endpoint ? { endpoint } : {}),
    region: given.region || (await findRegion()) || ANY_REGION,
    forcePathStyle: endpoint !== undefined && isPathStyle(endpoint),
    followRegionRedirects: true,
  };
}

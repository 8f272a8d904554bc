interface StatusAndMessage {
  readonly status: number;
  readonly message: string;
}

const of = (status: number, message: string): StatusAndMessage => ({ status, message });

const MALFORMED = 'The XML you provided was not well-formed or did not validate against our published schema.';

/** Error codes of S3 with their HTTP status and usual message. Clients compare these texts, so they are those of S3. */
export const STATUS_OF_CODE = {
  AccessControlListNotSupported: of(400, 'The bucket does not allow ACLs.'),
  AccessDenied: of(403, 'Access Denied.'),
  AccessForbidden: of(403, 'CORSResponse: CORS is not enabled for this bucket.'),
  AuthorizationHeaderMalformed: of(400, 'The authorization header you provided is invalid.'),
  AuthorizationQueryParametersError: of(400, 'The authorization parameters of the query are invalid.'),
  BadDigest: of(400, 'The Content-MD5 you specified did not match what we received.'),
  BadRequest: of(400, 'An error occurred when parsing the HTTP request.'),
  BucketAlreadyExists: of(
    409,
    'The requested bucket name is not available. The bucket name can not be an existing collection, ' +
      'and the bucket namespace is shared by all users of the system. Please select a different name and try again.',
  ),
  BucketAlreadyOwnedByYou: of(409, 'Your previous request to create the named bucket succeeded and you already own it.'),
  BucketNotEmpty: of(409, 'The bucket you tried to delete is not empty.'),
  EntityTooLarge: of(400, 'Your proposed upload exceeds the maximum allowed object size.'),
  EntityTooSmall: of(400, 'Your proposed upload is smaller than the minimum allowed size'),
  IncompleteBody: of(400, 'The request body terminated unexpectedly'),
  InternalError: of(500, 'We encountered an internal error, please try again.'),
  InvalidAccessKeyId: of(403, 'The AWS Access Key Id you provided does not exist in our records.'),
  InvalidArgument: of(400, 'Invalid Argument.'),
  InvalidBucketAclWithObjectOwnership: of(400, "Bucket cannot have ACLs set with ObjectOwnership's BucketOwnerEnforced setting"),
  InvalidBucketName: of(400, 'The specified bucket is not valid.'),
  InvalidBucketState: of(409, 'The request is not valid for the current state of the bucket.'),
  InvalidChunkSizeError: of(400, 'Only the last chunk is allowed to have a size less than 8192 bytes'),
  InvalidDigest: of(400, 'The Content-Md5 you specified is not valid.'),
  InvalidLocationConstraint: of(400, 'The specified location-constraint is not valid'),
  InvalidPart: of(
    400,
    'One or more of the specified parts could not be found.  The part may not have been uploaded, ' +
      "or the specified entity tag may not match the part's entity tag.",
  ),
  InvalidPartNumber: of(416, 'The requested partnumber is not satisfiable.'),
  InvalidPartOrder: of(400, 'The list of parts was not in ascending order. Parts must be ordered by part number.'),
  InvalidPolicyDocument: of(400, 'The content of the form does not meet the conditions specified in the policy document.'),
  InvalidRange: of(416, 'The requested range is not satisfiable'),
  InvalidRedirectLocation: of(400, "The website redirect location must have a prefix of 'http://' or 'https://' or '/'."),
  InvalidRequest: of(400, 'Invalid Request.'),
  InvalidTag: of(400, 'The TagValue you have provided is invalid'),
  InvalidToken: of(400, 'The provided token is malformed or otherwise invalid.'),
  InvalidURI: of(400, "The specified URI couldn't be parsed."),
  KeyTooLongError: of(400, 'Your key is too long.'),
  MalformedACLError: of(400, MALFORMED),
  MalformedPOSTRequest: of(400, 'The body of your POST request is not well-formed multipart/form-data.'),
  MalformedPolicy: of(400, "Policies must be valid JSON and the first byte must be '{'"),
  MalformedTrailerError: of(
    400,
    'The request contained trailing data that was not well-formed or did not conform to our published schema.',
  ),
  MalformedXML: of(400, MALFORMED),
  MaxMessageLengthExceeded: of(400, 'Your request was too big.'),
  MetadataTooLarge: of(400, 'Your metadata headers exceed the maximum allowed metadata size'),
  MethodNotAllowed: of(405, 'The specified method is not allowed against this resource.'),
  MissingContentLength: of(411, 'You must provide the Content-Length HTTP header.'),
  MissingRequestBodyError: of(400, 'Request Body is empty'),
  MissingSecurityHeader: of(404, 'Your request was missing a required header.'),
  NoSuchBucket: of(404, 'The specified bucket does not exist.'),
  NoSuchBucketPolicy: of(404, 'The bucket policy does not exist.'),
  NoSuchCORSConfiguration: of(404, 'The CORS configuration does not exist'),
  NoSuchKey: of(404, 'The specified key does not exist.'),
  NoSuchLifecycleConfiguration: of(404, 'The lifecycle configuration does not exist'),
  NoSuchObjectLockConfiguration: of(400, 'The specified object does not have a ObjectLock configuration.'),
  NoSuchTagSet: of(404, 'The TagSet does not exist.'),
  NoSuchUpload: of(
    404,
    'The specified multipart upload does not exist. The upload ID may be invalid, or the upload may have been aborted or completed.',
  ),
  NoSuchVersion: of(404, 'The specified version does not exist.'),
  NoSuchWebsiteConfiguration: of(404, 'The specified bucket does not have a website configuration'),
  NotImplemented: of(501, 'A header you provided implies functionality that is not implemented.'),
  NotModified: of(304, 'Not Modified'),
  ObjectLockConfigurationNotFoundError: of(404, 'Object Lock configuration does not exist for this bucket.'),
  OwnershipControlsNotFoundError: of(404, 'The bucket ownership controls were not found.'),
  PreconditionFailed: of(412, 'At least one of the pre-conditions you specified did not hold.'),
  QuotaExceeded: of(403, 'Your request was denied due to quota exceeded.'),
  RequestHeaderSectionTooLarge: of(400, 'Your request header section exceeds the maximum allowed size.'),
  RequestTimeout: of(400, 'Your socket connection to the server was not read from or written to within the timeout period.'),
  RequestTimeTooSkewed: of(403, 'The difference between the request time and the current time is too large.'),
  SignatureDoesNotMatch: of(
    403,
    'The request signature we calculated does not match the signature you provided. Check your key and signing method.',
  ),
  SlowDown: of(503, 'Please reduce your request rate.'),
  UnexpectedContent: of(400, 'This request does not support content.'),
  XAmzContentSHA256Mismatch: of(400, "The provided 'x-amz-content-sha256' header does not match what was computed."),
} as const satisfies Record<string, StatusAndMessage>;
export type ErrorCode = keyof typeof STATUS_OF_CODE;

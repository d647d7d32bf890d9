/**
 * A blocking client for S3 and compatible object stores, and the only home of the AWS SDK.
 *
 * <p>Invariant: a {@link io.regionfs.bucket.Bucket} signs only with the keys that it is given. Only
 * {@link io.regionfs.bucket.UserProfile} looks for credentials, and no node uses that class. No
 * message contains a secret.
 */
@NullMarked
package io.regionfs.bucket;

import org.jspecify.annotations.NullMarked;

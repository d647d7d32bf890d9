/**
 * A blocking client for S3 and compatible object stores, and the only home of the AWS SDK.
 *
 * <p>Invariant: a {@link io.regionfs.net.s3.Bucket} signs only with the keys that it is given. Only
 * {@link io.regionfs.net.s3.UserProfile} looks for credentials, and no node uses that class. No
 * message contains a secret.
 */
@NullMarked
package io.regionfs.net.s3;

import org.jspecify.annotations.NullMarked;

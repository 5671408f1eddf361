/**
 * Detects a key or token that was passed where a file path was expected, as in `--key "$KEY"`. Error messages are
 * logged, so they must not repeat such a value.
 */

/** Matches the user name and password in a URL. The password may contain slashes, because an S3 secret key can. */
export const passwordInUrl = /:\/+([^\s:/@]+:(?!\d+\/)[^\s@]+)@/

const secretForms: ReadonlyArray<RegExp> = [
  // PEM, or a part of it.
  /-----|PRIVATE KEY/,
  // A JSON Web Token, a JSON Web Key, or base64-encoded PEM as in a Kubernetes secret.
  /eyJ[\w-]{8,}\.|"kty"|LS0tLS1/,
  // A key in base64 or hex. To exclude long paths, the text must contain a digit and must not begin with a slash.
  /^["'\s]*(?!\/)(?=\S*\d)[\w+/]{40,}={0,2}(?:["'\s]|\\n|$)/,
  // A 32-byte backup key, alone or in a list. It can be hex, padded base64, or unpadded base64 that does not begin with
  // a slash.
  /(?:^|[\s"',;=[])(?:[\da-f]{64}|[\w+/-]{43}=|(?=[\w+/-]*[A-Z][\w+/-]*[A-Z])[\w+-][\w+/-]{42})(?:[\s"',;\]]|\\n|$)/,
  passwordInUrl
]

export const looksSecret = (text: string): boolean => secretForms.some((form) => form.test(text))

/** Returns the path for use in a message, or a placeholder if it looks like a secret. */
export const shownPath = (path: string): string =>
  looksSecret(path) ? "the given text (not shown, because it looks like a key or a token)" : path

/** Keys and tokens that were given where a path belongs, as by `--key "$KEY"`. Errors are logged, so they must not repeat these. */

/** The user and the password of a URL. A secret key of S3 can contain slashes. */
export const passwordInUrl = /:\/+([^\s:/@]+:(?!\d+\/)[^\s@]+)@/

const secretForms: ReadonlyArray<RegExp> = [
  // PEM, or a part of it.
  /-----|PRIVATE KEY/,
  // A token, a key as JSON, and PEM in base64, as in a secret of Kubernetes.
  /eyJ[\w-]{8,}\.|"kty"|LS0tLS1/,
  // A key in base64 or hex. A long path of these characters begins with a slash, or has no digit.
  /^["'\s]*(?!\/)(?=\S*\d)[\w+/]{40,}={0,2}(?:["'\s]|\\n|$)/,
  // The 32 bytes of a backup's key, also in a list: as hex, as base64 with its padding, or as base64 that is no absolute path.
  /(?:^|[\s"',;=[])(?:[\da-f]{64}|[\w+/-]{43}=|(?=[\w+/-]*[A-Z][\w+/-]*[A-Z])[\w+-][\w+/-]{42})(?:[\s"',;\]]|\\n|$)/,
  passwordInUrl
]

export const looksSecret = (text: string): boolean => secretForms.some((form) => form.test(text))

/** For messages about a file. */
export const shownPath = (path: string): string =>
  looksSecret(path) ? "the given text (not shown, because it looks like a key or a token)" : path

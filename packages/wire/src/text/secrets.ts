/** Keys and tokens that were given where a path belongs, as by `--key "$KEY"`. Errors are logged, so they must not repeat these. */

const secretForms: ReadonlyArray<RegExp> = [
  // PEM, or a part of it.
  /-----|PRIVATE KEY/,
  // A token, a key as JSON, and PEM in base64, as in a secret of Kubernetes.
  /eyJ[\w-]{8,}\.|"kty"|LS0tLS1/,
  // A key in base64 or hex. A long path of these characters begins with a slash, or has no digit.
  /^["'\s]*(?!\/)(?=\S*\d)[\w+/]{40,}={0,2}(?:["'\s]|\\n|$)/
]

export const looksSecret = (text: string): boolean => secretForms.some((form) => form.test(text))

/** For messages about a file. */
export const shownPath = (path: string): string =>
  looksSecret(path) ? "the given text (not shown, because it looks like a key or a token)" : path

/** Splits a PEM text into its certificates. The runtimes stop at a damaged block without an error, and lose the rest. */
import { X509Certificate } from "node:crypto"
import { pemOfLines } from "./readPem.ts"

export interface Bundle {
  /** The certificates that can be parsed, each with its PEM block. */
  readonly intact: ReadonlyArray<{ readonly pem: string; readonly certificate: X509Certificate }>
  /** The blocks that cannot be parsed. `number` is the position among all certificates, from 1. */
  readonly damaged: ReadonlyArray<{ readonly pem: string; readonly number: number }>
}

/** Matches a block up to its END line, the next block or the end of the text, and an END line without a block. */
const blocks = /^-----BEGIN.*\n(?:(?!-----(?:BEGIN|END)).*\n)*(?:-----END.*\n)?|^-----END.*\n/gm
const otherKind = /^.*(KEY|CRL|PARAMETERS|REQUEST|PKCS7)-----\n/

/** Ignores comments, and blocks of other kinds, such as keys. */
export const readBundle = (text = ""): Bundle => {
  const intact: Array<Bundle["intact"][number]> = []
  const damaged: Array<Bundle["damaged"][number]> = []
  for (const pem of pemOfLines(text.split(/\r\n?|\n/)).match(blocks) ?? []) {
    if (otherKind.test(pem)) continue
    try {
      intact.push({ pem, certificate: new X509Certificate(pem) })
    } catch {
      damaged.push({ pem: pem.trim(), number: intact.length + damaged.length + 1 })
    }
  }
  return { intact, damaged }
}

export const certificatesIn = (text: string | undefined): ReadonlyArray<X509Certificate> =>
  readBundle(text).intact.map(({ certificate }) => certificate)

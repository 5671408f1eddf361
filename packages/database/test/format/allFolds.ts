import type { createHash } from "node:crypto"
import type { foldCase } from "../../src/format/foldCase.ts"

/** Each code point stands between combining marks, so its combining class counts too. */
export const hashOfAll = (fold: typeof foldCase, hash: ReturnType<typeof createHash>): string => {
  for (let first = 0; first < 0x110000; first += 0x800) {
    if (first === 0xd800) continue
    let text = ""
    for (let code = first; code < first + 0x800; code++) text += `A\u0345\u0301${String.fromCodePoint(code)}\u0323`
    hash.update(fold(text))
  }
  return hash.digest("hex")
}

/** Made with `casefold` and `unicodedata` of Python 3.11, which has Unicode 14. Stored indexes depend on it. */
export const ofUnicode14 = "1030825654cdf3265a493c1e570a2163354922078e6e5c9aaa2dc167dd3aa6fb"

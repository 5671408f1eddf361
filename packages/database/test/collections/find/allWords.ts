import type { createHash } from "node:crypto"
import type { wordsOf } from "../../../src/collections/find/wordsOf.ts"

/**
 * Each code point stands after a letter, and before marks that are out of their canonical order. Its number makes its words
 * differ from all others, because `wordsOf` returns a word only once.
 */
export const hashOfAllWords = (split: typeof wordsOf, hash: ReturnType<typeof createHash>): string => {
  for (let first = 0; first < 0x110000; first += 0x800) {
    // No version of Unicode has characters in the planes 4 to 13, and those above U+E07FF are private.
    if ((first >= 0x40000 && first < 0xe0000) || first > 0xe0000) continue
    let text = ""
    for (let code = first; code < first + 0x800; code++)
      text += `${code}A${String.fromCodePoint(code)}\u0306\u3099${code} `
    hash.update(split(text).join(" "))
  }
  return hash.digest("hex")
}

/** Programs have stored words that were split by these rules, so this must never change. */
export const frozenWords = "c7babc2b7c8a81f099f2ff713732191876d5549a72da295068e4691524db2e13"

/** Checks the option `tokenize`. FTS5 would refuse a bad value only after the build, and without naming the cause. */
import { errorIn, shown } from "@reefkv/database"

export const defaultTokenizer = "unicode61 remove_diacritics 2"

/** See "Tokenizers" in the manual of FTS5. */
const characters = String.raw`(?:tokenchars|separators) +(?:\w+|(?:'[^'\0]*')+)`
const categories = "categories +(?:[CLMNPSZ][a-zC]|'(?: *[CLMNPSZ][a-zC*])+ *')"
const unicode61 = `unicode61(?: +(?:remove_diacritics +[012]|${categories}|${characters}))*`
const ascii = `ascii(?: +${characters})*`
const trigram =
  "trigram(?:(?: +(?:case_sensitive +0|remove_diacritics +[012]))*|(?: +(?:case_sensitive +1|remove_diacritics +0))+)"
const tokenizer = new RegExp(`^(?:porter|(?:porter +)?(?:${unicode61}|${ascii}|${trigram}))$`)

export const checkTokenizer = (where: string, tokenize: unknown): void => {
  if (typeof tokenize === "string" && tokenizer.test(tokenize)) return
  throw errorIn(
    where,
    `tokenize must be unicode61, ascii, porter or trigram, with any of its FTS5 options as in "trigram remove_diacritics 1", got ${shown(tokenize)}`
  )
}

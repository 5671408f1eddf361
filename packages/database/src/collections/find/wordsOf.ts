/**
 * Splits a text into the words of a search. Programs store these words and compare them with those of later queries, so
 * the rules must never change. They therefore use no property of the runtime's Unicode version. As in format/foldCase.ts, the
 * runtime normalizes only characters of Unicode 14, whose normal forms Unicode guarantees to keep.
 */
import { KvError } from "@reefkv/client"
import { classOf, foldCase } from "../../format/foldCase.ts"
import { shown } from "../../format/shown.ts"

/**
 * The punctuation, symbols, spaces, controls, lone surrogates and private characters of Unicode 14 below U+10000, and the
 * blocks of symbols and emoji above it. Every other code point is part of a word, so a script of a later version is found too.
 */
const separators = `
0-2f 3a-40 5b-60 7b-a9 ab-ac ae-b1 b4 b6-b8 bb bf d7 f7 2c2-2c5 2d2-2df 2e5-2eb 2ed 2ef-2ff 375 37e 384-385 387 3f6 482
55a-55f 589-58f 5be 5c0 5c3 5c6 5f3-60f 61b-61f 66a-66d 6d4 6dd-6de 6e9 6fd-6fe 700-70f 7f6-7f9 7fe-7ff 830-83e 85e 888
890-891 8e2 964-965 970 9f2-9f3 9fa-9fb 9fd a76 af0-af1 b70 bf3-bfa c77 c7f c84 d4f d79 df4 e3f e4f e5a-e5b f01-f17 f1a-f1f
f34 f36 f38 f3a-f3d f85 fbe-fc5 fc7-fda 104a-104f 109e-109f 10fb 1360-1368 1390-1399 1400 166d-166e 1680 169b-169c
16eb-16ed 1735-1736 17d4-17d6 17d8-17db 1800-180a 180e 1940-1945 19de-19ff 1a1e-1a1f 1aa0-1aa6 1aa8-1aad 1b5a-1b6a
1b74-1b7e 1bfc-1bff 1c3b-1c3f 1c7e-1c7f 1cc0-1cc7 1cd3 1fbd 1fbf-1fc1 1fcd-1fcf 1fdd-1fdf 1fed-1fef 1ffd-200c 200e-205f
2061-206f 207a-207e 208a-208e 20a0-20cf 2100-2101 2103-2106 2108-2109 2114 2116-2118 211e-2123 2125 2127 2129 212e 213a-213b 2140-2144
214a-214d 214f 218a-244a 249c-24e9 2500-2775 2794-2bff 2ce5-2cea 2cf9-2cfc 2cfe-2cff 2d70 2e00-2e2e 2e30-3004 3008-3020
3030 3036-3037 303d-303f 309b-309c 30a0 30fb 3190-3191 3196-319f 31c0-31e3 3200-321e 322a-3247 3250 3260-327f 328a-32b0
32c0-33ff 4dc0-4dff a490-a4c6 a4fe-a4ff a60d-a60f a673 a67e a6f2-a716 a720-a721 a789-a78a a828-a82b a836-a839 a874-a877
a8ce-a8cf a8f8-a8fa a8fc a92e-a92f a95f a9c1-a9cd a9de-a9df aa5c-aa5f aa77-aa79 aade-aadf aaf0-aaf1 ab5b ab6a-ab6b abeb
d800-f8ff fb29 fbb2-fbc2 fd3e-fd4f fdcf fdfc-fdff fe10-fe19 fe30-fe6b feff-ff0f ff1a-ff20 ff3b-ff40 ff5b-ff65 ffe0-ffff
1d000-1d3ff 1f000-1fbff e0000-e00ff f0000-10ffff`

/** The ligatures, and the wide, narrow, raised and mathematical forms of letters and digits. No range has an unassigned code point. */
const compatible = `
aa-2e4 37a 3d0-3f9 587 675-678 e33 eb3 edc-edd f77-f79 10fc 1d2c-1e9b 2070-2071 2074-2089 2090-209c 2102-2189 2460-24ea
2c7c-2c7d 2d6f 3038-303a 309f-30ff 3131-318e 3192-3195 3220-32bf a69c-a69d a770 a7f2-a7f9 ab5c-ab69 fb00-fb06 fb13-fb17
fb20-fb28 fb4f-fbb1 fbd3-fd8f fd92-fdc7 fdf0-fdfb fe70-fe74 fe76-fefc ff10-ffbe ffc2-ffc7 ffca-ffcf ffd2-ffd7 ffda-ffdc
1d400-1d454 1d456-1d49c 1d49e-1d49f 1d4a2 1d4a5-1d4a6 1d4a9-1d4ac 1d4ae-1d4b9 1d4bb 1d4bd-1d4c3 1d4c5-1d505 1d507-1d50a
1d50d-1d514 1d516-1d51c 1d51e-1d539 1d53b-1d53e 1d540-1d544 1d546 1d54a-1d550 1d552-1d6a5 1d6a8-1d7cb 1d7ce-1d7ff`

/** The accents, the vowel points of Hebrew and Arabic, the soft hyphen, the joiners and the variation selectors. Other scripts need their marks. */
const ignored = `
ad 300-36f 591-5bd 5bf 5c1-5c2 5c4-5c5 5c7 610-61a 640 64b-65f 670 6d6-6dc 6df-6e4 6e7-6e8 6ea-6ed 1ab0-1aff 1dc0-1dff
200d 2060 20d0-20ff fe00-fe0f fe20-fe2f e0100-e01ef`

/** Thai, Lao, Myanmar, Khmer, kana and Han, which put no spaces between words. */
const unspaced = "e00-eff 1000-109f 1780-17ff 3005-3007 3040-30ff 31f0-31ff 3400-9fff f900-faff 20000-3ffff"

const plain: Readonly<Record<string, string>> = { æ: "ae", œ: "oe", ø: "o", ł: "l", đ: "d", ı: "i" }

/** A longer word is cut into pieces, so that each fits an index entry. */
const wordLengthMax = 32

const compile = () => ({
  separators: new RegExp(`[${classOf(separators)}]+`, "gu"),
  compatible: new RegExp(`[${classOf(compatible)}]+`, "gu"),
  // The marks of й, ў, ї and the voiced kana make other letters, and Hangul is shorter in syllables.
  composed: /[иу]\u0306|і\u0308|[\u3041-\u3096\u309d-\u30ff][\u3099\u309a]|[\u1100-\u11ff]+/gu,
  ignored: new RegExp(`[${classOf(ignored)}]+`, "gu"),
  word: new RegExp(
    `([${classOf(unspaced)}])(?=([${classOf(unspaced)}]?))|[^ ${classOf(unspaced)}]{1,${wordLengthMax}}`,
    "gu"
  )
})
let patterns: ReturnType<typeof compile> | undefined

/**
 * Returns the different words of a text, without case and accents, for an index on an array and `allOf`. A word of more than
 * 32 characters is cut into pieces. Chinese, Japanese and other scripts without spaces give each character and each pair.
 * The result is the same on every runtime and in every release.
 */
export const wordsOf = (text: string): Array<string> => {
  if (typeof text !== "string")
    throw new KvError({ reason: "invalid-argument", message: `wordsOf takes a string, got ${shown(text)}` })
  patterns ??= compile()
  // Symbols go first, because ™ would decompose into letters. They go again at the end, because ½ decomposes into one.
  const letters = text.replace(patterns.separators, " ").replace(patterns.compatible, (run) => run.normalize("NFKD"))
  const folded = foldCase(letters)
    .replace(patterns.composed, (run) => run.normalize())
    .replace(patterns.ignored, "")
    .replace(/[æœøłđı]/g, (letter) => plain[letter] ?? letter)
    .replace(patterns.separators, " ")
  const words = new Set<string>()
  for (const [word, , next] of folded.matchAll(patterns.word)) words.add(word).add(word + (next ?? ""))
  return [...words]
}

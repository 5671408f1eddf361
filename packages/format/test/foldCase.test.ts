import { expect, test } from "bun:test"
import { spawnSync } from "node:child_process"
import { createHash } from "node:crypto"
import { join } from "node:path"
import { foldCase } from "../src/foldCase.ts"

/** Each code point stands between combining marks, so its combining class counts too. */
const hashOfAll = (fold: typeof foldCase, hash: ReturnType<typeof createHash>): string => {
  for (let first = 0; first < 0x110000; first += 0x800) {
    if (first === 0xd800) continue
    let text = ""
    for (let code = first; code < first + 0x800; code++) text += `A\u0345\u0301${String.fromCodePoint(code)}\u0323`
    hash.update(fold(text))
  }
  return hash.digest("hex")
}

/** Made with `casefold` and `unicodedata` of Python 3.11, which has Unicode 14. Stored indexes depend on it. */
const ofUnicode14 = "1030825654cdf3265a493c1e570a2163354922078e6e5c9aaa2dc167dd3aa6fb"

test("every code point folds as in Unicode 14", () => {
  expect(hashOfAll(foldCase, createHash("sha256"))).toBe(ofUnicode14)
})

test.skipIf(Bun.which("node") === null)("Node gives the same bytes, also in a Turkish locale", async () => {
  const source = await Bun.file(join(import.meta.dir, "../src/foldCase.ts")).text()
  const input = `${new Bun.Transpiler({ loader: "ts" }).transformSync(source)}
    import { createHash } from "node:crypto"
    console.log((${hashOfAll})(foldCase, createHash("sha256")))`
  const env = { ...process.env, LC_ALL: "tr_TR.UTF-8" }
  const { stdout } = spawnSync("node", ["--input-type=module"], { input, env, encoding: "utf8" })
  expect(stdout.trim()).toBe(ofUnicode14)
})

test("the stated equalities hold", () => {
  const folds = (...texts: Array<string>) => new Set(texts.map(foldCase)).size
  expect(folds("Straße", "STRASSE", "STRAẞE")).toBe(1)
  expect(folds("ΟΔΟΣ", "οδος", "οδοσ")).toBe(1)
  expect(folds("É", "é", "E\u0301")).toBe(1)
  expect(folds("I", "i")).toBe(1)
  expect(folds("i", "ı", "İ")).toBe(3)
  expect(folds("é", "e")).toBe(2)
})

test("the fold of a prefix is a prefix of the fold", () => {
  for (const text of ["ΟΔΟΣΤΡΩΜΑ", "Straßen", "Cafe\u0301s", "İSTANBUL", "한국어".normalize("NFD"), "𐐀𐐁 ǅ ﬁn"]) {
    let prefix = ""
    for (const character of text) {
      prefix += character
      expect(foldCase(text)).toStartWith(foldCase(prefix))
    }
  }
})

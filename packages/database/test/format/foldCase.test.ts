import { expect, test } from "bun:test"
import { createHash } from "node:crypto"
import { foldCase } from "../../src/format/foldCase.ts"
import { hashOfAll, ofUnicode14 } from "./allFolds.ts"

test("every code point folds as in Unicode 14", () => {
  expect(hashOfAll(foldCase, createHash("sha256"))).toBe(ofUnicode14)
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

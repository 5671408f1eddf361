import { expect, test } from "bun:test"
import { statfsSync } from "node:fs"
import { tmpdir } from "node:os"
import { Spool } from "../../src/replay/Spool.ts"

const isTmpfs = statfsSync(tmpdir()).type === 0x0102_1994

test.skipIf(isTmpfs)("a spool returns its own copies, also beyond its memory", () => {
  const spool = new Spool()
  const pieceOf = (i: number) => Buffer.alloc(3_000_000 + i, `piece ${i}`)
  const kept = [0, 1, 2, 3].map((i) => {
    const piece = pieceOf(i)
    const copy = spool.keep(piece)
    piece.fill(0)
    return copy
  })
  for (const i of [3, 0, 2, 1, 3]) expect(pieceOf(i).equals(kept[i]())).toBe(true)
  spool.close()
})

/**
 * Conversions of an embedded database to another engine, and a queue whose groups have no order. The rules of sample.ts
 * hold here too. The first release that can write it is ba76eb20.
 */
import { cpSync } from "node:fs"
import { join } from "node:path"
import { writeRaw } from "./sample.ts"

export const unorderedQueue = ({ queue, unchecked }) => queue("clicks", { value: unchecked(), groupOrder: "none" })
export const clicks = ["a1", "a2", "b1", "b2"]

/** Each has the folders `source` and `target`. An interrupted one has failed before the step `failsAt`. */
export const conversions = [
  { name: "finished", engine: "rocksdb", failsAt: undefined },
  { name: "copied", engine: "sqlite", failsAt: "retire" },
  { name: "retired", engine: "sqlite", failsAt: "publish" }
]

export const writeConversions = async (reefkv, convert, directory: string) => {
  const original = join(directory, "original")
  {
    await using db = await reefkv.open(original)
    await writeRaw(db.raw)
    for (const click of clicks) await db.in(unorderedQueue(reefkv)).send(click, { group: click[0] })
  }
  for (const { engine, failsAt, name } of conversions) {
    const [source, target] = ["source", "target"].map((side) => join(directory, "conversions", name, side))
    cpSync(original, source, { recursive: true })
    let isInterrupted = false
    const onStep = ({ action }) => {
      if (action !== failsAt) return
      isInterrupted = true
      throw new Error("interrupted")
    }
    await convert({ source, target, onStep }, engine).catch((error) => {
      if (!isInterrupted) throw error
    })
  }
  return join(directory, "conversions")
}

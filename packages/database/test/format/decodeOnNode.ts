/** Decodes many long rows and keeps one short string of each. decodeOnNode.system.test.ts runs it with `--expose-gc`. */
import { deepStrictEqual } from "node:assert"
import { firstFieldOf } from "../../src/format/objectShapes.ts"
import { decodeValue, encodeExactly } from "../../src/format/values.ts"

let attempts = 0
globalThis.Function = new Proxy(Function, {
  construct: (target, parts) => {
    attempts++
    return new target(...parts)
  }
})

const rows = 3_000
const row = { title: "a title that is long enough to be a slice", at: new Date(1_500), body: "x".repeat(20_000) }
const bytes = encodeExactly(row)
const heapBytes = (): number => {
  globalThis.gc()
  return process.memoryUsage().heapUsed
}

const before = heapBytes()
const titles = Array.from({ length: rows }, () => (decodeValue(bytes) as typeof row).title)
const keptBytes = (heapBytes() - before) / titles.length
deepStrictEqual(decodeValue(bytes), row)
console.log(JSON.stringify({ attempts, isCompiled: firstFieldOf(3)?.next?.next?.create !== undefined, keptBytes }))

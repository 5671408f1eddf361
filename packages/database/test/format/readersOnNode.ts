/** Decodes enough rows for a reader, and counts the attempts to generate code. readersOnNode.system.test.ts runs it. */
import { deepStrictEqual } from "node:assert"
import { firstFieldOf, objectsPerReader } from "../../src/format/objectShapes.ts"
import { decodeValue, encodeExactly } from "../../src/format/values.ts"

let attempts = 0
globalThis.Function = new Proxy(Function, {
  construct: (target, parts) => {
    attempts++
    return new target(...parts)
  }
})
for (let i = 0; i < 2 * objectsPerReader; i++) {
  const row = { title: `title ${i}`, count: i }
  deepStrictEqual(decodeValue(encodeExactly(row)), row)
}
console.log(JSON.stringify({ attempts, hasReader: firstFieldOf(2)?.read !== undefined }))

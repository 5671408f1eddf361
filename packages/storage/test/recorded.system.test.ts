import { expect, test } from "bun:test"
import { readSequences, replay } from "./recorded/replay.ts"

test("recorded transactional requests get the recorded replies", async () => {
  const sequences = await readSequences()
  expect(sequences.reduce((sum, { steps }) => sum + steps.length, 0)).toBe(44_643)
  for (const sequence of sequences) expect(await replay(sequence)).toBeUndefined()
}, 120_000)

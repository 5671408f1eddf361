import { expect, test } from "bun:test"
import { sampleOf } from "../../../scripts/sample.ts"
import { readSequences, replay } from "./recorded/replay.ts"

test("recorded transactional requests get the recorded replies", async () => {
  const sequences = await readSequences()
  expect(sequences.reduce((sum, { steps }) => sum + steps.length, 0)).toBe(44_643)
  for (const sequence of sampleOf(sequences, (_, at) => at % 4 === 0)) expect(await replay(sequence)).toBeUndefined()
}, 120_000)

import { expect, test } from "bun:test"
import { inPart } from "../../../scripts/hunt/part.ts"
import { seedOr } from "../../../scripts/testSeed.ts"
import { allCases, needsArchive } from "./cases.ts"
import { sweep } from "./sweep.ts"

/** Each job has the cases of one database. */
const parts = Map.groupBy(allCases(seedOr(1)), (one) => `${one.way}${needsArchive(one) ? " with an archive" : ""}`)

test.each(inPart([...parts]))(
  "all cases pass on %s",
  async (_, cases) => {
    expect((await sweep(cases, { onFailed: console.error })).join("\n")).toBe("")
  },
  3_600_000
)

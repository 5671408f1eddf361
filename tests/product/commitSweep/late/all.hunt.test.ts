/** The exhaustive searches of the late-request sweep. See README.md. */
import { expect, test } from "bun:test"
import { inPart } from "../../../../scripts/hunt/part.ts"
import { casesPassed, pairs, singles } from "./searches.ts"
import { ways } from "./ways.ts"

const searches = Object.keys(ways).flatMap((way) =>
  [singles, pairs].map((search) => [way, search.name, search] as const)
)

test.each(inPart(searches))(
  "%s: %s",
  async (way, name, search) => {
    const count = await casesPassed(search(way))
    console.log(`${way}, ${name}: ${count} cases`)
    expect(count).toBeGreaterThan(0)
  },
  3_600_000
)

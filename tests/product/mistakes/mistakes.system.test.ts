/** One form of the typical mistakes. allForms.hunt.test.ts tests all forms, with more seeds for the mended ones. */

import { sampleOf } from "../../../scripts/sample.ts"
import { mistakes } from "./programs.ts"
import { testMistake } from "./testMistake.ts"

/** The first seed that has the fault for the mistake. */
const laterSeeds = {
  "an effect that is not awaited": 8,
  "a change that is dropped because a running job has its id": 9,
  "clocks that must agree": 8
}

/** In CI, simulation/simulate.system.test.ts finds the mistakes before these. */
const inCi = sampleOf(Object.entries(mistakes), (_, at) => at >= 4)

for (const [mistake, forms] of inCi) {
  testMistake(mistake, Object.values(forms)[0], 1, laterSeeds[mistake])
}

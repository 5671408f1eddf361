/** One form of each typical mistake. allForms.hunt.test.ts tests all forms, with more seeds for the mended ones. */
import { mistakes } from "./programs.ts"
import { testMistake } from "./testMistake.ts"

/** The first seed that has the fault for the mistake. */
const laterSeeds = {
  "an effect that is not awaited": 8,
  "a change that is dropped because a running job has its id": 9,
  "clocks that must agree": 8
}

for (const [mistake, forms] of Object.entries(mistakes)) {
  testMistake(mistake, Object.values(forms)[0], 1, laterSeeds[mistake])
}

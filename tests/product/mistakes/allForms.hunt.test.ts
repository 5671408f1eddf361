/** Each form of each typical mistake. */
import { inPart } from "../../../scripts/hunt/part.ts"
import { mistakes } from "./programs.ts"
import { testMistake } from "./testMistake.ts"

for (const [mistake, forms] of inPart(Object.entries(mistakes))) {
  for (const [form, program] of Object.entries(forms)) testMistake(`${mistake}, ${form}`, program, 20)
}

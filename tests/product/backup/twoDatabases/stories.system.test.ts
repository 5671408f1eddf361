/** Every pair of kinds on one archive. search.hunt.test.ts draws further stories. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { huntTest, sampleOf } from "../../../../scripts/sample.ts"
import { changedBy } from "../../../sim/src/mutants/plant.ts"
import { useVirtualTime } from "../../virtualTime.ts"
import { plantedBugs } from "./plantedBugs.ts"
import { runStory, stories } from "./stories.ts"

const timeoutMs = 300_000

useVirtualTime()

test.each(sampleOf(stories, (story) => story === "all kinds"))(
  "one archive has one history: %s",
  async (story) => {
    expect(await runStory(story)).toBeUndefined()
  },
  timeoutMs
)

test("each planted bug fits the source", () => {
  for (const bug of plantedBugs) expect(changedBy(bug).size).toBeGreaterThan(0)
})

huntTest.each(plantedBugs)(
  "a story finds the planted bug: $name",
  async ({ breaks, name }) => {
    const child = Bun.spawn([process.execPath, join(import.meta.dir, "findPlanted.ts"), name], { stderr: "inherit" })
    expect(await child.stdout.text()).toStartWith(breaks)
    expect(await child.exited).toBe(0)
  },
  timeoutMs
)

/**
 * Plays the life of a seed, and prints its steps. With `--minutes` it goes on with the next seeds, and prints a line for each.
 * Without `--from` the seed chooses the origin, and without `--only` the life has all episodes.
 *
 * This test looks for bugs that appear where two features meet. From a seed, it plays the life of an application
 * through the public API, with real files and up to four processes on one directory. After each step, the database must
 * contain exactly what a model in a plain map contains. The test also fails on an unexpected event, a warning, any
 * output, or a process that does not exit after `close`.
 *
 * `bun tests/product/life/main.ts --seed 7 --from new --only audit,killOwner`
 *
 * A failure prints its steps and the command that repeats them. To shorten the run, choose episodes with `--only`. The
 * seed fixes the calls but not their timing, so a bug may need several runs to appear.
 *
 * Read `plan.ts` first, which has the episodes. `Model.ts` says what the database must contain, and `excuses.ts` which
 * events and errors are expected.
 *
 * `app/thresholds.ts` lowers internal thresholds, so that splits, merges, GC and the shrinking of files happen within
 * seconds.
 *
 * To add a kind of write, add a function with the same name to both `app/writeCalls.ts` and `Model.ts`. Then call it
 * from `randomWrites.ts` or from an episode.
 */
import { parseArgs } from "node:util"
import { live } from "./live.ts"
import { origins } from "./origins.ts"
import { episodeNames } from "./plan.ts"

const text = { type: "string" } as const
const { values } = parseArgs({ options: { seed: text, from: text, only: text, minutes: text } })
const { from, minutes } = values
const episodes = values.only?.split(",") ?? episodeNames
const areKnown = origins.includes(from ?? "new") && episodes.every((name) => episodeNames.includes(name))
if (!/^\d+$/.test(values.seed ?? "") || !areKnown || !(Number(minutes ?? 1) > 0)) {
  console.error("usage: main.ts --seed N [--from ORIGIN] [--only EPISODE,EPISODE] [--minutes M]")
  console.error(`origins: ${origins.join(", ")}\nepisodes: ${episodeNames.join(", ")}`)
  process.exit(2)
}

const print = (line: string) => console.log(`${(performance.now() / 1000).toFixed(1).padStart(6)} s ${line}`)
let seed = Number(values.seed)
do {
  const origin = from ?? origins[seed % origins.length]
  try {
    const counts = await live({ seed, origin, episodes }, minutes === undefined ? print : undefined)
    print(`seed ${seed} from ${origin} has passed`)
    if (minutes === undefined) console.log(Object.fromEntries(Object.entries(counts).sort()))
  } catch (error) {
    console.error(error.message)
    process.exitCode = 1
  }
  seed++
} while (performance.now() < Number(minutes ?? 0) * 60_000)

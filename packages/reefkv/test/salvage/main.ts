/** `bun packages/reefkv/test/salvage/main.ts [--trials N] [--seed N] [--only-salvage]`: exits with 1 if a damage goes unnoticed. */
import { parseArgs } from "node:util"
import { scratch } from "./support.ts"
import { damageAtRandom, makeSamples, salvageAfter } from "./trials.ts"

const { values } = parseArgs({
  options: {
    trials: { type: "string", default: "200" },
    seed: { type: "string", default: "1" },
    "only-salvage": { type: "boolean" }
  }
})
const [trials, first] = [Number(values.trials), Number(values.seed)]
if (!(trials >= 1 && Number.isInteger(first))) throw new Error("--trials and --seed must be whole numbers")

using files = scratch()
const samples = await makeSamples(files.root, 600)
const keys = samples.closed.model.size
const sums = { opened: 0, misread: 0, saved: 0, whole: 0, allDoubtful: 0, silent: 0, failed: 0 }
for (let seed = first; seed < first + trials; seed++) {
  const state = seed % 2 === 0 ? "closed" : "killed"
  let title = ""
  const damage = (directory: string) => {
    title = `seed ${seed}, ${state}, ${damageAtRandom(directory, seed)}`
  }
  try {
    const { differing, listed, silent, wrongReads } = await salvageAfter(
      samples[state],
      damage,
      !values["only-salvage"]
    )
    sums.opened += Number(wrongReads !== undefined)
    sums.misread += Math.sign(wrongReads ?? 0)
    sums.saved += keys - differing.length
    sums.whole += Number(differing.length === 0)
    sums.allDoubtful += Number(listed === keys)
    sums.silent += Math.sign(silent.length)
    console.log(
      `${title}: wrong reads ${wrongReads ?? "-"}, not saved ${differing.length}, listed ${listed}, silent ${silent.length}`
    )
  } catch (error) {
    sums.failed++
    console.log(`${title}: FAILED`, error)
  }
}
if (!values["only-salvage"])
  console.log(`open: ${sums.opened} of ${trials} opened, ${sums.misread} gave a wrong answer`)
console.log(
  `salvage: ${sums.saved} of ${keys * trials} keys saved; of ${trials} trials ${sums.whole} saved all, ${sums.allDoubtful} doubted all, ${sums.silent} were silent, ${sums.failed} failed`
)
process.exitCode = Math.sign(sums.misread + sums.silent + sums.failed)

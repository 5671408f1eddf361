/** Plays the program of one seed on ReefKV and on SQLite, and compares each answer. */
import { spyOn } from "bun:test"
import { Rng } from "@reefkv/sim"
import { fill } from "./calls.ts"
import { Draw } from "./items.ts"
import { reefSide } from "./reefSide.ts"
import { sqliteSide } from "./sqliteSide.ts"
import { audit, type Step, steps } from "./steps.ts"

const shownMax = 3_000
const show = (value: unknown): string => Bun.inspect(value, { compact: true }).slice(0, 300)

export const differenceOf = (got: unknown, expected: unknown, path = "answer"): string | undefined => {
  if (Bun.deepEquals(got, expected, true)) return undefined
  if (Array.isArray(got) && Array.isArray(expected)) {
    for (let i = 0; i < Math.max(got.length, expected.length); i++) {
      const found = differenceOf(got[i], expected[i], `${path}[${i}]`)
      if (found !== undefined) return found
    }
  }
  return `${path} is ${show(got)}, but SQLite has ${show(expected)}`
}

/** Each round has each kind of step once, in a random order. Returns the first difference, if there is one. */
export const judge = async (seed: number, rows: number, rounds = 1): Promise<string | undefined> => {
  const draw = new Draw(new Rng(`judge ${seed} ${rows}`), rows)
  // Background work draws its pauses from `Math.random`, and a failure must be repeatable.
  const pauses = new Rng(`pauses ${seed}`)
  using _random = spyOn(Math, "random").mockImplementation(() => pauses.double())
  await using reef = await reefSide()
  using sqlite = sqliteSide()
  const play = async ({ on }: Step) => differenceOf(await on(reef).catch(String), await on(sqlite))
  const kinds = Array.from({ length: rounds }, () => draw.rng.shuffle(Object.entries(steps))).flat()
  for (const [at, [kind, make]] of [["fill", fill] as const, ...kinds].entries()) {
    const [step, check] = [make(draw), audit(draw)]
    const own = await play(step)
    const difference = own ?? (await play(check))
    if (difference === undefined) continue
    const where = `judge(${seed}, ${rows}, ${rounds}), step ${at}, "${kind}"${own === undefined ? `, then ${check.text}` : ""}`
    return `${where}: ${difference}\n  ${step.text.slice(0, shownMax)}`
  }
  return undefined
}

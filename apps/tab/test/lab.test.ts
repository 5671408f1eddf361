/** The cluster of the page without a browser. */

import { expect, setDefaultTimeout, test } from "bun:test"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { Rng } from "@reefkv/sim"
import { seedRange } from "../../../scripts/testSeed.ts"
import { linkOf, linkTargetOf } from "../src/page/state/link.ts"
import { type Tour, type TourStep, tours } from "../src/page/tours/tours.ts"
import { perform } from "../src/world/commands/index.ts"
import { conditionOf } from "../src/world/conditionOf.ts"
import { Lab } from "../src/world/Lab.ts"
import type { Line, Recipe } from "../src/world/protocol.ts"

/** Some seconds of a cluster take a moment on a busy machine. */
setDefaultTimeout(120_000)

const root = join(import.meta.dir, "../../..")

/** Repeats the recipe with turns of this length. */
const repeat = ({ deeds, ...recipe }: Recipe, untilMs: number, turnMs: number): Lab => {
  const lab = new Lab(recipe)
  const runTo = (atMs: number): void => {
    while (lab.nowMs < atMs) lab.advance(Math.min(atMs, lab.nowMs + turnMs))
  }
  for (const { atMs, command } of deeds) {
    runTo(atMs)
    perform(lab, command)
  }
  runTo(untilMs)
  return lab
}
const linesOf = (lab: Lab): ReadonlyArray<Line> => lab.frame().lines

test("the same recipe gives the same cluster, whatever the turns and however often it is looked at", () => {
  const recipe: Recipe = {
    seed: 5,
    stores: 3,
    deeds: [
      { atMs: 1_000, command: "put name Ada" },
      { atMs: 1_200, command: "kill leader" },
      { atMs: 1_300, command: "traffic 20" }
    ]
  }
  const once = repeat(recipe, 3_000, 3_000)
  const again = new Lab(recipe)
  for (const { atMs, command } of recipe.deeds) {
    while (again.nowMs < atMs) {
      again.advance(again.nowMs + 20)
      again.frame()
    }
    perform(again, command)
  }
  again.advance(3_000)
  expect(again.hash).toBe(once.hash)
  expect(again.deeds).toEqual([...recipe.deeds])
  expect(repeat({ ...recipe, seed: 6 }, 3_000, 500).hash).not.toBe(once.hash)
})

test("a refused command says why, and is not repeated by links", () => {
  const lab = repeat({ seed: 1, stores: 3, deeds: [] }, 1_000, 1_000)
  linesOf(lab)
  for (const command of ["kill 99", "put a", "fly", "kill dead"]) perform(lab, command)
  expect(lab.deeds).toEqual([])
  const said = linesOf(lab).filter(({ kind }) => kind === "error")
  expect(said.map(({ text }) => text)).toEqual([
    "there is no store 99",
    "expected keys, each with its value: put KEY VALUE …",
    "there is no command fly; `help` lists all",
    'no store matches "dead" now'
  ])
})

test("the console has the dashboard's answers: a missing key, a next page, and the scheduler's refusals", () => {
  const lab = repeat({ seed: 1, stores: 3, deeds: [] }, 3_000, 1_000)
  /** Time goes on only as long as the command asks for, as in a paused page. */
  const answerTo = (command: string): string => {
    linesOf(lab)
    const until = perform(lab, command)
    lab.advance(lab.nowMs + until.forMs, conditionOf(lab, until))
    return answersOf(linesOf(lab)).replace(/ \([\d.]+ ms\)$/, "")
  }
  expect(answerTo("split first")).toContain("was not split, because it has no middle key")
  expect(answerTo("drain 1")).toStartWith("removing store 1 would leave 2 stores for 3 replicas")
  expect(answerTo("delete nosuchkey")).toBe("nothing was deleted: no such key")
  expect(answerTo('put "user/0019 x" Ada b 2')).toBe("2 keys were written")
  expect(answerTo("delete b")).toBe("deleted the key")
  expect(answerTo("get b")).toBe("no such key")
  answerTo("load 25")
  expect(answerTo("scan user/ user0")).toEndWith('\n20 keys, and more on the next page: `scan "user/0019 x" user0`')
  expect(answerTo('scan "user/0019 x" user0')).toMatch(/^user\/0019 x = Ada\n.*\n6 keys$/s)
})

test("a store whose disk lies is found out, and its replica replaced", () => {
  const deeds = [
    { atMs: 1_000, command: "load 50" },
    { atMs: 1_500, command: "rot follower" }
  ]
  const lab = repeat({ seed: 2, stores: 3, deeds }, 9_000, 1_000)
  expect(lab.violation).toBeUndefined()
  const types = lab.observer.events.map(({ type }) => type)
  expect(types).toContain("PeerDamaged")
  expect(types.lastIndexOf("SnapshotApplied")).toBeGreaterThan(types.indexOf("PeerDamaged"))
})

test.each(seedRange(3, { fixed: 1 }))("no rule breaks, whatever a person does to the cluster (seed %i)", (seed) => {
  const rng = new Rng(`person ${seed}`)
  const lab = repeat({ seed, stores: 3, deeds: [{ atMs: 1_000, command: "load 200" }] }, 1_500, 500)
  const toStores = ["kill", "start", "start", "cut", "join", "slow", "fast", "freeze", "thaw", "rot", "drain", "keep"]
  for (let i = 0; i < 20; i++) {
    const stores = lab.cluster.stores.flatMap(({ storeId }) => (storeId === 0 ? [] : [storeId]))
    const command = rng.pick([
      ...toStores.map((name) => `${name} ${rng.pick(stores)}`),
      "add",
      "scheduler off",
      "scheduler on"
    ])
    perform(lab, command)
    lab.advance(lab.nowMs + rng.between(10, 1_000))
    lab.frame()
  }
  expect(lab.violation).toBeUndefined()
  expect(lab.deeds.length).toBeGreaterThan(5)
})

test("a link keeps the seed, what was done and the moment", () => {
  const recipe: Recipe = { seed: 7, stores: 4, deeds: [{ atMs: 12, command: 'put "a b" ü&=%' }] }
  expect(linkTargetOf(linkOf(recipe, 2_000))).toEqual({ type: "cluster", recipe, atMs: 2_000, plays: false })
})

test("a mistake in a link is named, and not replaced by a default", () => {
  const errorOf = (search: string) => linkTargetOf(search).error
  expect(errorOf("?run=mix&seed=abc")).toBe('"seed" must be a whole number, but is "abc".')
  expect(errorOf("?stores=abc")).toContain('"stores" must be')
  expect(linkTargetOf("")).toMatchObject({ recipe: { seed: 1, stores: 3 }, plays: true })
  expect(errorOf("?at=-1")).toContain('"at" must be')
  expect(errorOf("?stores=7")).toBe("A cluster can have 1 to 6 stores, not 7.")
  expect(errorOf("?stores=0")).toContain("not 0")
  expect(errorOf("?do=3000 load 200%0Akill 2")).toContain('but one is "kill 2"')
  for (const search of ["", "?stores=1&do=", "?stores=6&seed=0&do=1 add%0A"])
    expect(linkTargetOf(search).type).toBe("cluster")
})

/** The lines of each step. Fails if a step ends only because its time is over. */
const take = ({ atMs, recipe, steps }: Tour): ReadonlyArray<ReadonlyArray<Line>> => {
  const lab = repeat(recipe, atMs, 1_000)
  linesOf(lab)
  return steps.map(({ commands = [], title, until }: TourStep) => {
    for (const command of commands) perform(lab, command)
    const { forMs = 0 } = until
    const startMs = lab.nowMs
    lab.advance(startMs + forMs, conditionOf(lab, until))
    const waits = until.answered === true || until.events !== undefined
    if (waits && lab.nowMs >= startMs + forMs) throw new Error(`"${title}" waits in vain`)
    return linesOf(lab)
  })
}
const answersOf = (lines: ReadonlyArray<Line>): string =>
  lines
    .filter(({ kind }) => kind !== "command")
    .map(({ text }) => text)
    .join("\n")

test.each(tours)("what the tour says happens: $name", (tour) => {
  const said = take(tour).map(answersOf)
  for (const { code } of tour.steps) expect(code === undefined || existsSync(join(root, code))).toBe(true)
  if (tour.name === "merge") expect(said[3]).toContain("the profile of user 3")
  if (tour.name === "lease") {
    expect(said[1]).toContain("Ada")
    expect(said[4]).toContain("written")
    expect(said.slice(3).join()).not.toContain("Ada")
  }
  if (tour.name === "transaction") {
    expect(said[0]).toContain("has died before its commit")
    expect(said[1]).toContain("the profile of user 3")
    expect(said[3]).toContain("user/0003 = Ada")
  }
})

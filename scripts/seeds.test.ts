import { expect, test } from "bun:test"
import { constantSeeds, seededAmong, seededFiles, testSources, withLiteralSeeds } from "./seeds.ts"
import { parseSeed } from "./testSeed.ts"
import { root } from "./tiers.ts"

const sources = testSources()
const importFc = 'import * as fc from "fast-check"\n'
const found = (text: string, file = "a.test.ts") => constantSeeds(new Map([[file, text]]))

test("no test has a constant seed: give a property none, and take others from seedOr or seedRange", () => {
  expect(constantSeeds(sources)).toEqual([])
})

test.each([...withLiteralSeeds])("the exception for %s is still needed", (pattern) => {
  const covered = new Map([...sources].filter(([file]) => new Bun.Glob(pattern).match(file)))
  expect(constantSeeds(covered, [])).not.toEqual([])
})

test.each([
  `${importFc}fc.assert(property, { seed: 7 })`,
  `${importFc}fc.assert(property, { numRuns: 5, seed })`,
  `${importFc.trim()}; fc.sample(any, {\n  seed: SEED,\n  numRuns: 1\n})`,
  `${importFc}fc.configureGlobal({ numRuns: 5 })`,
  `${importFc}fc.resetConfigureGlobal()`,
  `${importFc}fc.assert(property, { /* why */ seed: 42 })`,
  `${importFc.trim()}; fc.assert(property, { // why\n  seed: 42 })`,
  "\nprogram.pipe(Random.withSeed(7))",
  '\nRandom.withSeed(run(a, b()), "text")',
  "\nconst make = (seed = 1) => run(seed)",
  '\nconst make = (size, seed = "text") => run(seed)',
  "\nconst seeds = [1, 2, 3]",
  "\nconst RANDOM_SEED = 7",
  "\nconst seed: number = 7",
  "\nlet seed = -17",
  "\nlet seed = 1",
  "\nconst SEED = 20_260_807",
  "\nfor (let seed = 1; seed <= 5; seed++) run(seed)",
  "\nfor (const seed of [1, 2]) run(seed)",
  '\ntest.each([1, 2])("holds with %d", (seed) => run(seed))',
  "\nconst rng = makeRng(7)",
  "\nlet state = 5\nconst below = (n) => {\n  state = (state * 48271) % 2147483647"
])("a constant seed is found in %j", (text) => {
  expect(found(text)).toEqual(["a.test.ts:2"])
})

test("a comment excuses only the two lines below it", () => {
  expect(found(`let seed = 1\n// Fixed seed: a reason.\n${"seed = 2\n".repeat(3)}`)).toEqual([
    "a.test.ts:1",
    "a.test.ts:5"
  ])
})

test("an exception does not cover the options of a property", () => {
  const file = "tests/sim/test/workloads/a.test.ts"
  expect(found(`${importFc}const seed = 1\nfc.assert(property, { seed })`, file)).toEqual([`${file}:3`])
})

test.each([
  `${importFc}fc.assert(property, { numRuns: 5 })`,
  "let seed = seedOr(1)",
  "const seeds = 20",
  "Random.withSeed(run(a, 7), seedOr(1))",
  "for (const seed of seedRange(5)) run(seed)",
  `${importFc}// Fixed seed: it found a lost write.\nfc.assert(property, { seed: 7 })`
])("no constant seed is found in %j", (text) => {
  expect(found(text)).toEqual([])
})

test("a test is seeded through the suites that it imports, but not through their neighbours", () => {
  const files = {
    "outer.ts": 'import { inner } from "./inner.ts"\nexport const outer = () => inner()',
    "inner.ts": "export const inner = () => draw()\nconst draw = () => fc.assert(holds)\nexport const bytes = 1",
    "direct.test.ts": "run(seedOr(1))",
    "indirect.test.ts": 'import { outer } from "./outer.ts"',
    "neighbour.test.ts": 'import { bytes } from "./inner.ts"'
  }
  expect(seededAmong(new Map(Object.entries(files)))).toEqual(["direct.test.ts", "indirect.test.ts"])
})

test("a test is seeded however fast-check is imported", () => {
  const files = {
    "suite.ts": 'import { assert as holds } from "fast-check"\nexport const suite = () => holds(property)',
    "named.test.ts": 'import { assert } from "fast-check"',
    "whole.test.ts": 'import * as check from "fast-check"',
    "indirect.test.ts": 'import { suite } from "./suite.ts"',
    "types.test.ts": 'import type { Arbitrary } from "fast-check"'
  }
  expect(seededAmong(new Map(Object.entries(files)))).toEqual(["named.test.ts", "whole.test.ts", "indirect.test.ts"])
})

test("the seeded files include Raft's safety, the engines' contract and users of simulate, but not its tests", () => {
  const files = seededFiles()
  expect(files).toContain("packages/core/test/raft/safety.test.ts")
  for (const engine of ["memory", "sqlite", "rocksdb"])
    expect(files).toContain(`packages/engine-${engine}/test/conformance.test.ts`)
  expect(files).toContain("examples/test/shop.simulated.system.test.ts")
  expect(files.filter((file) => /reefkv\/test\/(mistakes|simulation)\//.test(file))).toEqual([])
})

test("REEFKV_SEED is a positive integer, or empty", () => {
  expect([undefined, "", "1", "999999999"].map(parseSeed)).toEqual([undefined, undefined, 1, 999_999_999])
  for (const bad of ["seven", "0", "-1", "1.5", "1e3", " 7", "1000000000"])
    expect(() => parseSeed(bad)).toThrow(`REEFKV_SEED must be an integer from 1 to 999999999, got "${bad}"`)
})

test("the preload gives REEFKV_SEED to fast-check", () => {
  const script =
    'import "./scripts/seed.ts"; import * as fc from "fast-check"; console.log(fc.readConfigureGlobal().seed)'
  const env = { ...process.env, REEFKV_SEED: "77", NO_COLOR: "1" }
  expect(Bun.spawnSync([process.execPath, "-e", script], { cwd: root, env }).stdout.toString()).toBe("77\n")
})

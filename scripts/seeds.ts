/** Reads the tests' sources to find which tests `REEFKV_SEED` and `TEST_HUNT` reach, and which have a constant seed. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { root, testFiles } from "./tiers.ts"

/** The text of each file, by its path from the root. */
export type Sources = ReadonlyMap<string, string>

/** A test of the guide that runs meanwhile writes such a file, and may delete it before it is read here. */
const guideProgram = /\/example-\d+\.ts$/

/** The tests of the product, their support files, and the suites that packages share. */
export const testSources = (): Sources =>
  new Map(
    ["{packages,apps,tests}/*/test/**", "tests/product/**", "{bench,examples}/test/**", "packages/*/src/testing"]
      .flatMap((folder) => [...new Bun.Glob(`${folder}/*.{ts,tsx}`).scanSync(root)])
      .map((file) => file.replaceAll("\\", "/"))
      .filter((file) => !file.includes("/node_modules/") && !guideProgram.test(file))
      .map((file) => [file, readFileSync(join(root, file), "utf8")])
  )

const isTest = (file: string): boolean => /\.test\.tsx?$/.test(file)

const drawsCases =
  /\bfc\.(assert|check|sample)\(|\b(seedOr|seedRange|simulate)\(|\bnewSeed\b|REEFKV_SEED("\]| \?\?|.*\} = process)/

/** For `simulate` the variable means "only this seed", but these tests need the many seeds that they ask for. */
const ofSimulate = /^tests\/product\/(mistakes|simulation)\//

/** Its bound of two seconds holds for the network of its own seed. Other seeds draw up to 16 times the latency. */
const withBoundOfItsSeed = "tests/product/contention.hunt.test.ts"

const importedNames = (text: string): ReadonlyArray<string> =>
  Array.from(text.matchAll(/^import \{([^}]*)\} from/gm), ([, list]) => list!.match(/\w+/g) ?? []).flat()

/** The imports that draw cases: those among `exported`, and all of fast-check but `fc`, which `drawsCases` covers. */
const seededImports = (text: string, exported: ReadonlySet<string>): ReadonlyArray<string> => [
  ...importedNames(text).filter((name) => exported.has(name)),
  ...(/^import (?!type )([^"]*) from "fast-check"/m.exec(text)?.[1]?.match(/\b(?!(?:fc|as|type)\b)\w+/g) ?? [])
]

/**
 * The exports of support files that draw random cases, themselves or through other declarations. Whole modules would be
 * too coarse: most tests of engines import a helper from the module of a suite that they do not run.
 */
const seededExports = (supports: ReadonlyArray<string>): ReadonlySet<string> => {
  const exported = new Set<string>()
  for (let known = -1; known < exported.size;) {
    known = exported.size
    for (const text of supports) {
      const seeded = new Set(seededImports(text, exported))
      if (seeded.size === 0 && !drawsCases.test(text)) continue
      const declarations = `\n${text}`.split(/\n(?=(?:export )?(?:const|let|class|(?:async )?function\*?) \w)/).slice(1)
      for (let local = -1; local < seeded.size;) {
        local = seeded.size
        for (const code of declarations) {
          if (!drawsCases.test(code) && !code.match(/\w+/g)!.some((word) => seeded.has(word))) continue
          const name = /(?:const|let|class|function\*?) (\w+)/.exec(code)![1]!
          seeded.add(name)
          if (code.startsWith("export ")) exported.add(name)
        }
      }
    }
  }
  return exported
}

export const seededAmong = (sources: Sources): ReadonlyArray<string> => {
  const exported = seededExports([...sources].filter(([file]) => !isTest(file)).map(([, text]) => text))
  return [...sources]
    .filter(([file]) => isTest(file) && !ofSimulate.test(file) && file !== withBoundOfItsSeed)
    .filter(([, text]) => drawsCases.test(text) || seededImports(text, exported).length > 0)
    .map(([file]) => file)
}

/** The test files whose cases depend on `REEFKV_SEED`, as paths from the root, sorted. */
export const seededFiles = (): ReadonlyArray<string> => {
  const seeded = new Set(seededAmong(testSources()))
  return testFiles().filter((file) => seeded.has(file))
}

/** The files of which CI runs only a sample, because they import sample.ts. */
export const sampledFiles = (sources = testSources()): ReadonlyArray<string> =>
  [...sources].filter(([, text]) => text.includes('/scripts/sample.ts"')).map(([file]) => file)

/**
 * In the options of a property, a seed takes precedence over the one that seed.ts sets. A new global configuration
 * erases that one, also for the later files of the process.
 */
const seedOption = /(?:[{,]|\*\/|^) *seed\s*[:,}]|\b(?:resetC|c)onfigureGlobal\(/gm

/** The start of a number, or a string without a placeholder. */
const literal = '(?:-?\\d|"|`[^`$]*`)'

const literalSeed = new RegExp(
  [
    String.raw`(?:\bseed|Seed|SEED)(?:: [\w |]+)? (?:= |of \[\s*)${literal}`,
    String.raw`(?:\bseeds?|Seeds?|SEEDS?)(?:: [\w <>[\]]+)? = \[\s*${literal}`,
    String.raw`\bwithSeed\((?:(?:[^()]|\((?:[^()]|\([^()]*\))*\))*,)?\s*${literal}`,
    String.raw`\b(?:makeRng|new Rng|randomOf|randomFrom|seeded\w*)\(${literal}`,
    String.raw`\.each\(\[\d[\d, ]*\]\)\(\s*"[^"]*",\s*(?:async )?\(seed\b`,
    String.raw`\blet state = \d[\d_]*\n(?:.*\n){0,2}.*\bstate = \((?:Math\.imul\(state|state \*)`
  ].join("|"),
  "g"
)

/**
 * A seed that must stay, such as that of a regression test, has a comment that begins so, on one of the two lines above
 * it.
 */
const excuse = /\/[/*]+ Fixed seed: \w/

/** Tests that may have literal seeds, though not in the options of a property. */
export const withLiteralSeeds: ReadonlyArray<string> = [
  // Samples of searches that the hunt runs with new seeds. The seeds are chosen to reach certain states.
  "tests/sim/test/{disk,workloads}/*",
  "tests/product/{interrupted,judge,salvage}/*",
  // These seeds only give each store its own ids and timeouts. The test itself draws nothing.
  "packages/core/test/raftstore/{store,support}/*",
  "tests/product/virtualStore.ts",
  // Fixtures of scripted tests, which only have to be the same in each run.
  "apps/dashboard/test/fake/scenarios.ts",
  "packages/client/test/tracing/callTraces.test.ts",
  "tests/sim/test/{group/members,world}.test.ts",
  // The seed is what these test.
  "tests/product/{mistakes,simulation}/*",
  // Statistics, which leave their tolerance with some seeds.
  "bench/test/{workloads,zipfian}.test.ts",
  "packages/database/test/queues/taking.test.ts"
]

const linesOf = (text: string, pattern: RegExp): ReadonlyArray<number> => {
  const lines = text.split("\n")
  return Array.from(text.matchAll(pattern), (match) => match.index + match[0].search(/\w/))
    .map((at) => text.slice(0, at).split("\n").length)
    .filter((line) => !lines.slice(Math.max(0, line - 3), line).some((above) => excuse.test(above)))
}

/** The places, as `file:line`, that give random cases a seed which `REEFKV_SEED` cannot change. */
export const constantSeeds = (sources: Sources, exempt = withLiteralSeeds): ReadonlyArray<string> =>
  [...sources].flatMap(([file, text]) => {
    const ofProperties = text.includes('"fast-check"') ? linesOf(text, seedOption) : []
    const literals = exempt.some((pattern) => new Bun.Glob(pattern).match(file)) ? [] : linesOf(text, literalSeed)
    return Array.from(new Set([...literals, ...ofProperties]), (line) => `${file}:${line}`)
  })

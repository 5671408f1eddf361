/**
 * A fact is a statement about the tree, such as "this function has this code". A test that has passed need not run
 * again while all its facts hold. Facts describe content, so they do not depend on commits or on the path of the work
 * tree.
 */
import type { Checkout } from "./Checkout.ts"
import type { Block } from "./instrument.ts"
import { hashOf } from "./syntax.ts"

/** A kind, a path and details, separated by tabs. */
export type Fact = string

/** A file, or all files of a folder, has this content. */
export const fileFact = (checkout: Checkout, path: string): Fact => `file\t${path}\t${checkout.hashOf(path)}`

/** Importing the module has the same effect. */
export const loadFact = (checkout: Checkout, file: string): Fact => {
  const source = checkout.instrumented(file)
  return source ? ["load", file, source.onLoad, ...source.exported].join("\t") : fileFact(checkout, file)
}

/** The module's functions see the same imports and constants. */
export const callFact = (checkout: Checkout, file: string): Fact =>
  `call\t${file}\t${checkout.instrumented(file)?.onCall}`

/** The function around this block has the same code. */
export const blockFact = (file: string, { number, owner }: Block): Fact => `block\t${file}\t${owner}\t${number}`

/**
 * Native code and Bun's snapshots read files unobserved, so a test depends on all data in the test folder of its
 * package.
 */
export const fixturesFact = (checkout: Checkout, folder: string): Fact => {
  const isFixture = (file: string): boolean => file.startsWith(`${folder}test/`) && !/\.(tsx?|md)$/.test(file)
  return `fixtures\t${folder}\t${checkout.hashOfAll(isFixture)}`
}

const configuration = /(^|\/)(package\.json|bun\.lock|bunfig\.toml|tsconfig[^/]*\.json|\.env[^/]*)$/
const runner = ["scripts/seed.ts", "scripts/runTests.ts", "scripts/changed/tracePreload.ts"]

/** The runtime, the dependencies, the configuration and the variables that tests read are the same. */
export const setupFact = (checkout: Checkout): Fact => {
  const scripts = checkout.withImports(runner)
  const files = checkout.hashOfAll((file) => configuration.test(file) || scripts.has(file))
  const variables = Object.entries(process.env).filter(([name]) => /^(REEFKV_|TEST_|TZ$)|_(SEED|RUNS)$/.test(name))
  return `setup\t\t${hashOf([Bun.revision, process.platform, process.arch, files, ...variables.sort()].join())}`
}

export const holds = (checkout: Checkout, fact: Fact): boolean => {
  const [kind, path = "", hash, ...names] = fact.split("\t")
  if (kind === "setup") return fact === setupFact(checkout)
  if (kind === "file") return fact === fileFact(checkout, path)
  if (kind === "fixtures") return fact === fixturesFact(checkout, path)
  const source = checkout.instrumented(path)
  if (source === undefined) return false
  if (kind === "load") return source.onLoad === hash && names.every((name) => source.exported.includes(name))
  if (kind === "call") return source.onCall === hash
  return kind === "block" && source.blocks.some(({ owner }) => owner === hash)
}

/** For people: what has changed if the fact no longer holds. */
export const subjectOf = (fact: Fact): string => {
  const [kind, path] = fact.split("\t")
  if (kind === "setup") return "the runtime, dependencies or configuration"
  if (kind === "fixtures") return `data in ${path}test`
  return path || "any file, for tests that start processes or search the tree"
}

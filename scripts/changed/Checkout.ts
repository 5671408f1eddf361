/** The files of a work tree at one moment, whether they are committed or not. */
import { existsSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { type Instrumented, instrument } from "./instrument.ts"
import { hashOf } from "./syntax.ts"

export const git = (root: string, ...args: ReadonlyArray<string>): string => {
  const { stderr, stdout, success } = Bun.spawnSync(["git", "-c", "core.quotePath=false", ...args], { cwd: root })
  if (!success) throw new Error(`git ${args.join(" ")} failed: ${stderr.toString().trim()}`)
  return stdout.toString()
}

export const cacheOf = (root: string): string => join(root, "node_modules/.cache/tests")

export const writeAtomically = (path: string, data: string | Uint8Array): void => {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(`${path}.${process.pid}`, data)
  renameSync(`${path}.${process.pid}`, path)
}

/** These files get probes. A test depends on any other file as a whole. */
export const hasProbes = (file: string): boolean =>
  /^((packages|apps)\/[^/]+|tests\/sim)\/src\/.*(?<!\.d)\.ts$/.test(file) && !file.includes("/generated/")

const scanners = { ts: new Bun.Transpiler({ loader: "ts" }), tsx: new Bun.Transpiler({ loader: "tsx" }) }

const orNone = <A>(find: () => ReadonlyArray<A>): ReadonlyArray<A> => {
  try {
    return find()
  } catch {
    // A test that loads a broken file or import fails, and a failed test always runs again.
    return []
  }
}

export class Checkout {
  readonly root: string
  private readonly contents = new Map<string, Buffer>()
  private readonly hashes = new Map<string, string>()
  private readonly imports = new Map<string, ReadonlyArray<string>>()
  private readonly parsed = new Map<string, Instrumented | undefined>()

  constructor(root: string) {
    this.root = root
    for (const file of git(root, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0").sort()) {
      const path = join(root, file)
      if (statSync(path, { throwIfNoEntry: false })?.isFile()) this.contents.set(file, readFileSync(path))
    }
  }

  get files(): ReadonlyArray<string> {
    return [...this.contents.keys()]
  }

  has(file: string): boolean {
    return this.contents.has(file)
  }

  textOf(file: string): string {
    return this.contents.get(file)?.toString() ?? ""
  }

  /** Of a file, or of all files in a folder. The empty path is the whole tree. */
  hashOf(path: string): string {
    let hash = this.hashes.get(path)
    if (hash === undefined) {
      const content = this.contents.get(path)
      hash = content ? hashOf(content) : this.hashOfAll((file) => path === "" || file.startsWith(`${path}/`))
      this.hashes.set(path, hash)
    }
    return hash
  }

  hashOfAll(isIncluded: (file: string) => boolean): string {
    const files = this.files.filter(isIncluded)
    return hashOf(files.map((file) => `${file} ${this.hashOf(file)}`).join())
  }

  /** Undefined for a file that gets no probes, is missing, or has a syntax error, which the tests then report. */
  instrumented(file: string): Instrumented | undefined {
    if (!this.parsed.has(file)) this.parsed.set(file, hasProbes(file) && this.has(file) ? this.parse(file) : undefined)
    return this.parsed.get(file)
  }

  /** The files, and all files of the tree that they import directly or indirectly. */
  withImports(files: Iterable<string>): ReadonlySet<string> {
    const all = new Set(files)
    for (const file of all) for (const next of this.importsOf(file)) all.add(next)
    return all
  }

  importsOf(file: string): ReadonlyArray<string> {
    let found = this.imports.get(file)
    if (found === undefined) {
      found = /\.[cm]?[jt]sx?$/.test(file) ? this.scan(file) : []
      this.imports.set(file, found)
    }
    return found
  }

  /** The modules whose exports the file can list, because it imports them as a whole. */
  namespacesOf(file: string): ReadonlySet<string> {
    const named = (from: string, pattern: RegExp): ReadonlyArray<string> =>
      this.resolve(
        from,
        Array.from(this.textOf(from).matchAll(pattern), ([, path = ""]) => path)
      )
    const all = new Set(named(file, /(?:\* as \w+ from |import\(\s*)"([^"]+)"/g))
    for (const one of all) for (const next of named(one, /^export \* from "([^"]+)"/gm)) all.add(next)
    return all
  }

  private scan(file: string): ReadonlyArray<string> {
    const scanner = scanners[file.endsWith("x") ? "tsx" : "ts"]
    const paths = orNone(() => scanner.scanImports(this.textOf(file).replace(/^#!.*/, ""))).map(({ path }) => path)
    return this.resolve(file, paths)
  }

  private resolve(file: string, paths: ReadonlyArray<string>): ReadonlyArray<string> {
    return paths
      .filter((path) => /^(\.|@reefkv\/|reefkv)/.test(path))
      .flatMap((path) => orNone(() => [Bun.resolveSync(path, dirname(join(this.root, file)))]))
      .map((path) => relative(this.root, path).replaceAll("\\", "/"))
  }

  /** Parsing all sources takes seconds, so the last result for each file is kept on disk. */
  private parse(file: string): Instrumented | undefined {
    const path = join(cacheOf(this.root), "sources", `${file}.json`)
    const key = `${this.hashOf(file)} ${this.hashOf("scripts/changed")}`
    const cached = existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : undefined
    if (cached?.key === key) return cached.result
    let result: Instrumented
    try {
      result = instrument(this.textOf(file))
    } catch (error) {
      if (/Syntax Error/.test(String(error))) return undefined
      throw error
    }
    writeAtomically(path, JSON.stringify({ key, result }))
    return result
  }
}

/**
 * Builds the package for npm: `bun packages/reefkv/scripts/build.ts [directory] [version]`. The result holds JavaScript modules with all
 * dependencies but the native ones, declarations, the manual and the licence. `npm pack` in the directory makes the tarball.
 * The entries are the `exports` of package.json.
 */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, dirname, join, posix, relative, resolve } from "node:path"
import workspaceManifest from "../../../package.json" with { type: "json" }
import baseManifest from "../../base/package.json" with { type: "json" }
import manifest from "../package.json" with { type: "json" }
import { bundle } from "./bundle.ts"
import { writeCommonJs } from "./commonJs.ts"
import { writeManual } from "./manual.ts"
import { definitionOf, pastEntries } from "./pastEntries.ts"

const home = resolve(import.meta.dir, "..")
const workspace = resolve(home, "../..")
const target = resolve(process.argv[2] ?? join(home, "dist"))
const version = process.argv[3] ?? workspaceManifest.version

/** The name that users import → the source. */
const entries = Object.entries(manifest.exports)
const moduleOf = (source: string): string => basename(source, ".ts")
const command = "scripts/packed/reefkv.js"
const rocksdb = "@harperfast/rocksdb-js"
/** The libraries that users install for an adapter → the start of the paths of that adapter's sources. */
const adapted: Readonly<Record<string, string>> = {
  "better-auth": "reefkv/src/betterAuth.ts",
  "drizzle-orm": "reefkv/src/drizzle/"
}
const peers = [rocksdb, ...Object.keys(adapted)]

const versionIn = (folder: string, name: string): string => {
  const path = Bun.resolveSync(`${name}/package.json`, join(workspace, folder))
  return JSON.parse(readFileSync(path, "utf8")).version
}

/** Matches comments too, so that words in them are not taken for an import. */
const commentOrImport = /\/\*[\s\S]*?\*\/|((?:from|import\()\s*")([^"]+)"/g

/** Emits the declarations of the workspace, and copies those that the entry needs. */
const buildDeclarations = (): void => {
  const emitted = join(target, "emitted")
  // It must include each file that is copied: tsc emits no other file that it first reaches through node_modules.
  const config = join(home, "tsconfig.declarations.json")
  // With several threads tsc 7.0.2 sometimes leaves out files, without an error. `bun run check` checks the types.
  const options = ["-p", config, "--singleThreaded", "--noCheck", "--outDir", emitted]
  const { exitCode, stdout } = Bun.spawnSync([process.execPath, "x", "tsc", ...options], { cwd: workspace })
  if (exitCode !== 0) throw new Error(`the declarations cannot be built:\n${stdout}`)

  const packages = join(workspace, "packages")
  const done = new Set<string>()
  /** `path` has slashes on Windows too, because imports are made of it. */
  const copy = (path: string, importers: ReadonlyArray<string> = []): void => {
    if (done.has(path)) return
    done.add(path)
    const to = join(target, "types", path.replace(/\.ts$/, ".d.ts"))
    const text = readFileSync(join(emitted, path.replace(/\.ts$/, ".d.ts")), "utf8")
    const source = join(packages, path)
    const fromHere = (file: string): string => `./${relative(dirname(source), file).replaceAll("\\", "/")}`
    // An entry would bring the declarations of its whole package. tsc writes an inferred type as `import("…").Name`.
    const direct = pastEntries(source, text, (defined) => fromHere(defined.path)).replace(
      /import\("(@reefkv\/[^"]+)"\)\.(\w+)/g,
      (_, specifier: string, name: string) =>
        `import("${fromHere(definitionOf(source, specifier, name).path)}").${name}`
    )
    const linked = direct.replace(commentOrImport, (all, before: string, name: string | undefined) => {
      if (name === undefined) return all
      if (!name.startsWith(".")) {
        const isAdapted = Object.entries(adapted).some(([peer, from]) => name.startsWith(peer) && path.startsWith(from))
        if (name !== "@standard-schema/spec" && !isAdapted)
          throw new Error(`${[...importers, path].join(" → ")} declares types of ${name}, which users do not have`)
        return `${before}${name}"`
      }
      const found = posix.join(posix.dirname(path), name)
      copy(found, [...importers, path])
      const relativePath = posix.relative(`/${posix.dirname(path)}`, `/${found}`).replace(/\.ts$/, ".js")
      return `${before}${relativePath.startsWith(".") ? relativePath : `./${relativePath}`}"`
    })
    mkdirSync(dirname(to), { recursive: true })
    const short = linked.replace(/\n\/\/# sourceMappingURL=.*/, "").replace(/\{ (\w+) as \1 \}/g, "{ $1 }")
    writeFileSync(to, short.replace(/(?<=^(?: {4})*) {4}/gm, "\t"))
  }
  for (const [, source] of entries) copy(posix.join("reefkv", source))
  rmSync(emitted, { recursive: true })
}

/** `src/cli/dashboardFiles.ts` finds the page here. */
const buildDashboard = (): void => {
  const program = join(workspace, "apps/dashboard/src/writeAssets.ts")
  const { exitCode, stderr } = Bun.spawnSync([process.execPath, program, join(target, "dashboard")])
  if (exitCode !== 0) throw new Error(`the dashboard cannot be built:\n${stderr}`)
}

/**
 * The conditions of bundlers that build for an edge runtime or a browser. jest and vitest with jsdom set `browser` too, but not
 * `module`. A window of Electron that has Node sets `node`.
 */
const withoutServer = (module: string) => {
  const unsupported = "./unsupported.cjs"
  return { "edge-light": unsupported, browser: { module: { node: module, default: unsupported } } }
}

const writeManifest = (): void => {
  const published = {
    name: manifest.name,
    version,
    description:
      "A transactional, ordered key-value store: embedded in the process, or a cluster that speaks TiKV's protocol",
    license: manifest.license,
    type: "module",
    // SQLite's library needs Node-API 10.
    engines: { node: ">=26" },
    exports: Object.fromEntries(
      entries.map(([name, source]) => {
        const types = `./types/reefkv/src/${moduleOf(source)}.d.ts`
        const module = `./${moduleOf(source)}.js`
        // All that can `require` a module get it, so that a program has each class once.
        const modules = { bun: module, deno: module, ...withoutServer(module), "module-sync": module, module }
        return [name, { types, ...modules, require: `./${moduleOf(source)}.cjs`, default: module }]
      })
    ),
    types: "./types/reefkv/src/index.d.ts",
    bin: { reefkv: basename(command) },
    dependencies: { "@standard-schema/spec": versionIn("packages/reefkv", "@standard-schema/spec") },
    optionalDependencies: {
      "better-sqlite3": versionIn("packages/engine-sqlite", "better-sqlite3"),
      // Node's lock on a directory, see packages/base.
      "fs-native-extensions": baseManifest.optionalDependencies["fs-native-extensions"]
    },
    // Not installed with this package, because few programs need them. An adapted library has no range, or npm would
    // refuse to install this package in a program that uses another version of it without the adapter.
    peerDependencies: Object.fromEntries(
      peers.map((name) => [name, name === rocksdb ? workspaceManifest.workspaces.catalog[rocksdb] : "*"])
    ),
    peerDependenciesMeta: Object.fromEntries(peers.map((name) => [name, { optional: true }]))
  }
  writeFileSync(join(target, "package.json"), `${JSON.stringify(published, null, 2)}\n`)
  cpSync(join(workspace, "LICENSE"), join(target, "LICENSE"))
}

if (existsSync(target)) rmSync(target, { recursive: true })
mkdirSync(target, { recursive: true })
await bundle({
  entries: [...entries.map(([, source]) => join(home, source)), join(home, command)],
  workers: [
    join(home, "src/nodeWorker.ts"),
    join(workspace, "packages/engine-sqlite/src/checkpointWorker.ts"),
    join(workspace, "packages/sql/src/sqlWorker.ts")
  ],
  target,
  version,
  external: [rocksdb, "better-auth"]
})
writeManifest()
// An install from git has the manual beside `dist`.

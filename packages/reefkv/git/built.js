/**
 * Builds the package where a package manager has put this repository. The result in `dist` is the code of the tarball.
 *
 * npm builds it during the installation, through `prepare.js`. Bun runs no script of a dependency unless it is added with
 * `--trust`; without that, the first import builds it. These files are JavaScript, since they run before anything is built.
 */
import { builtin, moduleUrl, refuseNode } from "./runtime.js"

// A framework bundles this module until the package is built.
const { spawnSync } = builtin("node:child_process")
const { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } =
  builtin("node:fs")
const { createRequire } = builtin("node:module")
const { tmpdir } = builtin("node:os")
const { dirname, join, relative, sep } = builtin("node:path")
const { fileURLToPath } = builtin("node:url")

const here = dirname(fileURLToPath(moduleUrl()))
export const root = join(here, "../../..", sep)
const dist = join(root, "dist")
const entries = join(here, "generated")

/** The command of the Bun that the lock file was written by. npx fetches it if the machine has another one, or none. */
const bunCommand = () => {
  const { packageManager } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"))
  const isBun = process.versions.bun !== undefined
  const bun = isBun ? process.execPath : "bun"
  const version = spawnSync(bun, ["--version"], { encoding: "utf8" }).stdout?.trim()
  if (`bun@${version}` === packageManager) return [bun]
  // The install script of the package `bun` puts the executable in place, and npm 12 runs only allowed scripts.
  return version === undefined ? ["npx", "-y", "--allow-scripts=bun", packageManager] : [bun, "x", packageManager]
}

/** tsc and esbuild are written in Go, and keep most of what they allocate. */
const fewerGoCollections = { GOGC: "400", GOMEMLIMIT: "1GiB" }

const run = ([program, ...args], cwd) => {
  // On Windows npx is a batch file, which only a shell can start.
  const shell = program === "npx" && process.platform === "win32"
  const env = { ...fewerGoCollections, ...process.env }
  const { error, status, stderr, stdout } = spawnSync(program, args, { cwd, encoding: "utf8", env, shell })
  if (status !== 0) throw new Error(`${program} ${args.join(" ")} failed: ${error?.message ?? stdout + stderr}`)
}

/** Bundlers cannot follow `load`. A rename, because Bun links the installed files to those of its cache. */
const pointEntriesAtDist = () => {
  for (const name of readdirSync(entries)) {
    const from = `from "../../../../dist/${name}"\n`
    const hasDefault = readFileSync(join(entries, name), "utf8").match(/^export (\{ )?default\b/m) !== null
    const draft = join(entries, `../${name}.${process.pid}`)
    writeFileSync(draft, `export * ${from}${hasDefault ? `export { default } ${from}` : ""}`)
    renameSync(draft, join(entries, name))
  }
}

const leftOver = /(^|\/)(node_modules|\.git|dist-\w+)$/
/** Most files of the repository are tests. The manifests of their workspaces stay, because the lockfile names them. */
const notBuilt = /^(docs$|(apps|packages)\/[^/]+\/test(data)?$|(bench|examples|tests\/[^/]+)\/(?!package\.json$))/

const isSource = (path) => {
  const name = relative(root, path).replaceAll(sep, "/")
  return !leftOver.test(name) && !notBuilt.test(name)
}

/** The workspaces whose dependencies the build needs. The root has the compiler. */
const workspaces = ["./", "./packages/*", "./apps/dashboard"].map((path) => `--filter=${path}`)

/** Builds in a copy, so that the tools of the build do not stay in the application's `node_modules`. */
export const build = () => {
  const draft = mkdtempSync(`${dist}-`)
  const copy = mkdtempSync(join(tmpdir(), "reefkv-build-"))
  try {
    cpSync(root, copy, { recursive: true, filter: isSource })
    const bun = bunCommand()
    run([...bun, "install", "--frozen-lockfile", "--ignore-scripts", ...workspaces], copy)
    run([...bun, "packages/reefkv/scripts/build.ts", "dist"], copy)
    cpSync(join(copy, "dist"), draft, { recursive: true })
    try {
      renameSync(draft, dist)
    } catch (error) {
      // Another process that was started at the same time may have been faster.
      if (!existsSync(dist)) throw error
    }
    pointEntriesAtDist()
  } finally {
    for (const folder of [draft, copy]) rmSync(folder, { recursive: true, force: true })
  }
}

/** The path of a module, given that of its source in `packages/reefkv`. A clone runs from its sources, which may change. */
export const pathOf = (source) => {
  if (!existsSync(join(here, "built.js"))) {
    throw new Error(
      "reefkv was installed from git and bundled before it was built. Run `bunx reefkv --version`, which builds it, and bundle again. `bun add --trust` and npm build it during the installation."
    )
  }
  if (!root.split(sep).includes("node_modules")) return join(root, "packages/reefkv", source)
  if (!existsSync(dist)) {
    console.error("reefkv: building the package, once. `bun add --trust` does that during the installation.")
    try {
      build()
    } catch (cause) {
      const advice = "It needs the registry and a writable folder. Install it with `bun add --trust`, or with npm."
      throw new Error(`reefkv was installed from git and cannot be built: ${cause.message}\n${advice}`, { cause })
    }
  }
  return join(dist, source.replace(/^.*\/|ts$/g, "").concat("js"))
}

export const load = (source) => {
  try {
    return createRequire(moduleUrl())(pathOf(source))
  } catch (error) {
    if (error.code === "ERR_REQUIRE_ESM") refuseNode()
    throw error
  }
}

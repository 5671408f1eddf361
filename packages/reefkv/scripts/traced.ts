/**
 * Writes `traced.cjs`. It names the files that the package loads by their path, for the tools that copy a program's files to its
 * server: those of Next.js, Nitro and Vercel. These tools read its calls of `existsSync`, and nothing runs them. Unlike an import,
 * such a call does not make a bundler copy the code, and is no error if an optional library is absent.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { join, posix } from "node:path"

const transpiler = new Bun.Transpiler({ loader: "js" })

/** Turbopack copies a named file without those that it imports. */
const withImports = (directory: string, programs: ReadonlyArray<string>): ReadonlySet<string> => {
  const names = new Set(programs)
  for (const name of names) {
    if (!name.endsWith(".js")) continue
    for (const { path } of transpiler.scanImports(readFileSync(join(directory, name), "utf8"))) {
      if (path.startsWith("./")) names.add(posix.basename(path))
    }
  }
  return names
}

const libraries = [
  "better-sqlite3/package.json",
  "fs-native-extensions/package.json",
  ...["x64", "arm64"].map((arch) => `fs-native-extensions/prebuilds/linux-${arch}/fs-native-extensions.node`)
]

/** `programs`: the modules of the directory that run as threads, or are loaded by their path. */
export const writeTraced = (directory: string, programs: ReadonlyArray<string>): void => {
  // An installation from git has the package one folder deeper.
  const beside = libraries.flatMap((path) => [`../${path}`, `../../${path}`])
  const paths = ["package.json", "traced.cjs", "dashboard", ...withImports(directory, programs), ...beside]
  // Turbopack skips a call whose result is not used. The tracer of Nitro and Vercel skips an array of plain paths.
  const calls = paths.map((path) => `require("node:fs").existsSync(require("node:path").join(__dirname, "${path}"))`)
  const code = `// Tools that copy a program's files to its server read this list. Nothing calls it.
module.exports = () => [\n${calls.join(",\n")}\n]\n`
  writeFileSync(join(directory, "traced.cjs"), code)
}

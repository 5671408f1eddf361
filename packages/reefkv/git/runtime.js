/**
 * How the package reaches the modules of Node, and its own files. The build copies this file into the package, and makes all other
 * modules use it (scripts/forBundlers.ts).
 *
 * A framework's bundler evaluates calls like `new Worker(path)`, `readdirSync(path)` and `new URL(name, import.meta.url)` to find
 * the files that a program needs. If a path is only known at run time, the bundler takes all files that it could mean: those of this
 * package, or the whole project with its database. A bundler evaluates one module at a time, so it does not recognize these calls
 * when their functions come from here.
 */

/** For a Node that cannot even load the package, and so cannot reach `whyNodeIsTooOld`. A test compares the two messages. */
export const refuseNode = () => {
  throw new Error(`reefkv needs Node 26 or later, Bun or Deno; this is Node ${process.versions.node}`)
}

export const builtin = (name) => (process.getBuiltinModule ?? refuseNode)(name)

/** Stands for `import()` of a name that is only known at run time, such as that of an engine. */
export const importModule = (name) => import(/* webpackIgnore: true */ /* @vite-ignore */ name)

/**
 * The place from which the package finds its files and its native libraries. webpack writes the path of the build's machine for
 * `import.meta.url`. If the program was moved since, its libraries are beside its main module.
 */
export const moduleUrl = () => {
  const { fileURLToPath, pathToFileURL } = builtin("node:url")
  // In a bundle as CommonJS, `import.meta` is empty.
  const own = import.meta.url ?? pathToFileURL(__filename).href
  const main = process.argv[1]
  const isMoved = own.startsWith("file:") && !builtin("node:fs").existsSync(fileURLToPath(own))
  return isMoved && main !== undefined ? pathToFileURL(main).href : own
}

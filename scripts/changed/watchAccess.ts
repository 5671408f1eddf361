/** Reports what a test uses besides its imports: files, folders, threads and child processes. */
import { mock } from "bun:test"
import { basename, relative, resolve } from "node:path"
import { fileURLToPath } from "node:url"

export interface Watcher {
  /** A file or folder of the tree. The empty path means that the test may depend on anything. */
  readonly read: (path: string) => void
  /** The entry of a thread, in which probes do not work. */
  readonly startThread: (file: string) => void
}

type Callable = (...args: Array<unknown>) => unknown

const readers =
  /^(access|copyFile|cp|createReadStream|exists|glob|l?stat|open|opendir|readdir|readFile|symlink)(Sync)?$/

export const watchAccess = (root: string, { read, startThread }: Watcher): void => {
  const inTree = (target: unknown): string | undefined => {
    if (typeof target !== "string" && !(target instanceof URL)) return undefined
    const text = String(target)
    const path = relative(root, resolve(text.startsWith("file:///") ? fileURLToPath(text) : text)).replaceAll("\\", "/")
    return /^\.\.(\/|$)|^\w:|(^|\/)node_modules(\/|$)/.test(path) ? undefined : path
  }
  const readPath = (target: unknown): void => {
    const path = inTree(target)
    if (path !== undefined) read(path)
  }
  const watch = (owner: object, name: string, note: (...args: Array<unknown>) => void): void => {
    const fields = owner as Record<string, Callable>
    fields[name] = new Proxy(fields[name] as Callable, {
      apply: (target, self, args) => {
        note(...args)
        return Reflect.apply(target, self, args)
      },
      construct: (target, args, newTarget) => {
        note(...args)
        return Reflect.construct(target, args, newTarget)
      }
    })
  }
  const fieldOf = (options: unknown, name: string): unknown => (options as Record<string, unknown> | undefined)?.[name]

  for (const module of [process.getBuiltinModule("node:fs"), process.getBuiltinModule("node:fs/promises")]) {
    for (const name of Object.keys(module).filter((one) => readers.test(one)))
      watch(module, name, name.startsWith("glob") ? () => read("") : readPath)
  }
  watch(Bun, "file", readPath)
  for (const name of ["scan", "scanSync"])
    watch(Bun.Glob.prototype, name, (from) => readPath(typeof from === "string" ? from : (fieldOf(from, "cwd") ?? ".")))
  for (const name of ["$", "build"]) watch(Bun, name, () => read(""))
  // `node:child_process` calls these too.
  for (const name of ["spawn", "spawnSync"]) {
    watch(Bun, name, (first) => {
      const [program, ...args] = (Array.isArray(first) ? first : fieldOf(first, "cmd")) as ReadonlyArray<string>
      // Many tests of the engines copy an open store with `cp`, which reads only its arguments.
      if (basename(program ?? "") === "cp") args.forEach(readPath)
      else read("")
    })
  }
  for (const owner of [globalThis, process.getBuiltinModule("node:worker_threads")]) {
    watch(owner, "Worker", (entry, options) => {
      const file = fieldOf(options, "eval") === true ? undefined : inTree(entry)
      if (file === undefined) read("")
      else startThread(file)
    })
  }
  // Named imports keep the old functions if any module has imported them before.
  for (const name of ["node:fs", "node:fs/promises", "node:worker_threads"]) {
    const exported = process.getBuiltinModule(name)
    void mock.module(name, () => ({ ...exported, default: exported }))
  }
}

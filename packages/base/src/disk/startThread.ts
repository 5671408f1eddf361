/**
 * Starts a worker thread without the application's preloads. Node would run each `--import` and `--require` again in
 * the thread, where a preload that opens a port fails. The preloads of Plug'n'Play stay, because without them the
 * thread finds no module.
 */
import type { Worker, WorkerOptions } from "node:worker_threads"

const preloadFlag = /^(-r|--require|--import)(=|$)/
const loaderFlag = /^--(experimental[-_])?loader(=|$)/
const conditionFlag = /^(-C|--conditions)(=|$)/
const symlinkFlag = /^--(no[-_])?preserve[-_]symlinks([-_]main)?(=|$)/
/** Matches the Plug'n'Play files that Yarn and pnpm write. */
const plugAndPlayFile = /[=/\\]\.pnp\.(c?js|loader\.mjs)$/

/** Node splits NODE_OPTIONS at spaces outside double quotes. Source: `ParseNodeOptionsEnvVar` in node_options.cc. */
const argumentPattern = /(?:"(?:\\.|[^"\\])*"|[^ ])+/gs
const unquoted = (argument: string): string => argument.replaceAll('"', "")

/**
 * Groups the arguments into options. A preload, loader or condition flag is grouped with the next argument if that
 * argument is its value.
 */
const optionsOf = (args: ReadonlyArray<string>): ReadonlyArray<ReadonlyArray<string>> => {
  const options: Array<ReadonlyArray<string>> = []
  for (let at = 0; at < args.length;) {
    const flag = unquoted(args[at]!)
    const length = [preloadFlag, loaderFlag, conditionFlag].some((one) => one.test(flag)) && !flag.includes("=") ? 2 : 1
    options.push(args.slice(at, at + length))
    at += length
  }
  return options
}

const isPreload = ([flag = ""]: ReadonlyArray<string>): boolean => preloadFlag.test(unquoted(flag))
const isPlugAndPlay = (option: ReadonlyArray<string>): boolean => plugAndPlayFile.test(unquoted(option.join("=")))
const findsModules = (option: ReadonlyArray<string>): boolean =>
  isPlugAndPlay(option) || [symlinkFlag, conditionFlag].some((flag) => flag.test(unquoted(option[0]!)))

/**
 * Returns the command-line flags for a thread, which are only those that decide how modules are found. Other flags,
 * such as `--input-type`, are not meant for a thread.
 */
export const threadArguments = (execArgv: ReadonlyArray<string>): Array<string> =>
  optionsOf(execArgv).filter(findsModules).flat()

export const withoutPreloads = (nodeOptions: string): string =>
  optionsOf(nodeOptions.match(argumentPattern) ?? [])
    .filter((option) => !isPreload(option) || isPlugAndPlay(option))
    .flat()
    .join(" ")

/**
 * Returns true if the program has replaced `process.env` by an ordinary object. Only the real environment converts an
 * assigned number to a string.
 */
const isEnvReplaced = (nodeOptions: string | undefined): boolean => {
  // A proxy around a copy can imitate the conversion.
  if (process.getBuiltinModule("node:util").types.isProxy(process.env)) return true
  Reflect.set(process.env, "NODE_OPTIONS", 0)
  const isReal = process.env["NODE_OPTIONS"] === "0"
  if (nodeOptions === undefined) Reflect.deleteProperty(process.env, "NODE_OPTIONS")
  else Reflect.set(process.env, "NODE_OPTIONS", nodeOptions)
  return !isReal
}

/**
 * Returns NODE_OPTIONS as it was at the start of the process, or undefined if it was unset or the system does not show
 * it. Node's diagnostic report has it on every system, but blocks until all threads have left their native calls.
 */
const initialNodeOptions = (): string | undefined => {
  const prefix = "NODE_OPTIONS="
  try {
    const variables = process.getBuiltinModule("node:fs").readFileSync("/proc/self/environ", "utf8").split("\0")
    return variables.find((variable) => variable.startsWith(prefix))?.slice(prefix.length)
  } catch {
    // Only Linux has this file, and Node's permission model may deny it. The thread then runs the preloads again.
    return undefined
  }
}

interface ThreadOptions extends Pick<WorkerOptions, "resourceLimits" | "workerData"> {
  /**
   * Set it if the thread imports an application module. The preloads in NODE_OPTIONS, such as tsx, are then kept,
   * because the module may need them.
   */
  readonly runsApplicationCode?: boolean
}

export const startThread = (program: URL | string, { runsApplicationCode, ...options }: ThreadOptions): Worker => {
  // Loaded lazily, because Node takes 5 ms to load this module, and a small store never starts a thread.
  const threads = process.getBuiltinModule("node:worker_threads")
  const start = (more?: WorkerOptions) =>
    new threads.Worker(program, { ...options, ...more, execArgv: threadArguments(process.execArgv) })
  // NODE_OPTIONS is not read on Deno, which could prompt for permission.
  if (process.versions["deno"] !== undefined || runsApplicationCode) return start()
  const given = process.env["NODE_OPTIONS"]
  if (given === undefined && process.versions["bun"] !== undefined) return start()
  if (isEnvReplaced(given)) {
    // By default a `Worker` copies the real environment, which this object cannot change, and may not even show.
    const nodeOptions = given ?? initialNodeOptions()
    if (nodeOptions === undefined) return start()
    const startWith = (NODE_OPTIONS: string) => start({ env: { ...process.env, NODE_OPTIONS } })
    try {
      return startWith(withoutPreloads(nodeOptions))
    } catch (error) {
      // Node refuses process-wide flags in the `env` option. They apply to the thread anyway.
      if ((error as NodeJS.ErrnoException).code !== "ERR_WORKER_INVALID_EXEC_ARGV") throw error
      return startWith(threadArguments(nodeOptions.match(argumentPattern) ?? []).join(" "))
    }
  }
  if (given === undefined) return start()
  // Change the variable temporarily, because the `Worker` constructor copies the environment. If the `env` option were
  // used instead, Node would refuse process-wide flags such as --use-openssl-ca.
  process.env["NODE_OPTIONS"] = withoutPreloads(given)
  try {
    return start()
  } finally {
    process.env["NODE_OPTIONS"] = given
  }
}

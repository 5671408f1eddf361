/**
 * Starts a worker thread without the application's preloads. Node would run each `--import` and `--require` again in
 * the thread, where a preload that opens a port fails. The preloads of Plug'n'Play stay, because without them the
 * thread finds no module.
 */
import type { Worker, WorkerOptions } from "node:worker_threads"

const preloadFlag = /^(-r|--require|--import)(=|$)/
const loaderFlag = /^--(experimental[-_])?loader(=|$)/
/** Matches the Plug'n'Play files that Yarn and pnpm write. */
const plugAndPlayFile = /[=/\\]\.pnp\.(c?js|loader\.mjs)$/

/** Node splits NODE_OPTIONS at spaces outside double quotes. Source: `ParseNodeOptionsEnvVar` in node_options.cc. */
const argumentPattern = /(?:"(?:\\.|[^"\\])*"|[^ ])+/gs
const unquoted = (argument: string): string => argument.replaceAll('"', "")

/**
 * Groups the arguments into options. A preload or loader flag is grouped with the next argument if that argument names
 * its module.
 */
const optionsOf = (args: ReadonlyArray<string>): ReadonlyArray<ReadonlyArray<string>> => {
  const options: Array<ReadonlyArray<string>> = []
  for (let at = 0; at < args.length; ) {
    const flag = unquoted(args[at]!)
    const length = (preloadFlag.test(flag) || loaderFlag.test(flag)) && !flag.includes("=") ? 2 : 1
    options.push(args.slice(at, at + length))
    at += length
  }
  return options
}

const isPreload = ([flag = ""]: ReadonlyArray<string>): boolean => preloadFlag.test(unquoted(flag))
const isPlugAndPlay = (option: ReadonlyArray<string>): boolean => plugAndPlayFile.test(unquoted(option.join("=")))

/**
 * Returns the command-line flags for a thread, which are only the Plug'n'Play options. Other flags, such as
 * `--input-type`, are not meant for a thread.
 */
export const threadArguments = (execArgv: ReadonlyArray<string>): Array<string> =>
  optionsOf(execArgv).filter(isPlugAndPlay).flat()

export const withoutPreloads = (nodeOptions: string): string =>
  optionsOf(nodeOptions.match(argumentPattern) ?? [])
    .filter((option) => !isPreload(option) || isPlugAndPlay(option))
    .flat()
    .join(" ")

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
  const start = () => new threads.Worker(program, { ...options, execArgv: threadArguments(process.execArgv) })
  // NODE_OPTIONS is not read on Deno, which could prompt for permission.
  const nodeOptions = process.versions["deno"] === undefined ? process.env["NODE_OPTIONS"] : undefined
  if (nodeOptions === undefined || runsApplicationCode) return start()
  // Change the variable temporarily, because the `Worker` constructor copies the environment. If the `env` option were
  // used instead, Node would refuse process-wide flags such as --use-openssl-ca.
  process.env["NODE_OPTIONS"] = withoutPreloads(nodeOptions)
  try {
    return start()
  } finally {
    process.env["NODE_OPTIONS"] = nodeOptions
  }
}

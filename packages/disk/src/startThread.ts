/**
 * Starts a worker thread without the application's preloads. Node would run each `--import` and `--require` again in
 * the thread, where a preload that opens a port fails. The preloads of Plug'n'Play stay, because without them the
 * thread finds no module.
 */
import type { Worker, WorkerOptions } from "node:worker_threads"

const preloadFlag = /^(-r|--require|--import)(=|$)/
const loaderFlag = /^--(experimental[-_])?loader(=|$)/
/** The files that Yarn and pnpm write. */
const plugAndPlayFile = /[=/\\]\.pnp\.(c?js|loader\.mjs)$/

/** Node splits NODE_OPTIONS at spaces outside double quotes. Source: `ParseNodeOptionsEnvVar` in node_options.cc. */
const argumentPattern = /(?:"(?:\\.|[^"\\])*"|[^ ])+/gs
const unquoted = (argument: string): string => argument.replaceAll('"', "")

/** Puts the flag of each preload or loader together with its module, if that is the next argument. */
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

/** The other flags of the command line, such as `--input-type`, are not meant for a thread either. */
export const threadArguments = (execArgv: ReadonlyArray<string>): Array<string> =>
  optionsOf(execArgv).filter(isPlugAndPlay).flat()

export const withoutPreloads = (nodeOptions: string): string =>
  optionsOf(nodeOptions.match(argumentPattern) ?? [])
    .filter((option) => !isPreload(option) || isPlugAndPlay(option))
    .flat()
    .join(" ")

interface ThreadOptions extends Pick<WorkerOptions, "resourceLimits" | "workerData"> {
  /** The thread imports a module of the application, which may need a preload of NODE_OPTIONS, such as tsx. */
  readonly runsApplicationCode?: boolean
}

export const startThread = (program: URL | string, { runsApplicationCode, ...options }: ThreadOptions): Worker => {
  // Loaded lazily, because Node takes 5 ms to load this module, and a small store never starts a thread.
  const threads = process.getBuiltinModule("node:worker_threads")
  const start = () => new threads.Worker(program, { ...options, execArgv: threadArguments(process.execArgv) })
  // Deno could prompt for the permission to read the variable.
  const nodeOptions = process.versions["deno"] === undefined ? process.env["NODE_OPTIONS"] : undefined
  if (nodeOptions === undefined || runsApplicationCode) return start()
  // The constructor copies the environment. With the option `env` instead, Node would refuse the flags that apply to
  // the whole process, such as --use-openssl-ca.
  process.env["NODE_OPTIONS"] = withoutPreloads(nodeOptions)
  try {
    return start()
  } finally {
    process.env["NODE_OPTIONS"] = nodeOptions
  }
}

/** A machine with today's tools and an empty home folder, on which commands are typed into a shell. */
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { awaitCondition } from "@reefkv/node/testing"
import { run } from "../installable.ts"

/** The variables without which some machines cannot reach the registry. No other variable is passed on. */
const networkVariables = /^((https?|no)_proxy|npm_config_registry|NODE_EXTRA_CA_CERTS|SSL_CERT_(DIR|FILE))$/i
const startTimeoutMs = 300_000

/** Returns the folder with the executables of the packages. */
const installNewest = (folder: string, ...names: ReadonlyArray<string>): string => {
  mkdirSync(folder)
  writeFileSync(join(folder, "package.json"), "{}")
  run([process.execPath, "add", "--trust", ...names.map((name) => `${name}@latest`)], folder)
  return join(folder, "node_modules/.bin")
}

export interface Terminal {
  /** Runs the command to its end, and returns its output. Rejects unless the exit code is 0. */
  run(command: string): Promise<string>
  /** Starts a server, and waits until its output matches. Disposal presses Ctrl-C. */
  serve(command: string, ready: RegExp): Promise<AsyncDisposable>
}

export class Newcomer {
  private readonly nodeFolder: string
  private readonly bunFolder: string
  private commandCount = 0

  constructor(private readonly home: string) {
    this.nodeFolder = installNewest(join(home, "node"), "node", "npm")
    this.bunFolder = installNewest(join(home, "bun"), "bun")
  }

  terminal(cwd: string, { hasBun }: { readonly hasBun: boolean }): Terminal {
    const env = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => networkVariables.test(name))),
      HOME: this.home,
      PATH: [...(hasBun ? [this.bunFolder] : []), this.nodeFolder, "/usr/bin", "/bin"].join(delimiter)
    }
    const start = (command: string) => {
      const log = join(this.home, `${++this.commandCount}.log`)
      const file = openSync(log, "a")
      // In a process group of its own, because Ctrl-C signals a whole group.
      const child = Bun.spawn(["sh", "-c", command], { cwd, env, stdout: file, stderr: file, detached: true })
      closeSync(file)
      const output = (): string => readFileSync(log, "utf8")
      const failure = (what: string, cause?: unknown) => new Error(`\`${command}\` ${what}:\n${output()}`, { cause })
      return { child, output, failure }
    }
    return {
      run: async (command) => {
        const { child, failure, output } = start(command)
        const code = await child.exited
        if (code !== 0) throw failure(`ended with exit code ${code}`)
        return output()
      },
      serve: async (command, ready) => {
        const { child, failure, output } = start(command)
        const hasEnded = (): boolean => child.exitCode !== null || child.signalCode !== null
        const interrupt = async (): Promise<void> => {
          if (hasEnded()) throw failure("ended before Ctrl-C")
          process.kill(-child.pid, "SIGINT")
          await child.exited
          await awaitCondition(`the processes of \`${command}\` have ended`, async () =>
            isGroupAlive(child.pid) ? undefined : true
          )
        }
        try {
          const isSettled = async () => (hasEnded() || ready.test(output()) ? true : undefined)
          await awaitCondition(`\`${command}\` is ready`, isSettled, startTimeoutMs)
        } catch (cause) {
          process.kill(-child.pid, "SIGKILL")
          throw failure(`printed nothing like ${ready}`, cause)
        }
        if (hasEnded()) throw failure("ended before Ctrl-C")
        return { [Symbol.asyncDispose]: interrupt }
      }
    }
  }
}

/** A process that has ended stays in its group until a parent collects it, which in a container may never happen. */
const isGroupAlive = (group: number): boolean =>
  run(["ps", "-A", "-o", "pgid=,stat="], "/")
    .split("\n")
    .some((line) => new RegExp(`^ *${group} +[^Z ]`).test(line))

/** Starts the command `reefkv` and other programs in a temporary directory, and ends them with the test. */
import { join } from "node:path"
import { makeWorkplace, spawnProcess } from "@reefkv/node/testing"

const command = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")

export const makePrograms = (env = {}) => {
  const workplace = makeWorkplace()
  const started = []
  const start = (main, args, more = {}) => {
    started.push(spawnProcess({ name: args.join(" "), main, args, cwd: workplace.directory, env: { ...env, ...more } }))
    return started.at(-1)
  }
  const reefkv = (args, more) => start(command, args, more)
  return {
    at: (...names) => join(workplace.directory, ...names),
    start,
    reefkv,
    ctl: async (...args) => {
      const { code, lines } = await reefkv(["ctl", ...args]).awaitEnd()
      return { code, text: lines.join("\n") }
    },
    /** All that the programs have printed. */
    output: () => started.flatMap(({ lines }) => lines.map(({ text }) => text)).join("\n"),
    [Symbol.asyncDispose]: async () => {
      await Promise.all(started.map((one) => (one.isRunning() ? one.kill() : one.ended)))
      await workplace[Symbol.asyncDispose]()
    }
  }
}

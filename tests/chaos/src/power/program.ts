/** The process of one `Task`. */
import { openSync, writeSync } from "node:fs"
import { messageOf } from "@reefkv/wire"
import { scenarioNamed } from "./scenarios/all.ts"
import { acksFileOf, type CrashState, type Task } from "./Task.ts"

const { part, sandbox, scenario }: Task = JSON.parse(process.argv[2] ?? "")
const { check, setup, steps } = scenarioNamed(scenario)

const problemOf = ({ acks, root }: CrashState): Promise<string | null> =>
  check({ ...sandbox, root }, (name) => acks[name] ?? 0).then(
    () => null,
    (error: unknown) => messageOf(error)
  )

if (typeof part === "object") {
  await Bun.write(Bun.stdout, JSON.stringify(await Promise.all(part.map(problemOf))))
} else {
  // An acknowledgement is a system call, so that the trace has it in order with the writes and syncs.
  const fd = openSync(acksFileOf(sandbox), "a")
  await (part === "setup" ? setup : steps[part])?.(
    sandbox,
    (name, number = 1) => void writeSync(fd, `${name} ${number}\n`)
  )
}
process.exit(0)

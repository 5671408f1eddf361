/** `bun run chaos:power`: checks the states that a power loss can leave. */
import { parseArgs } from "node:util"
import { messageOf } from "@reefkv/wire"
import { play } from "./play.ts"
import { scenarioNamed, scenarioNames } from "./scenarios/all.ts"
import { whyNoStrace } from "./strace.ts"

const usage = `bun run chaos:power [options] [scenario...]

  --states N   crash states of each scenario; slow scenarios take a share of them (default 40)
  --seed S     any text; it chooses the moments and the losses (default: a new one, printed)

Name a scenario in full, or several by the part before or after the slash. By default all run:
${scenarioNames.map((name) => `  ${name}`).join("\n")}

Exit code: 0 no errors, 1 errors found (the failed states are kept), 2 invalid options, or this machine cannot run the test.`

const refuse = (problem: string): never => {
  console.error(`error: ${problem}`)
  process.exit(2)
}

const readArguments = () => {
  const seed = { type: "string", default: String(crypto.getRandomValues(new Uint32Array(1))[0]) } as const
  try {
    return parseArgs({
      allowPositionals: true,
      options: { help: { type: "boolean" }, seed, states: { type: "string", default: "40" } }
    })
  } catch (error) {
    return refuse(messageOf(error))
  }
}

const namesOf = (word: string): ReadonlyArray<string> => {
  const found = scenarioNames.filter((name) => name === word || name.split("/").includes(word))
  return found.length > 0 ? found : refuse(`there is no scenario ${word}; --help lists them`)
}

const { positionals, values } = readArguments()
if (values.help) {
  console.log(usage)
  process.exit(0)
}
if (!/^[1-9]\d*$/.test(values.states)) refuse(`--states: expected a positive integer, got ${values.states}`)
const names = new Set(positionals.length > 0 ? positionals.flatMap(namesOf) : scenarioNames)
const obstacle = whyNoStrace()
if (obstacle !== undefined) refuse(`power loss cannot be tested: ${obstacle}`)

// `process.exit` kills the running task (Task.ts).
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.once(signal, () => process.exit(1))

const totals = { states: 0, errors: 0 }
for (const name of names) {
  const { errors, failedStates, states } = await play(name, { seed: values.seed, states: Number(values.states) }).catch(
    (error: unknown) => ({ states: 0, failedStates: 0, errors: [String(error)] })
  )
  const note = scenarioNamed(name).mustFailWith === undefined ? "" : ", and some must"
  console.log(`${errors.length === 0 ? "ok  " : "FAIL"} ${name}: ${failedStates} of ${states} states fail${note}`)
  for (const error of errors) console.log(`- ${error}`)
  totals.states += states
  totals.errors += errors.length
}
console.log(`${totals.states} crash states, ${totals.errors} errors (seed ${values.seed})`)
process.exit(totals.errors === 0 ? 0 : 1)

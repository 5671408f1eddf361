/** Servers work off the queues: during a storm that sends more, and with a job that kills its process. */
import { expectSame, perform, until } from "../checks.ts"
import type { Life } from "../live.ts"
import { storm } from "./traffic.ts"

/** In the model, each waiting message of the queue gets its result. */
const finishAll = ({ count, model }: Life, queue: string, resultOf) => {
  for (const [stamp, message] of model.under(`waiting/${queue}/`)) {
    model.write([[`waiting/${queue}/${stamp}`, undefined], resultOf(stamp, message)])
    count(`job of ${queue}`)
  }
}

export const work = async (life: Life, step) => {
  const { count, fleet } = life
  const ask = (type: string, fields?) => fleet.servers[0].ask(type, fields)
  const askAll = (type: string) => Promise.all(fleet.servers.map((server) => server.ask(type)))
  await askAll("consume")
  await storm(life, step)
  await askAll("consume")
  await until("the schedule has run twice", async () => (await ask("occurrences")).length >= 2)
  await ask("stopRepeating")
  await until(
    "the queues are empty",
    async () => (await ask("countOpen", { queues: ["mails", "faxes", "ticks"] })) === 0
  )
  await askAll("stopConsuming")
  finishAll(life, "mails", (stamp) => [`results/${stamp}`, 1])
  finishAll(life, "faxes", (stamp) => [`now/dead/faxes/${stamp}`, true])

  const found = await ask("occurrences")
  const [[[firstMs]]] = found
  const eachSecondOnce = found.map((_, i) => [[firstMs + i * 1_000], 1])
  expectSame("the list of occurrences", found, eachSecondOnce)
  await ask("clearOccurrences")
  count("job of ticks")
}

/** The message kills two processes together with other messages, and a third one alone. Then it is a dead letter. */
export const poison = async (life: Life, { slot, stamps }) => {
  const { fleet } = life
  for (const [i, stamp] of stamps.entries()) {
    await perform(life, fleet.servers[slot], { type: "sendImport", stamp, isPoison: i === 1 })
  }
  for (let deaths = 0; deaths < 3; deaths++) {
    await fleet.servers[slot].dieOf({ type: "consumeImports" })
    await fleet.fill()
  }
  const server = fleet.servers[slot]
  await server.ask("consumeImports")
  await until("the queue is empty", async () => (await server.ask("countOpen", { queues: ["imports"] })) === 0)
  await server.ask("stopConsuming")
  finishAll(life, "imports", (stamp, { isPoison }) =>
    isPoison ? [`now/dead/imports/${stamp}`, true] : [`results/${stamp}`, 1]
  )
}

/** Discards the first dead fax, and sends the others again. */
export const handleDead = async ({ count, fleet, model }: Life, { slot }) => {
  for (const [i, [stamp]] of model.under("now/dead/faxes/").entries()) {
    const action = i === 0 ? "discard" : "resend"
    expectSame(`the result of ${action}`, await fleet.servers[slot].ask("handleDead", { action, stamp }), true)
    model.write([
      [`now/dead/faxes/${stamp}`, undefined],
      [`waiting/faxes/${stamp}`, action === "resend" || undefined]
    ])
    count(action)
  }
}

/** The settings of a group of schedulers on one machine, for trying it out. */
import { listen } from "@reefkv/server"
import { Effect } from "effect"
import { addressOf } from "../settings/address.ts"

/**
 * Finds free ports by binding and releasing them. The members cannot simply listen on port 0, because they must know
 * each other's ports before they start.
 */
const freePorts = (host: string, count: number) => {
  const bind = Effect.map(listen({ host, port: 0 }), ({ port }) => port)
  return Effect.scoped(Effect.replicateEffect(bind, count))
}

/**
 * Returns the settings of each member. The first member gets `port` and the folder that a standalone scheduler would
 * use, and the other members get the following ports. If `port` is 0, all members get free ports.
 */
export const localGroup = Effect.fnUntraced(function* (options: {
  readonly schedulers: number
  readonly host: string
  readonly port: number
  readonly directory: string
}) {
  const { directory, host, port, schedulers } = options
  const ports = port === 0 ? yield* freePorts(host, schedulers) : Array.from({ length: schedulers }, (_, i) => port + i)
  const seats = ports.map((own, i) => ({ name: `scheduler-${i + 1}`, address: addressOf(host, own) }))
  return seats.map(({ address, name }, i) => ({
    name,
    address,
    flags: {
      "server.name": name,
      "server.addr": address,
      "server.initial-cluster": seats.map((seat) => `${seat.name}=${seat.address}`).join(),
      "storage.data-dir": `${directory}/${i === 0 ? "scheduler" : name}`
    }
  }))
})

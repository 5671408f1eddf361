/** The faults of one machine. Packets are dropped where they arrive: a sender whose own rule drops one would be told so at once. */
import { type Child, spawnChild } from "../../process/child.ts"
import type { Machine } from "../../process/Machine.ts"
import { clientMachine, runOn } from "./namespaces.ts"

export const faultNames = ["slow", "cut-in", "cut-out", "loss", "refuse-in", "refuse-out", "cut-client"] as const
/** `dead` is the fault with which the others are compared. */
export type Fault = (typeof faultNames)[number] | "dead"

const slowSyncMs = 600
const lossPercent = 30

export interface Victim {
  readonly machine: Machine
  readonly child: Child
  /** The other servers. */
  readonly others: ReadonlyArray<Machine>
}

/** Returns the function that ends the fault. */
export const inject = async (fault: Fault, { child, machine, others }: Victim): Promise<() => Promise<void>> => {
  const fromVictim = `ip saddr ${machine.host}`
  const inbound = (action: string): Rules => [[machine, `iifname eth0 ${action}`]]
  const outbound = (action: string): Rules => [...others, clientMachine].map((one) => [one, `${fromVictim} ${action}`])
  const lose = `numgen random mod 100 < ${lossPercent} drop`
  switch (fault) {
    case "dead":
      await child.stop("SIGKILL")
      return async () => {}
    case "slow":
      return delaySyncs(child)
    case "cut-in":
      return filter(inbound("drop"))
    case "cut-out":
      return filter(outbound("drop"))
    case "loss":
      return filter([...inbound(lose), ...outbound(lose)])
    case "refuse-in":
      return filter(inbound(refuse(listeningPorts([machine]))))
    case "refuse-out":
      return filter(outbound(refuse(listeningPorts(others))))
    case "cut-client":
      return filter([[clientMachine, `${fromVictim} drop`]])
  }
}

type Rules = ReadonlyArray<readonly [Machine, string]>

const filter = (rules: Rules) => {
  for (const [machine, rule] of rules) {
    runOn(
      machine,
      ["nft", "-f", "-"],
      `table ip fault { chain input { type filter hook input priority 0; ${rule}; }; }\n`
    )
  }
  return async () => {
    for (const [machine] of rules) runOn(machine, ["nft", "delete", "table", "ip", "fault"])
  }
}

/** Connections that exist in this direction are reset too. Otherwise nothing would need a new one. */
const refuse = (ports: ReadonlyArray<string>): string => `tcp dport { ${ports.join(", ")} } reject with tcp reset`

const listeningPorts = (machines: ReadonlyArray<Machine>): ReadonlyArray<string> => {
  const lists = machines.map(({ before }) => Bun.spawnSync([...before, "ss", "-Hltn"]).stdout.toString())
  return [...new Set(lists.join("\n").match(/(?<=:)\d+(?=\s)/g))]
}

/** etcd makes its system calls without the C library, so a preloaded library could not delay them. */
const delaySyncs = async ({ pid }: Child) => {
  const calls = "fsync,fdatasync"
  const tracer = spawnChild("strace", [
    ...["strace", "--follow-forks", "--attach", String(pid), "--output", "/dev/null"],
    ...["--trace", calls, "--inject", `${calls}:delay_enter=${slowSyncMs}ms`]
  ])
  await tracer.line(/attached/)
  return () => tracer.stop()
}

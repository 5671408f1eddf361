/** Reports how far the start of a node's cluster has progressed, from `GET /status` on the node's own port. */
import { existsSync, readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { expandHome } from "@reefkv/base"
import { nodeMark } from "@reefkv/embedded/tools"
import { Effect, Schema } from "effect"
import { addressOf } from "../settings/address.ts"
import { makeAskPort, whyNotReady } from "./askPort.ts"
import { type NodeValues, nodeParts } from "./nodeParts.ts"
import { whyNotOwnName } from "./ownName.ts"

/** The smallest number of voters that tolerates the failure of one voter. */
const survivingVoters = 3
/** A smaller database gets its replicas within seconds, so its first node waits for them as every other node does. */
const largeStoreBytes = 16 * 1024 * 1024

export interface NodeStatus {
  /** False while no scheduler leads, or no store has joined. */
  readonly serves: boolean
  /**
   * What the cluster still waits for before it serves, or before it has as many replicas as its number of peers allows.
   */
  readonly waitsFor: string | undefined
  /** The replicas that the cluster still lacks, if this node does not wait for them. */
  readonly lacks?: string | undefined
  /** Why the cluster will not serve: `backup.restore-if-empty` cannot read its archive. */
  readonly failure?: string
}

const Answer = Schema.Struct({
  problems: Schema.Array(Schema.Struct({ kind: Schema.String, text: Schema.String })),
  backups: Schema.optional(
    Schema.Array(Schema.Struct({ to: Schema.String, state: Schema.String, problem: Schema.optional(Schema.String) }))
  ),
  schedulers: Schema.Array(Schema.Struct({ role: Schema.String })),
  stores: Schema.Struct({ count: Schema.Number }),
  regions: Schema.Struct({ replicas_wanted: Schema.Number })
})

/**
 * - `empty`: the node's first start, with little or no data. The node waits for all replicas.
 * - `source`: the node's first start, with a large embedded database. Copying can take many minutes, during which the
 *   node has all rows and can serve them. It does not wait for the copies: it is a voter of every region, so any one
 *   other node may stop. The other nodes do wait, because this node may stop only when they are voters.
 * - `restart`: any later start.
 */
type Start = "empty" | "source" | "restart"

const bytesIn = (folder: string): number =>
  (existsSync(folder) ? readdirSync(folder, { recursive: true, encoding: "utf8" }) : []).reduce(
    (sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0),
    0
  )

const startOf = (directory: string): Start => {
  if (existsSync(join(directory, nodeMark))) return "restart"
  // A directory of the first release has a second store.
  const bytes = bytesIn(join(directory, "store")) + bytesIn(join(directory, "transactions", "store"))
  return bytes >= largeStoreBytes ? "source" : "empty"
}

const statusOf = (answer: typeof Answer.Type, peers: number, start: Start): NodeStatus => {
  const { problems, regions, schedulers, stores } = answer
  const textOf = (...kinds: ReadonlyArray<string>) => problems.find(({ kind }) => kinds.includes(kind))?.text
  const restoring = answer.backups?.find(({ state }) => state === "restoring")
  if (restoring !== undefined) {
    const { problem, to } = restoring
    const failure = problem === undefined ? {} : { failure: `the cluster cannot be restored from ${to}: ${problem}` }
    return { serves: false, waitsFor: textOf("no-store") ?? `the cluster is being restored from ${to}`, ...failure }
  }
  const noStore = textOf("no-store")
  if (noStore !== undefined || start === "restart") return { serves: noStore === undefined, waitsFor: noStore }
  const voters = schedulers.filter(({ role }) => role !== "learner").length
  const waitsFor =
    textOf("no-quorum", ...(start === "source" ? [] : ["missing-replica"]), "unreported-region") ??
    (stores.count < Math.min(peers, regions.replicas_wanted) ? textOf("too-few-stores") : undefined) ??
    (peers >= survivingVoters && voters < survivingVoters ? `only ${voters} of the schedulers vote` : undefined)
  return { serves: true, waitsFor, lacks: start === "source" ? textOf("missing-replica") : undefined }
}

/**
 * Returns an effect that queries the status. Call this function before the node starts, because it must see whether
 * this is the node's first start. Only a first start waits for replicas.
 */
export const makeNodeStatus = Effect.fnUntraced(function* (values: NodeValues) {
  const parts = yield* nodeParts(values, [])
  const { address, listen, member } = parts
  const listening = addressOf(listen.host, listen.port)
  // The message for a closed port names both possible causes. The node cannot verify that its address leads to it,
  // because another machine may forward the ports.
  const whileClosed = `the node is starting${listening === address ? "" : `, or ${address} does not lead to ${listening}, on which it listens`}`
  // A directory that cannot be read fails the node's start, which names the cause.
  const start = yield* Effect.orElseSucceed(
    Effect.try(() => startOf(expandHome(values.node.dataDir))),
    (): Start => "empty"
  )
  const ask = yield* makeAskPort(values.security)
  const waiting = (waitsFor: string): NodeStatus => ({ serves: false, waitsFor })
  return Effect.gen(function* () {
    // Ask `/ready` first, because it names the missing peers at once, whereas `/status` waits for a leader.
    const { code, reason } = yield* whyNotReady(ask, address)
    if (code === "no-leader" && reason !== undefined) return waiting(reason)
    return statusOf(yield* ask(address, "/status", Answer), member.server.initialCluster.length, start)
  }).pipe(
    Effect.catch(({ isClosed, message }) =>
      Effect.map(whyNotOwnName(parts), (why) => waiting(why ?? (isClosed ? whileClosed : message)))
    )
  )
})

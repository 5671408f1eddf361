/** How far the cluster of a node is, by the `GET /status` of the node's own port. */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { nodeMark } from "@reefkv/client/embedded/toNode"
import { expandHome } from "@reefkv/disk/internal"
import { Security } from "@reefkv/grpc"
import { getFrom } from "@reefkv/server"
import { Effect, Schema } from "effect"
import { securityLayer } from "../security/security.ts"
import { parseAddress } from "../settings/address.ts"
import { type NodeValues, nodeParts } from "./nodeParts.ts"

const answerMsMax = 3_000
/** The fewest voters that outlive one of them. */
const survivingVoters = 3

export interface NodeStatus {
  /** False while no scheduler leads, or no store has joined. */
  readonly serves: boolean
  /** What is missing until the cluster serves, or until it has the replicas that its peers allow. */
  readonly waitsFor: string | undefined
  /** Why the cluster will not serve: `backup.restore-if-empty` cannot read its archive. */
  readonly failure?: string
}

const decodeAnswer = Schema.decodeUnknownEffect(
  Schema.fromJsonString(
    Schema.Union([
      Schema.String,
      Schema.Struct({
        problems: Schema.Array(Schema.Struct({ kind: Schema.String, text: Schema.String })),
        backups: Schema.optional(
          Schema.Array(
            Schema.Struct({ to: Schema.String, state: Schema.String, problem: Schema.optional(Schema.String) })
          )
        ),
        schedulers: Schema.Array(Schema.Struct({ role: Schema.String })),
        stores: Schema.Struct({ count: Schema.Number }),
        regions: Schema.Struct({ replicas_wanted: Schema.Number })
      })
    ])
  )
)
type Answer = Effect.Success<ReturnType<typeof decodeAnswer>>

const statusOf = (answer: Answer, peers: number, isFirstStart: boolean): NodeStatus => {
  if (typeof answer === "string") return { serves: false, waitsFor: answer }
  const { problems, regions, schedulers, stores } = answer
  const textOf = (...kinds: ReadonlyArray<string>) => problems.find(({ kind }) => kinds.includes(kind))?.text
  const restoring = answer.backups?.find(({ state }) => state === "restoring")
  if (restoring !== undefined) {
    const { problem, to } = restoring
    const failure = problem === undefined ? {} : { failure: `the cluster cannot be restored from ${to}: ${problem}` }
    return { serves: false, waitsFor: textOf("no-store") ?? `the cluster is being restored from ${to}`, ...failure }
  }
  const noStore = textOf("no-store")
  if (noStore !== undefined || !isFirstStart) return { serves: noStore === undefined, waitsFor: noStore }
  const voters = schedulers.filter(({ role }) => role !== "learner").length
  const waitsFor =
    textOf("no-quorum", "missing-replica", "unreported-region") ??
    (stores.count < Math.min(peers, regions.replicas_wanted) ? textOf("too-few-stores") : undefined) ??
    (peers >= survivingVoters && voters < survivingVoters ? `only ${voters} of the schedulers vote` : undefined)
  return { serves: true, waitsFor }
}

/** The port is not open yet, or is only being tried. */
const startingCodes: ReadonlyArray<unknown> = ["ECONNREFUSED", "ECONNRESET"]

/** Returns the effect that asks. Call it before the node starts: only its first start waits for replicas. */
export const makeNodeStatus = Effect.fnUntraced(function* (values: NodeValues) {
  const { address, member } = yield* nodeParts(values, [])
  const isFirstStart = !existsSync(join(expandHome(values.node.dataDir), nodeMark))
  const own = yield* parseAddress("node.host", address)
  const { tls } = yield* Effect.provide(Security, securityLayer(values.security))
  const body = Effect.callback<string, Error>((resume, signal) => {
    const request = getFrom(tls, { ...own, path: "/status", signal }, (response) => {
      let text = ""
      response.setEncoding("utf8")
      response.on("data", (part: string) => {
        text += part
      })
      response.on("end", () => resume(Effect.succeed(text)))
      response.on("error", (error) => resume(Effect.fail(error)))
    })
    request.on("error", (error) => resume(Effect.fail(error)))
  })
  return body.pipe(
    Effect.timeout(answerMsMax),
    Effect.flatMap(decodeAnswer),
    Effect.match({
      onSuccess: (answer) => statusOf(answer, member.server.initialCluster.length, isFirstStart),
      onFailure: (error): NodeStatus => {
        const isStarting = "code" in error && startingCodes.includes(error.code)
        return {
          serves: false,
          waitsFor: isStarting ? "the node is starting" : `${address} gives no status: ${error.message}`
        }
      }
    })
  )
})

/** The cluster as the scheduler's live stream tells it, with the fields that the terminal shows. */
import { readEventStream } from "@reefkv/server"
import { Effect, Schedule, Schema } from "effect"

const Store = Schema.Struct({
  id: Schema.Number,
  address: Schema.String,
  state: Schema.String,
  liveness: Schema.String,
  leaders: Schema.Number,
  peers: Schema.Number,
  usedBytes: Schema.Number,
  writeBytesRate: Schema.Number
})
export type Store = typeof Store.Type
const Region = Schema.Struct({
  id: Schema.Number,
  start: Schema.String,
  end: Schema.String,
  order: Schema.optionalKey(Schema.String),
  version: Schema.Number,
  confVer: Schema.Number,
  leaderStoreId: Schema.Number,
  peers: Schema.Array(
    Schema.Struct({ id: Schema.Number, storeId: Schema.Number, role: Schema.String, health: Schema.String })
  ),
  bytes: Schema.Number
})
export type Region = typeof Region.Type
const Member = Schema.Struct({ name: Schema.String, role: Schema.String, isSilent: Schema.Boolean })
const Problem = Schema.Struct({ severity: Schema.String, text: Schema.String })
const Event = Schema.Struct({
  id: Schema.Number,
  atMs: Schema.Number,
  type: Schema.String,
  level: Schema.String,
  text: Schema.String
})
export type Event = typeof Event.Type

const Rows = {
  problems: Schema.optionalKey(Schema.Array(Problem)),
  stores: Schema.optionalKey(Schema.Array(Store)),
  members: Schema.optionalKey(Schema.Array(Member)),
  regions: Schema.optionalKey(Schema.Array(Region)),
  removedRegionIds: Schema.optionalKey(Schema.Array(Schema.Number)),
  events: Schema.optionalKey(Schema.Array(Event))
}
const Message = Schema.Union([
  Schema.Struct({ type: Schema.Literal("state"), state: Schema.Struct(Rows) }),
  Schema.Struct({ type: Schema.Literal("change"), change: Schema.Struct(Rows) })
])
const decodeMessage = Schema.decodeUnknownOption(Schema.fromJsonString(Message))

const eventsMax = 64
/** Their results are events of their own. */
const detailTypes: ReadonlySet<string> = new Set(["OperatorEnded", "LeaderTransferStarted", "SnapshotSent"])

export class Cluster {
  problems: ReadonlyArray<typeof Problem.Type> = []
  stores: ReadonlyArray<Store> = []
  members: ReadonlyArray<typeof Member.Type> = []
  readonly regions = new Map<number, Region>()
  /** The latest changes of the cluster, oldest first; the same text of several replicas once. */
  events: ReadonlyArray<Event> = []
  /** Counts the changes; with it each region has the time of its last split, conf change or new leader. */
  iteration = 0
  readonly changedAt = new Map<number, number>()

  receive(data: string): void {
    const message = decodeMessage(data)
    if (message._tag === "None") return
    if (message.value.type === "state") {
      this.regions.clear()
      this.events = []
    }
    const rows = message.value.type === "state" ? message.value.state : message.value.change
    this.iteration++
    this.problems = rows.problems ?? this.problems
    this.stores = rows.stores ?? this.stores
    this.members = rows.members ?? this.members
    for (const id of rows.removedRegionIds ?? []) this.regions.delete(id)
    for (const region of rows.regions ?? []) {
      if (shapeOf(this.regions.get(region.id)) !== shapeOf(region)) this.changedAt.set(region.id, this.iteration)
      this.regions.set(region.id, region)
    }
    for (const event of rows.events ?? []) {
      if (event.level === "debug" || detailTypes.has(event.type) || this.events.some(({ text }) => text === event.text))
        continue
      this.events = [...this.events, event].slice(-eventsMax)
    }
  }
}

const shapeOf = (region: Region | undefined): string =>
  region === undefined ? "" : `${region.version}/${region.confVer}/${region.leaderStoreId}`

const again = Schedule.spaced("500 millis")

/** Follows the stream until it is interrupted. When it ends, the next scheduler is asked. */
export const watchCluster = (
  endpoints: ReadonlyArray<string>,
  onChange: (cluster: Cluster) => void
): Effect.Effect<void> => {
  const cluster = new Cluster()
  const follow = (address: string) =>
    readEventStream({ address, path: "/dashboard/api/live", after: "" }, (data) => {
      cluster.receive(data)
      onChange(cluster)
    })
  return Effect.forEach(endpoints, follow).pipe(Effect.repeat(again), Effect.asVoid)
}

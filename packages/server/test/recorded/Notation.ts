/** Translates between the notation of the recordings and the keys, timestamps, ids and epochs of one replay. */
import { composeTimestamp } from "@reefkv/wire"
import { formatKey, parseKey } from "./keyText.ts"
import type { MessageType } from "./Port.ts"
import { type Fields, valueAt } from "./recordings.ts"

type Field = MessageType["fieldsArray"][number]

const uint64Max = 2n ** 64n - 1n
/** Smaller numbers are counts and durations. */
const timestampMin = 2n ** 50n
const logicalBits = 18n
/** Requests use ids from here on for regions, peers and stores that do not exist. */
const inventedIdMin = 900_000_000
const ownFieldNumberMin = 2_000
const idField = /^(id|regions|regions_id|new_peer_ids|\w*(region|store|peer)_id)$/
/** The recordings leave out these fields, whose values depend on the run. */
const unrecorded = new Set([
  "buckets",
  "checksum",
  "cluster_id",
  "current",
  "deadlock_key_hash",
  "debug_info",
  "duration_to_last_update_ms",
  "exec_details",
  "exec_details_v2",
  "index",
  "key_hash",
  "safe_ts",
  "wait_time"
])

const messageTypeOf = ({ resolvedType }: Field): MessageType | undefined =>
  resolvedType !== null && "fields" in resolvedType ? resolvedType : undefined
const mapEach = (value: unknown, convert: (item: unknown) => unknown): unknown =>
  Array.isArray(value) ? value.map(convert) : convert(value)

export class Notation {
  private readonly prefix: string
  private readonly baseMs: number
  private readonly ids: Array<string>
  private readonly epoch: { readonly v: number; readonly c: number }

  /** `context` is that of the sequence's first region. */
  constructor(prefix: string, baseMs: number, context: Fields) {
    this.prefix = prefix
    this.baseMs = baseMs
    this.ids = ["region_id", "peer.id", "peer.store_id"].map((path) => valueAt<string>(context, path))
    this.epoch = {
      v: Number(valueAt(context, "region_epoch.version")),
      c: Number(valueAt(context, "region_epoch.conf_ver"))
    }
  }

  parse(type: MessageType, recorded: Fields): Fields {
    const entries = Object.entries(recorded).map(([name, value]) => {
      const field = type.fields[name]
      if (field === undefined) throw new Error(`${type.name} has no field ${name}`)
      return [name, mapEach(value, (item) => this.parseValue(field, item))]
    })
    return Object.fromEntries(entries)
  }

  format(type: MessageType, reply: Fields): Fields {
    if ("grpc_error" in reply) return reply
    if ("region" in reply && !this.isOwnRegion(reply["region"])) return { region: "<other>" }
    const formatted: Record<string, unknown> = {}
    for (const field of type.fieldsArray) {
      const { id, name } = field
      const value = reply[name]
      if (value === undefined || id >= ownFieldNumberMin || unrecorded.has(name)) continue
      const own = name === "current_regions" ? (value as Array<Fields>).filter((one) => this.isOwnRegion(one)) : value
      formatted[name] = mapEach(own, (item) => this.formatValue(field, item))
    }
    return formatted
  }

  private parseValue(field: Field, value: unknown): unknown {
    const type = messageTypeOf(field)
    if (type !== undefined) return this.parse(type, value as Fields)
    if (typeof value !== "string") return value
    if (field.type === "bytes") return parseKey(this.prefix, value)
    if (field.type !== "uint64") return value
    if (value === "max") return String(uint64Max)
    const [sign, number] = [value[0], Number(value.slice(1))]
    if (sign === "@") return String(composeTimestamp(this.baseMs + Math.floor(number / 1_000), number % 1_000))
    if (sign === "v" || sign === "c") return this.epoch[sign] + number
    if (sign === "#" && number < this.ids.length) return this.ids[number]
    throw new Error(`${field.name} has the unknown value ${value}`)
  }

  private formatValue(field: Field, value: unknown): unknown {
    const type = messageTypeOf(field)
    if (type !== undefined) return this.format(type, value as Fields)
    if (field.type === "bytes") return formatKey(this.prefix, Buffer.from(value as string, "base64"))
    if (!field.type.endsWith("int64")) return value
    if (field.parent?.name === "RegionEpoch") {
      const sign = field.name === "version" ? "v" : "c"
      return `${sign}${Number(value) - this.epoch[sign]}`
    }
    return idField.test(field.name) ? this.formatId(value as string) : this.formatNumber(BigInt(value as string))
  }

  private formatId(id: string): string | number {
    if (Number(id) >= inventedIdMin) return Number(id)
    if (!this.ids.includes(id)) this.ids.push(id)
    return `#${this.ids.indexOf(id)}`
  }

  private formatNumber(number: bigint): string | number {
    if (number === uint64Max) return "max"
    if (number < timestampMin) return Number(number)
    const ms = Number(number >> logicalBits) - this.baseMs
    return ms < 0 ? "@before" : `@${ms * 1_000 + Number(number % 2n ** logicalBits)}`
  }

  private isOwnRegion(region: unknown): boolean {
    const startKey = Buffer.from(valueAt<string | undefined>(region, "start_key") ?? "", "base64")
    return valueAt<string>(region, "id") === this.ids[0] || /^\^?~./.test(formatKey(this.prefix, startKey))
  }
}

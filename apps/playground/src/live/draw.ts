/**
 * The cluster as lines for a terminal of a given size: the stores with their part of each region, the regions with their keys, and
 * what happened last. If not all regions fit, those that changed last are shown.
 */
import { compareBytes, parseKeyText } from "@reefkv/wire"
import type { Cluster, Region, Store } from "./ClusterWatch.ts"
import { cell, cut, type Style, size, storeStyle, styled } from "./text.ts"

export interface Frame {
  readonly columns: number
  readonly rows: number
  /** The last lines, such as a progress bar and the address of the dashboard. */
  readonly footer: ReadonlyArray<string>
}

type Peer = Region["peers"][number]

const marks = { leader: "●", voter: "○", learner: "◌", down: "✕" } as const
const legend = `${marks.leader} leader   ${marks.voter} follower   ${marks.learner} learner (does not vote yet)   ${marks.down} does not answer`

const columnGap = 3
const besideWidthMin = 96
const eventsMin = 3

export const draw = (cluster: Cluster, frame: Frame): ReadonlyArray<string> => {
  const stores = cluster.stores.filter(({ state }) => state !== "tombstone")
  const regions = inKeyOrder(cluster.regions.values())
  const width = frame.columns - 1
  const head = [
    headline(cluster, stores, regions, width),
    ...memberLines(cluster, width),
    "",
    ...storeLines(stores, regions, width),
    ""
  ]
  const foot = [styled("dim", cut(legend, width)), ...frame.footer]
  // The terminal would scroll if the last row were used.
  const room = Math.max(0, frame.rows - 1 - head.length - foot.length)
  const table = regionLines(cluster, stores, regions, width, Math.max(0, room - eventsMin - 1))
  const events = eventLines(cluster, width, Math.max(0, room - table.length - 1))
  return [...head, ...table, ...(events.length === 0 ? [] : ["", ...events]), ...foot].slice(-(frame.rows - 1))
}

const inKeyOrder = (regions: Iterable<Region>): ReadonlyArray<Region> =>
  Array.from(regions, (region) => ({ region, key: parseKeyText(region.order ?? region.start) }))
    .sort((a, b) => compareBytes(a.key, b.key))
    .map(({ region }) => region)

const counted = (count: number, what: string): string => `${count} ${what}${count === 1 ? "" : "s"}`

const headline = (
  { problems }: Cluster,
  stores: ReadonlyArray<Store>,
  regions: ReadonlyArray<Region>,
  width: number
): string => {
  const bytes = regions.reduce((sum, region) => sum + region.bytes, 0)
  const title = `${counted(stores.length, "store")}, ${counted(regions.length, "region")}, ~${size(bytes)}`
  const [first] = problems
  const left = width - "ReefKV  ".length - title.length - columnGap
  const state = cut(first?.text ?? "all is well", Math.max(0, left))
  const style: Style = first === undefined ? "green" : first.severity === "critical" ? "red" : "yellow"
  return `${styled("bold", "ReefKV")}  ${title}${" ".repeat(columnGap)}${styled(style, state)}`
}

const memberLines = ({ members }: Cluster, width: number): ReadonlyArray<string> => {
  const texts = members.map(({ isSilent, name, role }) => `${name} ${isSilent ? "silent" : role}`)
  return members.length < 2 ? [] : [cut(texts.join(", "), width)]
}

const mark = (region: Region, peer: Peer | undefined, store: Store, style: Style): string => {
  if (peer === undefined) return " "
  if (peer.health === "down" || store.liveness !== "alive") return styled("red", marks.down)
  if (region.leaderStoreId === peer.storeId) return styled(style, marks.leader)
  return styled(style, peer.role === "voter" || peer.role === "demoting" ? marks.voter : marks.learner)
}
const peerOn = (region: Region, store: Store): Peer | undefined =>
  region.peers.find(({ storeId }) => storeId === store.id)

const storeLines = (
  stores: ReadonlyArray<Store>,
  regions: ReadonlyArray<Region>,
  width: number
): ReadonlyArray<string> => {
  const hasAddress = width >= 110
  const columns = (
    id: string,
    address: string,
    leaders: string,
    peers: string,
    used: string,
    written: string
  ): string =>
    [
      cell(id, -5),
      ...(hasAddress ? [cell(address, 15)] : []),
      cell(leaders, -7),
      cell(peers, -7),
      cell(used, -8),
      cell(written, -9)
    ].join("  ")
  const head = columns("store", "address", "leaders", "regions", "disk", "writes/s")
  const room = width - head.length - columnGap
  // Regions that do not fit are left out evenly, so that the row still spans all keys.
  const shown =
    regions.length <= room
      ? regions
      : Array.from({ length: room }, (_, i) => regions[Math.floor((i * regions.length) / room)]!)
  return [
    styled("dim", `${head}${" ".repeat(columnGap)}${cut("the regions, in key order", room)}`),
    ...stores.map((store, position) => {
      const row = columns(
        String(store.id),
        store.address,
        String(store.leaders),
        String(store.peers),
        size(store.usedBytes),
        size(store.writeBytesRate)
      )
      const cells = shown.map((region) => mark(region, peerOn(region, store), store, storeStyle(position))).join("")
      return `${styled(storeStyle(position), row)}${" ".repeat(columnGap)}${cells}`
    })
  ]
}

const regionLines = (
  { changedAt }: Cluster,
  stores: ReadonlyArray<Store>,
  regions: ReadonlyArray<Region>,
  width: number,
  room: number
): ReadonlyArray<string> => {
  const idWidth = 6
  const sizeWidth = 8
  const markWidth = Math.max(...stores.map(({ id }) => String(id).length), 1) + 1
  const marksWidth = stores.length * markWidth
  const rowsMax = room - 1
  if (rowsMax < 1) return []
  // Side by side only if they do not fit below each other.
  const besideMax = Math.max(1, Math.floor((width + columnGap) / besideWidthMin))
  const beside = Math.min(besideMax, Math.max(1, Math.ceil(regions.length / rowsMax)))
  const each = Math.floor((width + columnGap) / beside) - columnGap
  const keyWidth = Math.max(6, Math.floor((each - idWidth - sizeWidth - marksWidth - 9) / 2))
  const fits = regions.length <= rowsMax * beside
  const count = fits ? regions.length : (rowsMax - 1) * beside
  const latest = new Set(
    fits
      ? regions
      : [...regions].sort((a, b) => (changedAt.get(b.id) ?? 0) - (changedAt.get(a.id) ?? 0)).slice(0, count)
  )
  const line = (id: string, start: string, end: string, bytes: string): string =>
    [cell(id, -idWidth), cell(start, keyWidth), cell(end, keyWidth), cell(bytes, -sizeWidth)].join("  ")
  const entries = regions
    .filter((region) => latest.has(region))
    .map((region) => {
      const own = stores
        .map(
          (store, position) =>
            " ".repeat(markWidth - 1) + mark(region, peerOn(region, store), store, storeStyle(position))
        )
        .join("")
      return `${line(String(region.id), region.start || "first key", region.end || "last key", size(region.bytes))}  ${own} `
    })
  const perColumn = Math.ceil(entries.length / beside)
  const gap = " ".repeat(columnGap)
  const heading = `${line("region", "from", "up to", "~size")}  ${stores.map(({ id }) => cell(String(id), -markWidth)).join("")}`
  const lines = Array.from({ length: perColumn }, (_, row) =>
    Array.from({ length: beside }, (_, column) => entries[column * perColumn + row] ?? "")
      .filter((entry) => entry !== "")
      .join(gap)
  )
  return [
    styled("dim", Array.from({ length: Math.min(beside, Math.max(1, entries.length)) }, () => heading).join(gap)),
    ...lines,
    ...(fits
      ? []
      : [styled("dim", `${" ".repeat(idWidth)}  and ${regions.length - entries.length} more, changed less recently`)])
  ]
}

/** The cause of the last split stays visible, because the elections of the new regions would displace it at once. */
const lastEvents = (events: Cluster["events"], room: number): Cluster["events"] => {
  const last = room <= 0 ? [] : events.slice(-room)
  const split = events.findLast(({ type }) => type === "SplitAsked")
  if (split === undefined || last.includes(split) || last.length < 2 || last[0]?.level !== "info") return last
  return [split, ...last.slice(1)]
}

const eventLines = ({ events }: Cluster, width: number, room: number): ReadonlyArray<string> =>
  lastEvents(events, room).map(({ atMs, level, text }) => {
    const time = new Date(atMs).toTimeString().slice(0, 8)
    const shown = cut(text, width - time.length - 2)
    return `${styled("dim", time)}  ${level === "info" ? shown : styled(level === "error" ? "red" : "yellow", shown)}`
  })

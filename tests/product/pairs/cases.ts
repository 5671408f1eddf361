/**
 * The cases and their names. `guest:backup+lists+jobs` runs these features at the same time, with small data.
 * `guest:lists+load:above:database/store/read.pageEntriesMax` gives the first feature a size beside a threshold.
 * A name says all about its case, so any features can be named, for example two of those that have failed together.
 */
import { features } from "./features/all.ts"
import { laneNames } from "./Model.ts"
import { isOfBytes, type Position, positionsOf, sizeAt, thresholds } from "./thresholds.ts"
import { type Way, wayNames } from "./ways.ts"

export interface Case {
  readonly way: Way
  /** Of the features. */
  readonly names: ReadonlyArray<string>
  readonly size?: { readonly position: Position; readonly threshold: string }
}

export const nameOf = ({ names, size, way }: Case): string =>
  [way, names.join("+"), ...(size === undefined ? [] : [size.position, size.threshold])].join(":")

export const caseOf = (name: string): Case => {
  const [way, joined = "", position, threshold = ""] = name.split(":") as [Way, string?, Position?, string?]
  const names = joined.split("+")
  const [unit, ...sized] = thresholds[threshold] ?? []
  const areKnown = names.length <= laneNames.length && names.every((feature) => Object.hasOwn(features, feature))
  const isSize = position === undefined || (unit && positionsOf(unit).includes(position) && sized.includes(names[0]!))
  if (!wayNames.includes(way) || !areKnown || !isSize)
    throw new Error(`${name} is not the name of a case; --list prints the names`)
  return { way, names, ...(position && { size: { position, threshold } }) }
}

export const needsArchive = ({ names }: Case): boolean => names.some((name) => features[name]!.needsArchive === true)

export const needsEmptyDatabase = ({ names }: Case): boolean => features[names[0]!]!.inEmptyDatabase !== undefined

const alone = Object.keys(features).filter((name) => features[name]!.inEmptyDatabase !== undefined)
export const paired = Object.keys(features).filter((name) => !alone.includes(name))

const shuffled = <Item>(items: ReadonlyArray<Item>, salt: string, name: (item: Item) => string = String): Array<Item> =>
  items
    .map((item) => ({ item, rank: Bun.hash.murmur32v3(`${salt} ${name(item)}`) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item)

/**
 * Groups in which every feature meets every other, and itself. Seven features at once are 21 pairs for the cost of about
 * four. A group takes the feature that adds the most missing pairs, and of several the one that lacks the most.
 */
const coveringGroups = (salt: string): Array<Array<string>> => {
  const order = shuffled(paired, salt)
  const missing = new Map(order.map((name) => [name, new Set(order)]))
  const groups: Array<Array<string>> = []
  while (missing.values().some(({ size }) => size > 0)) {
    const group: Array<string> = []
    while (group.length < laneNames.length) {
      const gains = order.map((name) => missing.get(name)!.intersection(new Set(group)).size)
      if (group.length > 0 && Math.max(...gains) === 0) break
      const ranks = order.map((name, at) => gains[at]! * (order.length + 1) + missing.get(name)!.size)
      const best = order[ranks.indexOf(Math.max(...ranks))]!
      for (const other of group) {
        missing.get(best)!.delete(other)
        missing.get(other)!.delete(best)
      }
      group.push(best)
    }
    groups.push(group)
  }
  return groups
}

/** A constant whose name begins like this is not reached on the other ways. */
const waysByPrefix: Readonly<Record<string, ReadonlyArray<Way>>> = {
  "rpc/grpc/": ["one-node", "three-nodes"],
  "server/": ["three-nodes"],
  // The rows must be in the file, and a case can flush only the engine of its own process.
  "engine-sqlite/": ["owner"],
  "client/store/": ["one-node", "three-nodes"],
  "client/routing/runBatch.EMBEDDED_": ["memory", "owner"]
}

/**
 * Large cases are expensive, so the seed chooses one way for each threshold. A limit of bytes also runs in a guest,
 * which is the cheapest way whose messages are cut into frames.
 */
const waysOf = (threshold: string, salt: string): ReadonlyArray<Way> => {
  const possible = Object.entries(waysByPrefix).find(([prefix]) => threshold.startsWith(prefix))?.[1] ?? wayNames
  const [drawn] = shuffled(possible, `${salt} ${threshold}`)
  return possible.filter((way) => way === drawn || (way === "guest" && isOfBytes(thresholds[threshold]![0])))
}

/** The seed chooses the partner of each. It needs no archive, whose restores would repeat all earlier large writes. */
const sizedCases = (seed: number): Array<Case> => {
  const partners = paired.filter((name) => !features[name]!.needsArchive)
  return Object.entries(thresholds).flatMap(([threshold, [unit, ...sized]]) =>
    sized
      .filter((name) => name in features)
      .flatMap((name) =>
        waysOf(threshold, `${seed} ${name}`).flatMap((way) =>
          positionsOf(unit).map((position): Case => {
            const [partner] = shuffled(partners, `${seed} ${way} ${name} ${position} ${threshold}`)
            // Large messages must also meet small ones on their connection, whichever partner was drawn.
            return {
              way,
              names: [name, partner!, ...(isOfBytes(unit) ? ["read-loop"] : [])],
              size: { position, threshold }
            }
          })
        )
      )
  )
}

const casesAlone = (way: Way): Array<Case> => alone.map((name) => ({ way, names: [name, "lists"] }))

/** Every pair of features on every way, and both sides of every threshold. */
export const allCases = (seed: number): Array<Case> => [
  ...wayNames.flatMap((way) => [
    ...casesAlone(way),
    ...coveringGroups(`${seed} ${way}`).map((names) => ({ way, names }))
  ]),
  ...sizedCases(seed)
]

const sampledItemsMax = 600

/** Keeps the cost of the sample about the same for all seeds. */
const isCheap = (one: Case): boolean =>
  one.names.every((name) => cheapestWayOf(name) === undefined) &&
  !needsEmptyDatabase(one) &&
  sizeAt(one.size!.threshold, one.size!.position).count <= sampledItemsMax

/** A database in memory has the cheapest archive, and an owner waits for no leases. */
const cheapestWayOf = (name: string): Way | undefined =>
  features[name]!.needsArchive ? "memory" : features[name]!.waitsForLeases ? "owner" : undefined

/**
 * Every feature and every way. The seed divides the features among the ways, each of which opens one database. A guest
 * also runs the restore, and one size beside a threshold.
 */
export const sampleOf = (seed: number): Array<Case> => {
  const groups = wayNames.map((way) => ({ way, names: paired.filter((name) => cheapestWayOf(name) === way) }))
  for (const name of shuffled(paired, `${seed}`).filter((name) => cheapestWayOf(name) === undefined))
    groups.reduce((a, b) => (b.names.length < a.names.length ? b : a)).names.push(name)
  const sized = sizedCases(seed).filter((one) => one.way === "guest" && isCheap(one))
  return [...casesAlone("guest"), ...groups, shuffled(sized, `${seed}`, nameOf)[0]!]
}

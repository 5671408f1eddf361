/** A command of the console, and how its words are read. A refusal is an Error with a sentence for the person who typed it. */
import type { SimStore } from "@reefkv/sim"
import type { Lab } from "../Lab.ts"
import type { Until } from "../protocol.ts"

export interface Command {
  readonly name: string
  readonly usage: string
  readonly what: string
  /** While the cluster is paused, time goes on so long for the command. Without it, the command takes effect at once. */
  readonly until?: Until
  readonly run: (lab: Lab, args: ReadonlyArray<string>) => void
}

export const refuse = (text: string): never => {
  throw new Error(text)
}
export const wholeOf = (text: string | undefined, what: string, max: number): number => {
  const value = Number(text)
  return text !== undefined && Number.isInteger(value) && value >= 0 && value <= max
    ? value
    : refuse(`expected ${what}, got ${text === undefined ? "nothing" : `"${text}"`}`)
}

/** Stores by what they are now, for tours and links. */
const byState: Readonly<Record<string, (lab: Lab) => SimStore | undefined>> = {
  /** Leads the first region. */
  leader: ({ cluster }) => cluster.leaderOf(firstRegion(cluster)?.id ?? 0)?.store,
  /** Has another replica of it. */
  follower: (lab) => {
    const leader = byState["leader"]?.(lab)
    const peers = firstRegion(lab.cluster)?.peers ?? []
    return lab.cluster.storeOf(peers.find(({ storeId }) => storeId !== leader?.storeId)?.storeId ?? 0)
  },
  dead: ({ cluster }) => cluster.stores.find(({ host, wanted }) => wanted && host.phase === "down"),
  lonely: (lab) => lab.cluster.stores.find((store) => lab.isCut(store))
}
const firstRegion = (cluster: Lab["cluster"]) => cluster.knownRegions().find(({ startKey }) => startKey.length === 0)

export const storeOf = (lab: Lab, word: string | undefined): SimStore => {
  const find = byState[word ?? ""]
  if (find !== undefined) return find(lab) ?? refuse(`no store matches "${word}" now`)
  const id = wholeOf(word, `the id of a store, or one of ${Object.keys(byState).join(", ")}`, Number.MAX_SAFE_INTEGER)
  return lab.cluster.storeOf(id) ?? refuse(`there is no store ${id}`)
}

/**
 * Gives a cluster a random past, begins a change of one region, and destroys most voters of that region at a random
 * moment of the change. Some stores do not learn what is committed meanwhile, or get no entries at all.
 */
import type { SimStore } from "@reefkv/sim"
import { isInJointState, isVoter, metapb, whyNotMergeable } from "@reefkv/wire"
import { someTime, waitFor } from "../scenarios/aimed.ts"
import { Merging } from "../scenarios/merge/merging.ts"
import { addLearner, addVoter, bytesOf, change, peerOn, remove, type Steps, splitAt } from "../scenarios/steps.ts"
import { type Ledger, letters } from "./Ledger.ts"
import { destroy, removeLost } from "./runCommand.ts"

const { Learner, Voter } = metapb.PeerRole
/** The keys whose rows are damaged on purpose. The ledger does not know them. */
const damageKey = (letter: string): string => `${letter}/damaged`

const upAmong = (stores: ReadonlyArray<SimStore>): Array<SimStore> => stores.filter(({ host }) => host.isUp)
const mayStart = (s: Steps, letter: string): boolean => s.region(letter).startKey[0] !== bytesOf(letter)[0]

/** Moves the region's replica from one store to a running store that has none. */
const move = (s: Steps, key: string, from: SimStore, to = upAmong(s.spares(key))[0]): void => {
  if (to === undefined || peerOn(s.region(key), from) === undefined) return
  s.addCaughtUp(key, to)
  s.removePeer(key, from)
}

/** A letter in a neighbour of the key's region. */
const neighbourOf = (s: Steps, key: string): string | undefined => {
  const ids = letters.map((letter) => s.region(letter).id)
  const { id } = s.region(key)
  return s.rng
    .shuffle([letters[ids.indexOf(id) - 1], letters[ids.lastIndexOf(id) + 1]])
    .find((one) => one !== undefined)
}
const canMerge = (s: Steps, from: string, into: string): boolean =>
  whyNotMergeable(s.region(from), s.region(into), "V1") === undefined

/** Changes that a store misses while it is down. Each leaves it with an outdated replica. */
const missChanges = (s: Steps, key: string, away: SimStore): void => {
  const other = neighbourOf(s, key)
  const to = upAmong(s.spares(key))[0]
  if (other !== undefined && to !== undefined && canMerge(s, other, key) && s.rng.chance(0.6)) {
    const moved = s.rng.shuffle([key, other])
    for (const one of moved) move(s, one, away, to)
    const merging = new Merging(s, other, key)
    merging.orderUntil("the merge", () => merging.storesWithSource.length === 0)
    return
  }
  const at = s.rng.pick(letters)
  if (mayStart(s, at)) s.splitInto(at)
  for (const one of new Set([at, s.rng.pick(letters)])) move(s, one, s.rng.pick(s.membersOf(s.region(one))))
}

/** Enters a joint state, and returns false if the region's members allow none. */
const enterJoint = (s: Steps, key: string, away: SimStore | undefined): boolean => {
  const grows = away === undefined && s.rng.chance(0.6)
  const leaving = upAmong(s.followers(key))
  if (grows) for (const store of leaving) s.removePeer(key, store)
  const joining = upAmong(s.spares(key)).slice(0, grows ? 2 : s.rng.between(1, 2))
  if (joining.length === 0) return false
  const learners = joining.map((store) => s.addPeer(key, store, Learner))
  s.until("the learners have the data", () =>
    joining.every((one) => (s.status(one, s.region(key).id)?.appliedIndex ?? 0) > 0)
  )
  const changes = () => [
    ...learners.map((peer) => addVoter({ ...peer, role: Voter })),
    ...(grows ? [] : leaving.slice(0, joining.length)).map((store) =>
      addLearner({ ...peerOn(s.region(key), store)!, role: Learner })
    )
  ]
  s.mustAdmin("the joint state", key, () => change(...changes()), isInJointState)
  someTime(s, 0, 40)
  return true
}

/** Returns a function that sends the last change, without waiting for its end. */
const prepareChange = (s: Steps, key: string, away: SimStore | undefined): (() => void) => {
  const kind = s.rng.pick(["split", "split", "merge", "joint", "leave joint", "removal", "none"] as const)
  s.run.count(`during ${kind}`)
  const isJoint = (kind === "joint" || kind === "leave joint") && enterJoint(s, key, away)
  const { region, store } = s.leader(key)
  const other = neighbourOf(s, key)
  if (kind === "merge" && other !== undefined) {
    const merging = s.rng.chance(0.5) ? new Merging(s, key, other) : new Merging(s, other, key)
    return () => merging.order()
  }
  const inside = letters.filter((letter) => s.region(letter).id === region.id && mayStart(s, letter))
  const follower = peerOn(region, s.followers(key)[0] ?? store)!
  return () => {
    if (kind === "split" && inside.length > 0) s.ask(store, region, splitAt(s.rng.pick(inside)))
    else if (kind === "leave joint" && isJoint) s.ask(store, region, { type: "leaveJoint" })
    else if (kind === "removal") s.ask(store, region, change(remove(follower)))
  }
}

/** Damages a row of the store's replica. The scrub finds it, and the replica halts unless its region needs it. */
const damage = (s: Steps, store: SimStore, key: string): void => {
  if (store.disk.hasRotted || s.local(store, damageKey(key)) === undefined) return
  s.run.count("damagedReplicas")
  const row = bytesOf(damageKey(key))
  if (s.rng.chance(0.5)) store.disk.rotValue("default", row)
  else s.world.after(0, store.host, () => store.host.fork(store.disk.loseWrite("default", row, bytesOf("older"))))
  const before = s.countOf("PeerDamaged")
  waitFor(s, 400, () => s.countOf("PeerDamaged") > before)
}

/** Keeps news from some of the stores: either the commit index, or all messages. */
const delayNews = (s: Steps, stores: ReadonlyArray<SimStore>): void => {
  const commits = new Map(s.cluster.knownRegions().map(({ id }) => [id, s.leads(id)?.status.lastIndex ?? 0]))
  for (const store of stores) {
    const misses = s.rng.pick(["commits", "commits", "all", "nothing", "nothing"] as const)
    if (misses === "nothing") continue
    s.wires.lose(
      ({ message, regionId }, _from, to) =>
        to === store && (misses === "all" || (message?.commit ?? 0) > (commits.get(regionId) ?? 0))
    )
  }
}

/** Returns the destroyed stores that the scheduler still lists. */
export const destroyStores = (s: Steps, ledger: Ledger): ReadonlyArray<SimStore> => {
  const { rng } = s
  for (const letter of letters) s.put(damageKey(letter), "1")
  s.splitInto(...rng.shuffle(letters.slice(1)).slice(0, rng.between(1, 3)).sort())
  const key = rng.pick(letters)
  if (rng.chance(0.3)) move(s, key, rng.pick(s.membersOf(s.region(key))))
  const away = rng.chance(0.3) ? s.followers(key)[0] : undefined
  if (away !== undefined) {
    s.kill(away)
    missChanges(s, key, away)
  }
  const begin = prepareChange(s, key, away)
  const { region, store: leading } = s.leader(key)
  const voters = rng.shuffle(s.membersOf(region).filter((store) => isVoter(peerOn(region, store)!)))
  if (rng.chance(0.6)) voters.sort((a, b) => Number(b === leading) - Number(a === leading))
  const majority = Math.floor(voters.length / 2) + 1
  // A joint state can lose its quorum with fewer stores.
  const count = rng.chance(0.15) ? voters.length : isInJointState(region) ? rng.between(1, majority) : majority
  const others = s.stores.filter((store) => !voters.includes(store) && store !== away && rng.chance(0.15))
  const victims = [...voters.slice(0, count), ...others]
    .slice(0, s.cluster.runningStores.length - 1)
    .filter((one) => one.storeId !== 0)
  // One of the voters may have failed earlier: its store was removed, or its replica is damaged.
  const earlier = victims.length > 1 && rng.chance(0.4) ? victims.splice(1, 1)[0] : undefined
  if (earlier !== undefined && rng.chance(0.5)) damage(s, earlier, key)
  else if (earlier !== undefined) {
    destroy(s, earlier)
    s.forMs(s.cluster.options.scheduler.storeDisconnectedMs! + 100)
    removeLost(s, earlier)
    s.run.count("removedEarlier")
  }
  const survivors = upAmong(s.stores).filter((store) => !victims.includes(store))
  if (survivors.length > 0 && rng.chance(0.15)) damage(s, rng.pick(survivors), key)
  if (rng.chance(0.4)) ledger.stop()
  s.forMs(10)
  delayNews(s, survivors)
  begin()
  ledger.write(key)
  someTime(s, 0, rng.pick([8, 25, 60]))
  for (const store of victims) destroy(s, store)
  ledger.stop()
  s.wires.end()
  someTime(s, 0, 200)
  // The command needs all other stores.
  away?.start()
  return victims
}

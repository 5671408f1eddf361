/**
 * The steps of a life, from its seed alone: episodes in an order and with details by chance. The timing of the processes is not
 * planned, so a fault may need several runs of its seed.
 */
import { Rng } from "../../../packages/sim/src/world/Rng.ts"
import { slots } from "./Fleet.ts"
import { makeWrites } from "./randomWrites.ts"
import { spaces } from "./vocabulary.ts"

/** For each episode, what must have happened in it. Otherwise a life could pass without testing that. */
const requiredBy = {
  copy: ["split", "merge", "file is replaced"],
  collect: ["split", "merge", "file shrinks", "garbage collection"],
  killOwner: ["kill owner", "kill during a call", "write remind", "write cancel"],
  closeOwner: ["close owner", "close during a call"],
  killGuest: ["kill guest", "kill during a call"],
  restart: ["restart of all"],
  jobs: ["job of mails", "job of faxes", "job of ticks", "discard", "resend"],
  poison: ["job of imports"],
  timeout: ["refusal deadline"],
  audit: ["watch", "read of the past"],
  expire: ["expiry"],
  backup: ["backup", "restore"],
  deploys: ["deploy forwards", "deploy backwards", "indexed", "upgrade", "dropIndex", "downgrade"]
}
const requiredAlways = [
  ...["put", "insert", "putMany", "update", "delete", "add", "transfer", "swap"].map((type) => `write ${type}`),
  ...["taken", "exists", "abandoned"].map((reason) => `refusal ${reason}`)
]
export const episodeNames = Object.keys(requiredBy)

/** Leaving episodes out does not change the steps of the others. */
export const planOf = (seed: number, names: ReadonlyArray<string>) => {
  const rng = new Rng(`life ${seed}`)
  const random = makeWrites(rng)
  const times = (count: number, make) => Array.from({ length: count }, make)
  const maybe = (make) => (rng.chance(0.5) ? make() : undefined)
  const slot = () => rng.pick(slots)
  const how = () => rng.pick(["kill", "close"])
  const disturbance = () => ({ how: how(), who: rng.pick(["owner", "owner", "guest"]) })

  const writesOf = (list) => ({ type: "writes", writes: list.map((write) => ({ slot: slot(), write })) })
  const writes = (count = rng.between(8, 20)) => writesOf(times(count, () => random.any(rng.pick(spaces))))
  // One lane in each server makes only calls that must not be repeated.
  const lane = (space: number) =>
    space < slots.length ? times(16, () => random.swap(space)) : times(8, () => random.any(space))
  const storm = (disturbance?) => ({ type: "storm", disturbance, after: rng.between(3, 20), lanes: spaces.map(lane) })
  const traffic = () => (rng.chance(0.7) ? writes() : storm())

  const transfer = () => random.transfer({ isAbandoned: false, mail: { failures: 1 } })
  const reminders = (type: string) => writesOf(times(4, () => ({ type, cart: rng.below(4) })))
  const largeDelete = (batch: number, isRaw: boolean, way: string, afterwards = []) => [
    { type: "fill", batch, isRaw, slot: slot() },
    traffic(),
    { type: "purge", batch, isRaw, way, slot: slot() },
    ...afterwards,
    { type: "awaitSpace" }
  ]
  const episodes = {
    // The owner stays, and so has to go on with the file that it has replaced.
    copy: largeDelete(1, rng.chance(0.5), "copy"),
    collect: largeDelete(2, false, rng.pick(["pages", "vacuum", "copy"]), [storm(disturbance())]),
    killOwner: [reminders("remind"), storm({ how: "kill", who: "owner" }), reminders("cancel")],
    closeOwner: [storm({ how: "close", who: "owner" })],
    killGuest: [storm({ how: "kill", who: "guest" })],
    restart: [storm({ how: how(), who: "all" })],
    jobs: [
      writesOf([transfer(), ...times(2, () => ({ type: "sendFax", stamp: random.stamp() }))]),
      { ...storm(disturbance()), type: "work" },
      { type: "handleDead", slot: slot() },
      { ...storm(), type: "work" }
    ],
    poison: [{ type: "poison", slot: slot(), stamps: times(4, random.stamp) }],
    timeout: [writesOf([transfer(), { ...transfer(), type: "hang" }, transfer()])],
    audit: [
      { type: "beginAudit" },
      traffic(),
      // Here the auditor is a guest. After a takeover it can be the owner.
      { type: "readPast" },
      { type: "transactionOverTakeover", how: how(), transfer: transfer() },
      storm(disturbance()),
      { type: "readPast" },
      { type: "endAudit" }
    ],
    expire: [
      {
        type: "expire",
        slot: slot(),
        stamp: random.stamp(),
        ttlMs: rng.between(200, 1_500),
        disturbance: maybe(disturbance)
      }
    ],
    backup: [
      { type: "backup", slot: slot() },
      traffic(),
      { type: "backup", slot: slot(), isIncremental: rng.chance(0.7) },
      traffic(),
      { type: "restore", slot: slot() }
    ]
  }

  const deploy = (slot: number, version: number) => ({
    type: "deploy",
    slot,
    version,
    how: rng.chance(0.2) ? "kill" : "close"
  })
  const changeSchema = (change: string, slot: number) => ({
    ...storm(maybe(disturbance)),
    type: "changeSchema",
    change,
    slot
  })
  const [first, second, third] = rng.shuffle(slots)
  // These parts keep their order, and other episodes come between them. So those run with one, two and three versions.
  const deploys = [
    [deploy(first, 2), writes(), changeSchema("indexed", first)],
    [deploy(second, 3), writes(), traffic()],
    [
      deploy(first, 3),
      deploy(third, 3),
      changeSchema("upgrade", slot()),
      { type: "checkOldIsRefused" },
      changeSchema("dropIndex", slot())
    ],
    [changeSchema("downgrade", slot()), deploy(first, 1), deploy(third, 2), writes(), changeSchema("indexed", third)]
  ]
  const order = rng.shuffle([...Object.keys(episodes), ...deploys.map(() => "deploys")])
  const middle = order.filter((name) => names.includes(name)).flatMap((name) => episodes[name] ?? deploys.shift())
  return {
    steps: [writes(60), ...middle, writes()],
    required: [...requiredAlways, ...names.flatMap((name) => requiredBy[name])]
  }
}

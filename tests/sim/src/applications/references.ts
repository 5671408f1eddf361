/**
 * Tests references between collections. Three processes delete a few parent rows while also writing child rows that
 * refer to them. One process uses definitions without the references and their indexes. The checker reads only rows, so
 * it shares no code with the checks that a write performs.
 */
import { indexOf, join, packKey, rowsOf, shapeKey } from "@reefkv/database"
import { CollectionError, collection, type Database, unchecked } from "reefkv"
import type { Application, ApplicationRun } from "./Application.ts"
import { below, between, chance, oneOf, outcomeOf, sleep, untilDone } from "./calls.ts"

const callsPerProcess = 40
const teamCount = 2
const memberCount = 2

const teamOptions = { key: [Number], value: unchecked<{ visits: number; parent: number | null }>() } as const
const memberOptions = { key: [Number], value: unchecked<{ team: number | null }>() } as const
const logoOptions = { key: [Number], keyFields: ["team"], value: unchecked<{ team: number }>() } as const

const bare = {
  teams: collection("teams", teamOptions),
  members: collection("members", memberOptions),
  logos: collection("logos", logoOptions)
}
const teams = collection("teams", { ...teamOptions, index: ["parent"], references: [{ on: "parent", to: "self" }] })
const toTeam = [{ on: "team", to: teams }] as const
const declared = {
  teams,
  members: collection("members", { ...memberOptions, index: ["team"], references: toTeam, groupCommit: true }),
  logos: collection("logos", { ...logoOptions, references: toTeam })
}

const splitKeys = [
  ...Object.keys(bare).map((name) => rowsOf(name)),
  join(rowsOf("teams"), packKey([1])),
  indexOf("members", "team"),
  join(indexOf("members", "team"), packKey([1])),
  shapeKey("teams")
]

type Transaction = Parameters<Parameters<Database["transaction"]>[0]>[0]
type Scope = Pick<Transaction, "in">

const tablesOf = (scope: Scope, isDeclared: boolean) => ({
  teams: isDeclared ? scope.in(declared.teams) : scope.in(bare.teams),
  members: isDeclared ? scope.in(declared.members) : scope.in(bare.members),
  logos: isDeclared ? scope.in(declared.logos) : scope.in(bare.logos)
})

type Write = (tables: ReturnType<typeof tablesOf>, team: number, id: number) => Promise<unknown>

const writes: Readonly<Record<string, ReadonlyArray<Write>>> = {
  parentWrites: [
    ({ teams }, team) => teams.put(team, { visits: 0, parent: null }),
    ({ teams }, team) => teams.upsert(team, (row) => ({ visits: (row?.visits ?? 0) + 1, parent: null }))
  ],
  parentDeletes: [
    ({ teams }, team) => teams.delete(team),
    ({ teams }, team) => teams.deleteMany([team, teamCount]),
    ({ teams }, team) => teams.clear({ prefix: [team] }),
    ({ teams }, team) => teams.list({ prefix: [team] }).delete(),
    async ({ logos, members, teams }, team) => {
      for (const [key, row] of await members.list().toArray()) if (row.team === team) await members.delete(key)
      await logos.delete(team)
      await teams.delete(team)
    }
  ],
  childWrites: [
    ({ members }, team, id) => members.put(id, { team }),
    ({ members }, team, id) => members.put(id, { team }, { ttl: `${between(50, 1_000)}ms` }),
    ({ members }, team, id) => members.insert(id, { team }),
    ({ members }, team, id) => members.insertMany([[id, { team }]]),
    ({ members }, team, id) => members.upsert(id, () => ({ team })),
    ({ members }, team) => members.list().update(() => ({ team })),
    ({ members }, _team, id) => members.expire(id, null),
    ({ logos }, team) => logos.put(team, { team }),
    ({ teams }, team, id) => teams.patch(id, { parent: team })
  ],
  childDeletes: [({ members }) => members.clear(), ({ logos }) => logos.clear()]
}

const audit = async (run: ApplicationRun, db: Database): Promise<void> => {
  const view = db.snapshot()
  const [teams, members, logos] = await Promise.all([
    view.in(bare.teams).list().toArray(),
    view.in(bare.members).list().toArray(),
    view.in(bare.logos).list().toArray()
  ])
  const present = new Set(teams.map(([[id]]) => id))
  const check = (child: string, team: number | null): void => {
    if (team === null) return
    run.assert(present.has(team), `${child} is an orphan: teams[${team}] does not exist`)
    run.count("childrenChecked")
  }
  for (const [key, { parent }] of teams) check(`teams[${key}]`, parent)
  for (const [key, { team }] of members) check(`members[${key}]`, team)
  for (const [key, { team }] of logos) check(`logos[${key}]`, team)
}

const writeOnce = async (run: ApplicationRun, db: Database, isDeclared: boolean): Promise<void> => {
  const [kind, choices] = oneOf(Object.entries(writes))
  const [write, team, id] = [oneOf(choices), below(teamCount), below(memberCount)]
  const isolation = oneOf([undefined, "snapshot", "serializable"] as const)
  const isRacing = (kind === "parentDeletes" || kind === "childWrites") && chance(0.8)
  let hasPassed = false
  const body = async (tx: Transaction): Promise<void> => {
    await write(tablesOf(tx, isDeclared), team, id)
    // Sleep, so that a competing transaction can commit between the reference check of the call and the check at commit
    // time.
    if (!hasPassed && isRacing) await sleep(between(0, 600))
    hasPassed = true
  }
  try {
    const { happened } = await outcomeOf(() =>
      isolation === undefined ? write(tablesOf(db, isDeclared), team, id) : db.transaction(body, { isolation })
    )
    if (happened === "yes") run.count(kind)
  } catch (error) {
    if (!(error instanceof CollectionError && ["exists", "has-children", "missing-parent"].includes(error.reason)))
      throw error
    if (error.reason === "exists") return
    run.count(error.reason)
    if (!isDeclared) run.count("refusedWithoutDefinition")
    if (hasPassed) run.count(`${isolation}RacesLost`)
  }
}

export const references: Application = {
  name: "references",
  what: "deletes of parents race with writes of children, at both isolation levels; no snapshot has an orphan",
  plan: (run: ApplicationRun) => {
    const writer = (isDeclared: boolean) => {
      let done = 0
      const loop = async (db: Database): Promise<void> => {
        while (done++ < callsPerProcess) {
          await writeOnce(run, db, isDeclared)
          // Audit after every write, because a later write could hide an orphan.
          await outcomeOf(() => audit(run, db))
        }
      }
      return (db: Database) => Promise.all([loop(db), loop(db)])
    }
    const checkReferences = async (db: Database): Promise<void> => {
      const reports = await Promise.all([
        untilDone(() => db.checkReferences(declared.teams)),
        untilDone(() => db.checkReferences(declared.members)),
        untilDone(() => db.checkReferences(declared.logos))
      ])
      for (const { missing } of reports) run.assert(missing === 0, `checkReferences reports ${missing} orphans`)
    }
    return {
      leaseMs: run.rng.pick([500, 5_000]),
      // Split only in some runs, to cover both commit paths: within one region the store validates a transaction's
      // reads, and across regions the client does.
      splitKeys: run.rng.chance(0.7) ? splitKeys : [],
      setup: async (db) => {
        for (let id = 0; id < teamCount; id++) await db.in(teams).put(id, { visits: 0, parent: null })
        await checkReferences(db)
      },
      processes: { ada: writer(true), bob: writer(true), script: writer(false) },
      check: async (db) => {
        await untilDone(() => audit(run, db))
        await checkReferences(db)
      }
    }
  }
}

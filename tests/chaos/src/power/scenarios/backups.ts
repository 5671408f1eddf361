/** Backups, restores and exports whose target loses power. */
import { ok } from "node:assert"
import { cpSync, existsSync, readFileSync } from "node:fs"
import { ctl } from "./ctl.ts"
import { holds, serve } from "./embedded.ts"
import type { Acked, Check, Scenario, Scenarios, Step } from "./Scenario.ts"
import { items, itemsOf, type Shop, type ShopOptions, withShop } from "./Shop.ts"

const sourceItems = 200
const sourceRounds = 10

const rounds =
  (count: number): Acked =>
  (name) =>
    name.startsWith("order") ? count : 0

const verifyBackup = (from: string, acked: Acked): Promise<ReadonlyArray<number>> =>
  withShop({}, (shop) => shop.db.restore(from).then(() => shop.verify(acked)))

const fillSource: Step = ({ home }, ack) =>
  withShop({ directory: `${home}/source`, backup: { to: `${home}/archive`, restoreIfEmpty: true } }, async (shop) => {
    await shop.db.in(items).load(itemsOf(sourceItems))
    await shop.work(ack, sourceRounds)
  })

/** Fills the source and ends its backup, so that a program without the option `backup` may write to it. */
const fillPlainSource: Step = async (sandbox, ack) => {
  await fillSource(sandbox, ack)
  await ctl("--data", `${sandbox.home}/source`, "backup", `${sandbox.home}/archive`, "--forget")
}

const hasSource = async (shop: Shop): Promise<void> => {
  await shop.verify(rounds(sourceRounds))
  ok((await shop.db.in(items).count()) === sourceItems, "lost: restored rows")
}

const archivedIn = (root: string, restoreIfEmpty = true): ShopOptions => ({
  directory: `${root}/db`,
  backup: { to: `${root}/archive`, interval: "100ms", restoreIfEmpty }
})

/** Work that has finished unacknowledged may refuse its repetition. So a refusal counts only if `check` fails too. */
const afterRepeating = async (work: Promise<unknown> | undefined, check: () => Promise<unknown>): Promise<void> => {
  const refusal = await work?.then(() => undefined, String)
  await check().catch((error) => {
    throw refusal === undefined ? error : new Error(`${error}, after ${refusal}`)
  })
}

/** The archive alone restores whole transactions. The database continues the archive, and then both are equal. */
const continuous = ({ restoreIfEmpty }: { readonly restoreIfEmpty: boolean }): Scenario => {
  const step: Step = async ({ root }, ack) => {
    const lasts = await withShop(archivedIn(root, restoreIfEmpty), (shop) =>
      shop.work(ack, 10, { pauseMs: 100 }).then(() => shop.verify(rounds(0)))
    )
    ack("archived", Math.min(...lasts))
  }
  const check: Check = async ({ root }, acked) => {
    if (acked("archived")) await verifyBackup(`${root}/archive`, rounds(acked("archived")))
    const own = await withShop(archivedIn(root, restoreIfEmpty), async (shop) => {
      await shop.verify(acked)
      await shop.order(0)
      return shop.verify(acked)
    })
    ok(
      `${await verifyBackup(`${root}/archive`, rounds(0))}` === `${own}`,
      "lost: the archive does not follow the database"
    )
  }
  return { steps: [step, step], check, isSerial: true, share: 0.5 }
}

const restore = (root: string, home: string): Promise<void> => ctl("--data", `${root}/db`, "restore", `${home}/archive`)

const backUp = (root: string, home: string): Promise<unknown> =>
  withShop({ directory: `${home}/source` }, ({ db }) => db.backup(`${root}/backups/full`))

const writeFiles: Step = async ({ home, root }, ack) => {
  await backUp(root, home)
  ack("full")
  await withShop({ directory: `${home}/source` }, async (shop) => {
    await shop.work(() => {}, 2)
    await shop.db.backup(`${root}/backups/later`, { since: `${root}/backups/full` })
    ack("later")
  })
  await ctl("--data", `${home}/source`, "export", "--collection", "items", `${root}/items.jsonl`)
  ack("export")
}

const checkFiles: Check = async ({ home, root }, acked) => {
  if (acked("export") || existsSync(`${root}/items.jsonl`)) {
    ok(readFileSync(`${root}/items.jsonl`, "utf8").match(/}\n/g)?.length === sourceItems, "lost: exported rows")
  }
  if (acked("later")) return verifyBackup(`${root}/backups/later`, rounds(sourceRounds + 2))
  return afterRepeating(acked("full") ? undefined : backUp(root, home), () =>
    verifyBackup(`${root}/backups/full`, rounds(sourceRounds))
  )
}

export const backups: Scenarios = {
  continuous: continuous({ restoreIfEmpty: false }),
  handover: continuous({ restoreIfEmpty: true }),
  files: { setup: fillPlainSource, steps: [writeFiles], check: checkFiles, isSerial: true },
  restore: {
    setup: fillSource,
    steps: [({ home, root }, ack) => restore(root, home).then(() => ack("restored"))],
    check: (sandbox, acked) =>
      afterRepeating(acked("restored") ? undefined : restore(sandbox.root, sandbox.home), () =>
        holds({}, hasSource)(sandbox, acked)
      ),
    isSerial: true,
    share: 0.5
  },
  "restore-if-empty": {
    setup: (sandbox, ack) =>
      fillSource(sandbox, ack).then(() =>
        cpSync(`${sandbox.home}/archive`, `${sandbox.root}/archive`, { recursive: true })
      ),
    steps: [(sandbox, ack) => serve(2, archivedIn(sandbox.root))(sandbox, ack)],
    check: (sandbox, acked) => holds(archivedIn(sandbox.root), hasSource)(sandbox, acked)
  }
}

/** `backup declare-dead <archive> --database <id>`. It needs no cluster and no database. */
import type { Access } from "@reefkv/backup"
import { terminalLine } from "@reefkv/wire"
import { Effect } from "effect"
import { CtlError } from "../CtlError.ts"
import { backups } from "../openEndpoint.ts"
import { print } from "../root.ts"

export const declareDead = Effect.fnUntraced(function* (folder: string, database: string, access: Access) {
  const { declareDead, openContinuous } = yield* backups
  const archive = yield* openContinuous(folder, access)
  if (archive === undefined) return yield* new CtlError({ message: `${folder} holds no continuous backup` })
  const { dateMs, wasClosed } = yield* declareDead(archive, database)
  const until = new Date(dateMs).toISOString()
  yield* print({ folder, database, was_closed: wasClosed, until }, () =>
    terminalLine(
      `The database ${database} ${wasClosed ? "was already closed" : "is declared dead"}. A new database can restore ${archive.name} with the changes until ${until}, and continue it`
    )
  )
})

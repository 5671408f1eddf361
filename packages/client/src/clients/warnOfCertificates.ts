/** Warns before a client's certificates expire, because no server's status shows them. */
import type { Tls } from "@reefkv/rpc"
import { endWarnings } from "@reefkv/rpc"
import { terminalLine } from "@reefkv/wire"
import { Clock, Effect, type Scope } from "effect"

const lookEveryMs = 3_600_000

const printWarning = (message: string): void => process.emitWarning(terminalLine(`reefkv: ${message}`))

/** Warns at once, and then once a day until the scope closes or the files are renewed. */
export const warnOfCertificates = Effect.fnUntraced(function* (
  tls: Tls,
  warn: (message: string) => void = printWarning
): Effect.fn.Return<void, never, Scope.Scope> {
  let told: ReadonlyArray<string> = []
  const look = Effect.map(Clock.currentTimeMillis, (nowMs) => {
    const messages = endWarnings(tls.current(), nowMs).map(({ advice, text }) => `${text}. ${advice}`)
    for (const message of messages) if (!told.includes(message)) warn(message)
    told = messages
  })
  yield* look
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.sleep(lookEveryMs), look)))
})

/** Reads and writes keys, and shows the way that each request took. */
import type { KeyReply, KeyRequest } from "@reefkv/server/dashboard"
import { useState } from "react"
import { api, messageOf } from "../state/api.ts"
import { Answer } from "./Answer.tsx"
import { KeyForm } from "./KeyForm.tsx"
import { blank, type KeyDraft, requestOf } from "./request.ts"

interface Answered {
  readonly request: KeyRequest
  readonly reply: KeyReply
}

export const KeysView = () => {
  const [draft, setDraft] = useState<KeyDraft>({ op: "get", entries: [blank], isTransaction: undefined })
  const [busy, setBusy] = useState(false)
  const [answer, setAnswer] = useState<Answered>()
  const [error, setError] = useState("")
  const send = async (): Promise<void> => {
    const request = requestOf(draft)
    setBusy(true)
    setError("")
    try {
      const reply = await api.keys(request)
      setAnswer({ request, reply })
      setDraft((now) => ({ ...now, isTransaction: reply.startTs !== undefined }))
    } catch (failure) {
      setAnswer(undefined)
      setError(messageOf(failure))
    }
    setBusy(false)
  }
  return (
    <div className="columns near">
      <section aria-labelledby="keys">
        <h2 id="keys">Keys</h2>
        <KeyForm draft={draft} busy={busy} onChange={setDraft} onSend={send} />
      </section>
      <section aria-live="polite" aria-label="Answer">
        {error !== "" && <p className="refusal">{error}</p>}
        {answer && <Answer {...answer} />}
        {!answer && error === "" && (
          <p className="empty">
            The result appears here, with the steps of the request and the region and store that served it.
          </p>
        )}
      </section>
    </div>
  )
}

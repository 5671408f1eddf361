/** Reads and writes keys, and shows the way that each request took. */
import type { KeyReply } from "@reefkv/server"
import { useEffect, useRef, useState } from "react"
import { flushSync } from "react-dom"
import { Pending } from "../collections/parts.tsx"
import { listLink } from "../collections/route.ts"
import { api, BadRequest, messageOf } from "../state/api.ts"
import { open, partsOf, useHash } from "../state/route.ts"
import { type Answer as Outcome, useAnswer } from "../state/useAnswer.ts"
import { Answer } from "./Answer.tsx"
import { KeyForm } from "./KeyForm.tsx"
import { draftOf, isRead, type KeyDraft, linkOf, requestOf } from "./request.ts"

const readKeys = (hash: string): Promise<KeyReply> => {
  const { query } = partsOf(hash)
  return api.keys(requestOf(draftOf(query), query.get("from") ?? undefined))
}

/** Runs the get or the scan of an address, and tells `onKind` which kind of keys the cluster has searched. */
const Read = (props: {
  readonly hash: string
  readonly onKind: (isTransaction: boolean) => void
  readonly onEdit: (draft: KeyDraft) => void
}) => {
  const { hash, onEdit, onKind } = props
  const answer = useAnswer(readKeys, hash)
  const reply = answer.value
  const { query } = partsOf(hash)
  useEffect(() => {
    if (reply !== undefined) onKind(reply.startTs !== undefined)
  }, [reply, onKind])
  return reply ? (
    <Answer draft={draftOf(query)} reply={reply} isLaterPage={query.has("from")} onEdit={onEdit} />
  ) : (
    <Pending {...answer} />
  )
}

interface Written extends Outcome<KeyReply> {
  /** The collection or queue that owns a key of a refused write. */
  readonly collection?: string | undefined
}

const Refused = ({ collection, ...outcome }: Written) => (
  <>
    <Pending {...outcome} />
    {collection !== undefined && (
      <p className="pages">
        <a href={listLink(collection)}>
          Open <bdi>{collection}</bdi> in Collections
        </a>
      </p>
    )}
  </>
)

/** What the user has typed and written at one address. It ends when the browser goes to another address. */
interface Visit {
  readonly hash: string
  readonly draft: KeyDraft
  /** A write with neither a value nor an error is still running. */
  readonly write?: Written & { readonly draft: KeyDraft }
}

export const KeysView = () => {
  const hash = useHash()
  const { query } = partsOf(hash)
  const inAddress = draftOf(query)
  const [visit, setVisit] = useState<Visit>({ hash, draft: inAddress })
  if (visit.hash !== hash) setVisit({ hash, draft: inAddress })
  /** Counts the submissions, so that the same read can be repeated. */
  const [sends, setSends] = useState(0)
  /** The kind of the last answer, which the form shows until the user chooses a kind. */
  const [wasTransaction, setWasTransaction] = useState<boolean>()
  const { write } = visit
  const draft = { ...visit.draft, isTransaction: visit.draft.isTransaction ?? wasTransaction }
  const isWriting = write !== undefined && write.value === undefined && write.error === undefined

  const form = useRef<HTMLElement>(null)
  const edit = (next: KeyDraft): void => {
    // The value's field exists only after the form shows the put.
    flushSync(() => setVisit({ ...visit, draft: next }))
    form.current?.querySelector("textarea")?.focus()
  }
  const send = async (): Promise<void> => {
    open(linkOf(draft))
    setSends(sends + 1)
    if (isRead(draft)) return setVisit({ hash: location.hash, draft })
    const started = { draft }
    setVisit({ hash: location.hash, draft, write: started })
    const outcome: Written = await api.keys(requestOf(draft)).then(
      (value) => ({ value }),
      (failure: unknown) => ({
        error: messageOf(failure),
        collection: failure instanceof BadRequest ? failure.collection : undefined
      })
    )
    if (outcome.value !== undefined) setWasTransaction(outcome.value.startTs !== undefined)
    setVisit((now) => (now.write === started ? { ...now, write: { draft, ...outcome } } : now))
  }
  return (
    <div className="columns near">
      <section aria-labelledby="keys" ref={form}>
        <h2 id="keys">Keys</h2>
        <KeyForm
          draft={draft}
          busy={isWriting}
          onChange={(next) => setVisit({ ...visit, draft: next })}
          onSend={send}
        />
      </section>
      <section aria-live="polite" aria-label="Answer">
        {isWriting ? (
          <p className="empty">Writing …</p>
        ) : write?.value !== undefined ? (
          <Answer draft={write.draft} reply={write.value} isLaterPage={false} onEdit={edit} />
        ) : write !== undefined ? (
          <Refused {...write} />
        ) : isRead(inAddress) && query.has("key") ? (
          <Read key={sends} hash={hash} onKind={setWasTransaction} onEdit={edit} />
        ) : (
          <p className="empty">
            The result appears here, with the steps of the request and the region and store that served it.
          </p>
        )}
      </section>
    </div>
  )
}

import type { KeyPair, KeyReply } from "@reefkv/server"
import { useMemo } from "react"
import { duration, sentence } from "../parts/format.ts"
import { StepList } from "../parts/Steps.tsx"
import { StoreName } from "../parts/StoreName.tsx"
import { regionLink } from "../state/route.ts"
import { storiesOf } from "../state/stories.ts"
import { useCluster } from "../state/useLive.ts"
import { isRead, type KeyDraft, kindOf, linkOf } from "./request.ts"

/** A text field turns a carriage return into a line feed, so it cannot hold such a value either. */
const isEditable = ({ isInexact, value }: KeyPair): boolean => isInexact !== true && !value.includes("\r")

export const Answer = (props: {
  readonly draft: KeyDraft
  readonly reply: KeyReply
  readonly isLaterPage: boolean
  /** Fills the form with a put of a listed key. */
  readonly onEdit: (draft: KeyDraft) => void
}) => {
  const { draft, isLaterPage, onEdit, reply } = props
  const { stores } = useCluster()
  const isTransaction = reply.startTs !== undefined
  const other = kindOf(!isTransaction)
  return (
    <>
      <h2>{sentence(reply.summary)}</h2>
      {reply.isOfOtherKind && (
        <p className="pages">
          {draft.op === "scan" ? `This range has ${other} keys.` : `A ${other} key has this name.`}{" "}
          <a href={linkOf({ ...draft, op: isRead(draft) ? draft.op : "get", isTransaction: !isTransaction })}>
            Show the {other} {draft.op === "scan" ? "keys" : "key"}
          </a>
        </p>
      )}
      {reply.pairs.length > 0 && (
        <dl className="pairs">
          {reply.pairs.map((pair) => (
            <div key={pair.key}>
              <dt>{pair.key}</dt>
              <dd className="value">{pair.value}</dd>
              <dd>
                <button
                  type="button"
                  disabled={!isEditable(pair)}
                  title={isEditable(pair) ? undefined : "This value is too long for the form, or is not plain text."}
                  onClick={() =>
                    onEdit({ op: "put", entries: [{ key: pair.key, value: pair.value }], end: "", isTransaction })
                  }
                >
                  Edit
                </button>
              </dd>
            </div>
          ))}
        </dl>
      )}
      {(isLaterPage || reply.next !== undefined) && (
        <p className="pages">
          {isLaterPage && <a href={linkOf(draft)}>First page</a>}
          {reply.next !== undefined && <a href={linkOf(draft, reply.next)}>Next</a>}
        </p>
      )}
      <h3>
        Served by <a href={regionLink(reply.regionId)}>region {reply.regionId}</a> on{" "}
        <StoreName stores={stores} id={reply.storeId} />
      </h3>
      <ol className="steps">
        {reply.steps.map((step) => (
          <li key={step.text} className="done">
            {step.text} <span className="time">{duration(step.elapsedMs)}</span>
          </li>
        ))}
      </ol>
      {reply.startTs !== undefined && <TransactionSteps startTs={reply.startTs} />}
    </>
  )
}

/** What the stores did for it, as soon as their events are here. */
const TransactionSteps = ({ startTs }: { readonly startTs: string }) => {
  const { events } = useCluster()
  const story = useMemo(
    () => storiesOf(events.filter((event) => event.transaction?.startTs === startTs))[0],
    [events, startTs]
  )
  if (story === undefined) return null
  return (
    <>
      <h3>Steps of the transaction</h3>
      <StepList steps={story.steps} running={story.outcome === "running"} />
    </>
  )
}

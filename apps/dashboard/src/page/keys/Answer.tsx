import type { KeyReply } from "@reefkv/server"
import { useMemo } from "react"
import { counted, duration } from "../parts/format.ts"
import { StepList } from "../parts/Steps.tsx"
import { StoreName } from "../parts/StoreName.tsx"
import { regionLink } from "../state/route.ts"
import { storiesOf } from "../state/stories.ts"
import { useCluster } from "../state/useLive.ts"
import { isRead, type KeyDraft, kindOf, linkOf } from "./request.ts"

const headingOf = ({ op }: KeyDraft, { isMissing, next, pairs, startTs }: KeyReply): string => {
  const noun = `${kindOf(startTs !== undefined)} key`
  if (op === "put") return "Done"
  if (op === "delete") return isMissing ? `Nothing was deleted: no such ${noun}` : `Deleted the ${noun}`
  if (pairs.length === 0) return op === "get" ? `No such ${noun}` : `No ${noun}s in this range`
  return `${counted(pairs.length, noun)}${next === undefined ? "" : ", and more on the next page"}`
}

export const Answer = (props: {
  readonly draft: KeyDraft
  readonly reply: KeyReply
  readonly isLaterPage: boolean
}) => {
  const { draft, isLaterPage, reply } = props
  const { stores } = useCluster()
  const isTransaction = reply.startTs !== undefined
  const other = kindOf(!isTransaction)
  return (
    <>
      <h2>{headingOf(draft, reply)}</h2>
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
              <dd>{pair.value}</dd>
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

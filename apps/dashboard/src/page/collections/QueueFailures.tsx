/** The retries of a queue, and the groups that a failed or postponed message holds back. */
import type { QueueFailures } from "@reefkv/server"
import { age, sentence } from "../parts/format.ts"
import { Table } from "../parts/Table.tsx"
import { countText } from "./parts.tsx"
import { ChangeButton, PurgeButton } from "./queueChanges.tsx"
import { messageLink } from "./route.ts"

/** Fewer retries are ordinary, unless they fail repeatedly. `ctl status` has the same rule. */
const manyRetries = 5

export const hasFailures = ({ heldGroups, isFailing, retriesDue, retrying }: QueueFailures): boolean =>
  isFailing === true || heldGroups !== undefined || (retrying?.count ?? 0) + (retriesDue?.count ?? 0) >= manyRetries

export const retriesText = ({ isFailing, retriesDue, retrying }: QueueFailures): string =>
  [
    ...(isFailing ? ["jobs keep failing"] : []),
    ...(retrying?.count ? [`${countText(retrying)} waiting for a retry`] : []),
    ...(retriesDue?.count ? [`${countText(retriesDue)} due for a retry`] : [])
  ].join(", ")

export const Retries = (failures: QueueFailures) =>
  failures.retryError !== undefined && (
    <>
      <h3>Retries</h3>
      <p className="hint">{sentence(retriesText(failures))}. The most frequent error is:</p>
      <pre className="bad">{failures.retryError}</pre>
    </>
  )

export const HeldGroups = ({ failures, name }: { readonly name: string; readonly failures: QueueFailures }) => {
  const { heldGroupCount: all, heldGroups } = failures
  if (all === undefined || heldGroups === undefined) return null
  return (
    <section aria-label="Held groups">
      <h3>Held groups: {countText(all)}</h3>
      <p className="hint">
        Each of these groups is blocked by one message. Fix the cause and run the message now, or cancel it.
        {all.count > heldGroups.length &&
          ` The table shows the ${heldGroups.length} groups whose messages have had the most attempts.`}
      </p>
      <Table columns={["Group", "Message", "Cause", "Attempts", "Next attempt", "Actions"]}>
        {heldGroups.map(({ attempts, dueInMs, error = "postponed", group, id }) => (
          <tr key={group}>
            <th scope="row">
              <code title={group}>{group}</code>
            </th>
            <td>
              <code>
                <a href={messageLink(name, id)}>{id}</a>
              </code>
            </td>
            <td>
              <span className="error" title={error}>
                {error}
              </span>
            </td>
            <td>{attempts}</td>
            <td>{dueInMs === 0 ? "due now" : `in ${age(dueInMs)}`}</td>
            <td>
              <div className="changes">
                {dueInMs > 0 && <ChangeButton change={{ action: "runNow", queue: name, id }}>Run now</ChangeButton>}
                <ChangeButton change={{ action: "cancel", queue: name, id }}>Cancel the message</ChangeButton>
                <PurgeButton queue={name} group={group} />
              </div>
            </td>
          </tr>
        ))}
      </Table>
    </section>
  )
}

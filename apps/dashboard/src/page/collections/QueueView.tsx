/** A queue: how many messages are in each state, a page of those in one state, and its schedules. */
import type { MessageRow, MessageState, MessagesPage } from "@reefkv/server"
import type { SubmitEvent } from "react"
import { age, sentence } from "../parts/format.ts"
import { Table } from "../parts/Table.tsx"
import { api } from "../state/api.ts"
import { open, queryWith } from "../state/route.ts"
import { useAnswer } from "../state/useAnswer.ts"
import { messageStates } from "./messageStates.ts"
import { countText, Pages, Pending, Time, waitText } from "./parts.tsx"
import { HeldGroups, Retries } from "./QueueFailures.tsx"
import { ChangeButton, PurgeButton } from "./queueChanges.tsx"
import { listLink, messageLink } from "./route.ts"

const Messages = (props: {
  readonly name: string
  readonly state: MessageState
  readonly messages: ReadonlyArray<MessageRow>
}) => {
  const { messages, name, state } = props
  const hasErrors = messages.some(({ error }) => error !== undefined)
  const hasGroups = messages.some(({ group }) => group !== undefined)
  const timeColumns = state === "running" ? ["Process", "Started"] : [messageStates[state].time]
  return (
    <Table
      columns={[
        "Id",
        ...(hasGroups ? ["Group"] : []),
        ...(hasErrors ? ["Last error"] : []),
        "Attempts",
        ...timeColumns,
        "Value"
      ]}
    >
      {messages.map(
        ({
          attempts,
          due,
          error,
          failed,
          group,
          id,
          isDamaged,
          position,
          preview,
          process,
          rootCause,
          sent,
          started
        }) => (
          <tr key={position}>
            <th scope="row">
              <code>
                <a href={messageLink(name, id, position)}>{id}</a>
              </code>
              {isDamaged && <small className="bad">cannot be decoded</small>}
            </th>
            {hasGroups && (
              <td>
                <code title={group}>{group}</code>
              </td>
            )}
            {hasErrors && (
              <td>
                <span className="error" title={error}>
                  {error}
                </span>
                {rootCause !== undefined && (
                  <small className="error" title={rootCause}>
                    {rootCause}
                  </small>
                )}
              </td>
            )}
            <td>{attempts}</td>
            {state === "running" && (
              <td>
                <code>{process}</code>
              </td>
            )}
            <td>
              {(due ?? failed) === undefined && sent !== undefined && "sent "}
              <Time iso={state === "running" ? started : (due ?? failed ?? sent)} />
            </td>
            <td>
              <code title={preview}>{preview}</code>
            </td>
          </tr>
        )
      )}
    </Table>
  )
}

const Schedules = ({ hasMoreSchedules, schedules }: MessagesPage) =>
  schedules.length > 0 && (
    <>
      <h3>{hasMoreSchedules ? `The first ${schedules.length} schedules` : "Schedules"}</h3>
      <Table columns={["Name", "Cron", "Time zone", "Next", "Value"]}>
        {schedules.map(({ cron, name, next, preview, timeZone }) => (
          <tr key={name}>
            <th scope="row">
              <code>{name}</code>
            </th>
            <td>
              <code>{cron}</code>
            </td>
            <td>{timeZone}</td>
            <td>{next === undefined ? "never" : <Time iso={next} />}</td>
            <td>
              <code title={preview}>{preview}</code>
            </td>
          </tr>
        ))}
      </Table>
    </>
  )

const Progress = ({ name, page }: { readonly name: string; readonly page: MessagesPage }) => {
  const { oldestWaitingMs = 0, paused } = page
  return (
    <p className="changes">
      <ChangeButton change={{ action: paused ? "resume" : "pause", queue: name }}>
        {paused ? "Resume the queue" : "Pause the queue"}
      </ChangeButton>
      {paused && <span className="late">This queue is paused, so consumers take no messages.</span>}
      {oldestWaitingMs > 0 && <span>{sentence(waitText(page))}.</span>}
    </p>
  )
}

const Holders = ({ holders = [] }: MessagesPage) =>
  holders.length > 0 && (
    <>
      <h3>Handlers that block a group</h3>
      <p className="hint">A handler keeps its slot until it returns or its process ends.</p>
      <Table columns={["Id", "Group", "Process", "Running for"]}>
        {holders.map(({ group, id, isHung, process, runningMs }) => (
          <tr key={`${id} ${runningMs}`}>
            <th scope="row">
              <code>{id}</code>
            </th>
            <td>
              <code>{group}</code>
            </td>
            <td>
              <code>{process}</code>
            </td>
            <td>
              {age(runningMs)}
              {isHung && <b className="bad">, hung</b>}
            </td>
          </tr>
        ))}
      </Table>
    </>
  )

export const QueueView = ({ name, query }: { readonly name: string; readonly query: URLSearchParams }) => {
  const answer = useAnswer(api.messages, queryWith({ queue: name }, query))
  const page = answer.value
  const states = Object.keys(messageStates) as ReadonlyArray<MessageState>
  const state = states.find((one) => one === (query.get("state") ?? "waiting"))
  const isReversed = query.has("reverse")
  const find = (event: SubmitEvent<HTMLFormElement>): void => {
    event.preventDefault()
    open(messageLink(name, String(new FormData(event.currentTarget).get("id")).trim()))
  }
  return (
    <>
      <h2>{name}</h2>
      <ul className="states">
        {states.map((one) => (
          <li key={one}>
            <a href={listLink(name, { state: one })} aria-current={one === state ? "page" : undefined}>
              {messageStates[one].title}{" "}
              <b className={one === "dead" && page?.counts.dead.count ? "bad" : undefined}>
                {page ? countText(page.counts[one]) : "…"}
              </b>
            </a>
          </li>
        ))}
      </ul>
      {page?.paused !== undefined && <Progress name={name} page={page} />}
      {page && <Retries {...page} />}
      {page && <HeldGroups name={name} failures={page} />}
      {page && <Holders {...page} />}
      {page && <Schedules {...page} />}
      {state && <h3>{messageStates[state].title}</h3>}
      {state && <p className="hint">{messageStates[state].meaning}</p>}
      {state === "dead" && page !== undefined && page.counts.dead.count > 0 && (
        <p className="changes">
          <ChangeButton change={{ action: "resendAll", queue: name }}>Resend all</ChangeButton>
          <ChangeButton change={{ action: "discardAll", queue: name }}>Discard all</ChangeButton>
        </p>
      )}
      {(state === "waiting" || state === "delayed") && page !== undefined && page.counts[state].count > 0 && (
        <p className="changes">
          <PurgeButton key={state} queue={name} state={state} />
        </p>
      )}
      <form onSubmit={find}>
        <input name="id" aria-label="Id of a message" placeholder="id of a message" required autoComplete="off" />
        <button type="submit">Open</button>
        <a href={listLink(name, { state, reverse: isReversed ? undefined : "" })}>
          {isReversed ? "Show in ascending order" : "Show in descending order"}
        </a>
      </form>
      <Pending {...answer} />
      {page?.messages.length === 0 && (
        <p className="empty">{page.next === undefined ? "There are none." : "There are none on this page."}</p>
      )}
      {state && page && page.messages.length > 0 && <Messages name={name} state={state} messages={page.messages} />}
      <Pages name={name} query={query} page={page} />
    </>
  )
}

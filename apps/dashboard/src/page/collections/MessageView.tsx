/** One message or dead letter in full. */
import type { MessageDetail } from "@reefkv/server"
import { api } from "../state/api.ts"
import { queryWith } from "../state/route.ts"
import { useAnswer } from "../state/useAnswer.ts"
import { messageStates } from "./messageStates.ts"
import { Pending, Time, Value, versionText } from "./parts.tsx"
import { ChangeButton, PurgeButton } from "./queueChanges.tsx"
import { listLink } from "./route.ts"

const Remedies = ({ letter: { id, position }, queue }: { readonly letter: MessageDetail; readonly queue: string }) => (
  <p className="changes">
    <ChangeButton change={{ action: "resend", queue, id, position }}>Resend</ChangeButton>
    <ChangeButton change={{ action: "discard", queue, id, position }}>Discard</ChangeButton>
  </p>
)

const Failure = ({ causes = [], error, stack }: MessageDetail) => (
  <>
    {(stack ?? error) !== undefined && (
      <>
        <h3>Last error</h3>
        <pre className="bad">{stack ?? error}</pre>
      </>
    )}
    {causes.length > 0 && <h3>Caused by</h3>}
    {causes.map((cause, at) => (
      // biome-ignore lint/suspicious/noArrayIndexKey: causes may repeat, and a text has no state.
      <pre key={at}>{cause}</pre>
    ))}
  </>
)

export const MessageView = ({ name, query }: { readonly name: string; readonly query: URLSearchParams }) => {
  const answer = useAnswer(api.message, queryWith({ queue: name }, query))
  const message = answer.value
  return (
    <>
      <h2>
        <a href={listLink(name)}>{name}</a> /{" "}
        {message && (
          <>
            <a href={listLink(name, { state: message.state })}>{messageStates[message.state].title}</a> /{" "}
          </>
        )}
        <code>{query.get("id")}</code>
      </h2>
      <Pending {...answer} />
      {message && (
        <>
          <dl>
            <dt>Sent</dt>
            <dd>
              <Time iso={message.sent} />
            </dd>
            {(message.due ?? message.failed) !== undefined && (
              <>
                <dt>{messageStates[message.state].time}</dt>
                <dd>
                  <Time iso={message.due ?? message.failed} />
                </dd>
              </>
            )}
            {message.started !== undefined && (
              <>
                <dt>Started</dt>
                <dd>
                  <Time iso={message.started} />
                </dd>
              </>
            )}
            {message.process !== undefined && (
              <>
                <dt>Process</dt>
                <dd>{message.process}</dd>
              </>
            )}
            {message.priority !== undefined && (
              <>
                <dt>Priority</dt>
                <dd>{message.priority}</dd>
              </>
            )}
            {message.group !== undefined && (
              <>
                <dt>Group</dt>
                <dd>{message.group}</dd>
              </>
            )}
            <dt>Attempts</dt>
            <dd>{message.attempts}</dd>
            <dt>Version</dt>
            <dd>{versionText(message.version)}</dd>
          </dl>
          {message.state === "dead" && <Remedies queue={name} letter={message} />}
          {message.state !== "dead" && (
            <p className="changes">
              {message.state === "delayed" && (
                <ChangeButton change={{ action: "runNow", queue: name, id: message.id }}>Run now</ChangeButton>
              )}
              {message.state === "running" ? (
                <span>A running job cannot be cancelled.</span>
              ) : (
                <ChangeButton change={{ action: "cancel", queue: name, id: message.id }}>
                  Cancel the message
                </ChangeButton>
              )}
              {message.group !== undefined && <PurgeButton queue={name} group={message.group} />}
            </p>
          )}
          <Failure {...message} />
          <Value {...message} />
        </>
      )}
    </>
  )
}

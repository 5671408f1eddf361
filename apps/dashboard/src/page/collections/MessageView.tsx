/** One message or dead letter in full. */
import { api } from "../state/api.ts"
import { messageStates } from "./messageStates.ts"
import { Pending, Time, Value, versionText } from "./parts.tsx"
import { listLink, queryWith } from "./place.ts"
import { useAnswer } from "./useAnswer.ts"

const Remedies = ({ id }: { readonly id: string }) => (
  <>
    <h3>Resend or discard it</h3>
    <p className="hint">This page only reads. In your program, with the definition of this queue:</p>
    <pre>
      {`await db.in(queue).resend(${JSON.stringify(id)})   // sends it again, as new\n`}
      {`await db.in(queue).discard(${JSON.stringify(id)})  // deletes it`}
    </pre>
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
            {message.due !== undefined && (
              <>
                <dt>{messageStates[message.state].time}</dt>
                <dd>
                  <Time iso={message.due} />
                </dd>
              </>
            )}
            <dt>Attempts</dt>
            <dd>{message.attempts}</dd>
            <dt>Version</dt>
            <dd>{versionText(message.version)}</dd>
          </dl>
          {message.error !== undefined && (
            <>
              <h3>Last error</h3>
              <pre className="bad">{message.error}</pre>
            </>
          )}
          <Value {...message} />
          {message.state === "dead" && <Remedies id={message.id} />}
        </>
      )}
    </>
  )
}

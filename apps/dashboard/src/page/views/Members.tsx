/** The schedulers, and which of them leads. */
import { useCluster } from "../state/useLive.ts"

export const Members = () => {
  const { members = [] } = useCluster()
  if (members.length === 0) return null
  return (
    <section aria-labelledby="members">
      <h2 id="members" className="next">
        Schedulers
      </h2>
      <div className="scroll">
        <table>
          <thead>
            <tr>
              <th scope="col">Scheduler</th>
              <th scope="col" className="address">
                Address
              </th>
              <th scope="col">Role</th>
              <th scope="col">State</th>
            </tr>
          </thead>
          <tbody>
            {members.map(({ address, isSilent, name, role }) => (
              <tr key={name}>
                <td>{name}</td>
                <td className="address">
                  <code>{address}</code>
                </td>
                <td>{role === "leader" ? <strong>leader</strong> : role}</td>
                <td className={isSilent ? "bad" : ""}>{isSilent ? "silent" : "up"}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  )
}

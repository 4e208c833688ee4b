import { useState } from "preact/hooks";
import { Act, Dialog, change, preview } from "./actions";
import { deploymentPath, read, send } from "./api";
import { Waits, deedText } from "./cells";
import { Patch } from "./code";
import { Ago, Empty, Failure, Loading, Mark, Moment, Sender, counted } from "./parts";
import { useRead } from "./read";
import { deploymentHref } from "./route";
import type { Deployment, Plan, Revision } from "./types";

/** What differs between two revisions of a deployment. */
export function Difference({ name, from, to }: { name: string; from: number; to: number }) {
  const { value, error, retry } = useRead(async () => (await send(deploymentPath(name, "revisions", String(from), "diff") + "?to=" + to)).text(), [name, from, to]);
  if (value === null) return error ? <Failure error={error} retry={retry} /> : <Loading />;
  if (!value) return <p class="soft">The deployment is the same in both revisions; its package changed.</p>;
  return <Patch label={`From revision ${from} to ${to}`} text={value} />;
}

/** Every revision that is kept, the newest first, with what it changed and the way back to it. */
export function Revisions({ name, document }: { name: string; document: Deployment }) {
  const present = document.rollout_status?.revision ?? 0;
  const { value, error, retry } = useRead(async () => (await read<Revision[]>(deploymentPath(name, "revisions"))).body.reverse(), [name, document.resource_version]);
  const [open, setOpen] = useState(0);
  const [wanted, setWanted] = useState(0);
  if (!value) return error ? <Failure error={error} retry={retry} /> : <Loading />;
  if (value.length === 0) return <Empty>This deployment has no revision yet.</Empty>;
  return (
    <>
      {error && <Failure error={error} retry={retry} />}
      <ol class="revisions card" aria-label="Revisions">
        {value.map((r, i) => {
          const before = value[i + 1];
          return (
            <li key={r.revision}>
              <div class="revision">
                <strong>Revision {r.revision}</strong>
                {r.revision === present && <Mark look={{ word: "Current", sign: "info", tone: "busy" }} />}
                {r.rejected && <Mark look={{ word: "Rejected", sign: "cross", tone: "warn" }} />}
                <Moment at={r.created_at} />
                <Sender of={r} />
                <span class="what">
                  {whatChanged(r)}
                  <span class="soft">
                    {r.good_since && !r.provisional ? (
                      <>
                        {" "}
                        reached all its clusters <Ago at={r.good_since} /> ago
                      </>
                    ) : (
                      " never ran everywhere"
                    )}
                    {r.request_id && (
                      <>
                        , request <code>{r.request_id}</code>
                      </>
                    )}
                  </span>
                </span>
                <span class="buttons">
                  {before && (
                    <button type="button" aria-expanded={open === r.revision} onClick={() => setOpen(open === r.revision ? 0 : r.revision)}>
                      Diff
                    </button>
                  )}
                  {r.revision !== present && (
                    <Act kind="deployments" onClick={() => setWanted(r.revision)}>
                      Roll back…
                    </Act>
                  )}
                </span>
              </div>
              {open === r.revision && before && <Difference name={name} from={before.revision} to={r.revision} />}
            </li>
          );
        })}
      </ol>
      {wanted > 0 && <RollBack name={name} document={document} revision={wanted} close={() => setWanted(0)} />}
    </>
  );
}

function whatChanged(r: Revision): string {
  if (r.cause) return r.cause + ";";
  return r.changed ? `${r.changed} changed;` : r.revision === 1 ? "first revision;" : "planned again;";
}

/** Shows what a return would do, and makes it. Revision 0 leaves the choice to the server. */
export function RollBack({ name, document, revision, close }: { name: string; document: Deployment; revision: number; close: () => void }) {
  const wish = revision ? { revision } : {};
  const { value, error, retry } = useRead(() => preview<Plan>("POST", deploymentPath(name, "rollback"), wish), [name, revision]);
  const to = value?.revision ?? revision;
  const present = document.rollout_status?.revision ?? 0;
  return (
    <Dialog
      title={to ? `Roll back ${name} to revision ${to}` : `Roll back ${name} to an earlier revision`}
      command={`oprc-pm rollout undo ${name}${to ? ` --to-revision=${to}` : ""}`}
      close={close}
      ready={value !== null}
      act={{ name: `Roll back to revision ${to}`, kind: "deployments", run: () => change(deploymentPath(name), "rollback", document, { revision: to }) }}
    >
      {error && (error.status === 409 ? <p class="note">{error.message}</p> : <Failure error={error} retry={retry} />)}
      {error?.status === 409 && !revision && (
        <p>
          <a href={deploymentHref(name, "history")} onClick={close}>
            Choose a revision in the history
          </a>
        </p>
      )}
      {!value && !error && <Loading />}
      {value && (
        <>
          <Consequences plan={value} />
          {value.notice && <p class="note">{value.notice}</p>}
          {value.restores && <p class="note">The deployment keeps today's sites, and the overrides of those that were added since.</p>}
          {!value.waits && !value.message && (
            <p class="reason warn">
              <span>
                After this, changes to the class and the functions in package <strong>{document.package_name}</strong> do not reach this deployment until you apply the deployment's own file again.
              </span>
            </p>
          )}
          {present > 0 && present !== to && <Difference name={name} from={present} to={to} />}
        </>
      )}
    </Dialog>
  );
}

const mostDeeds = 8;

/** The planned changes to units. */
function Consequences({ plan }: { plan: Plan }) {
  const changes = (plan.changes ?? []).filter((c) => c.action !== "keep");
  return (
    <>
      {plan.message && <p class="note">{plan.message}</p>}
      {plan.shortfall && <p class="note">{plan.shortfall}</p>}
      <Waits plan={plan} />
      {changes.length === 0 ? (
        !plan.message && <p>No unit changes.</p>
      ) : (
        <ul>
          {changes.slice(0, mostDeeds).map((c) => (
            <li key={c.cluster + c.unit}>{deedText(c)}</li>
          ))}
          {changes.length > mostDeeds && <li>and {counted(changes.length - mostDeeds, "more change")}</li>}
        </ul>
      )}
    </>
  );
}

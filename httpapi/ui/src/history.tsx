import { useState } from "preact/hooks";
import { Act, Dialog, change, preview } from "./actions";
import { Refused, isMistake, useAllowed } from "./allow";
import { deploymentPath, read, send } from "./api";
import { Next, Waits, deedText } from "./cells";
import { Patch } from "./code";
import { groupOf, subjectOf } from "./group";
import { byName } from "./names";
import { Ago, Empty, Failure, Loading, Mark, Moment, Said, Sender, counted } from "./parts";
import { useRead } from "./read";
import { deploymentHref } from "./route";
import type { Deployment, Group, Plan, Revision } from "./types";

export const readRevisions = async (key: string): Promise<Revision[]> => (await read<Revision[]>(deploymentPath(key, "revisions"))).body;

const readDiff = async (key: string, from: number, to: number): Promise<string> => (await send(deploymentPath(key, "revisions", String(from), "diff") + "?to=" + to)).text();

/** What differs between two revisions of a deployment, or of each member of its group. */
export function Differences({ name, group, from, to }: { name: string; group: Group | undefined; from: number; to: number }) {
  if (!group) return <Difference name={name} from={from} to={to} />;
  return <>{group.members.map((key) => <MemberDifference key={key} name={key} from={from} to={to} />)}</>;
}

function Difference({ name, from, to }: { name: string; from: number; to: number }) {
  const { value, error, retry } = useRead(() => readDiff(name, from, to), [name, from, to]);
  if (value === null) return error ? <Failure error={error} retry={retry} /> : <Loading />;
  if (!value) return <p class="soft">The deployment is the same in both revisions; its package changed.</p>;
  return <Patch label={`From revision ${from} to ${to}`} text={value} />;
}

/** A revision of a group may lack a member. */
function MemberDifference({ name, from, to }: { name: string; from: number; to: number }) {
  const { value, error, retry } = useRead(async () => {
    const revisions = await readRevisions(name);
    const [had, has] = [from, to].map((number) => revisions.some((r) => r.revision === number && !r.withdrawn));
    if (had && has) return { patch: await readDiff(name, from, to), word: "does not change" };
    return { patch: "", word: has ? "is added" : had ? "is withdrawn" : "is in neither revision" };
  }, [name, from, to]);
  if (value === null) return error ? <Failure error={error} retry={retry} /> : <Loading />;
  if (!value.patch) return <p class="soft">{`${name} ${value.word}.`}</p>;
  return (
    <>
      <p class="soft">{`${name} changes:`}</p>
      <Patch label={`${name} from revision ${from} to ${to}`} text={value.patch} />
    </>
  );
}

/** Every revision that is kept, the newest first, with what it changed and the way back to it. */
export function Revisions({ name, document }: { name: string; document: Deployment }) {
  const present = document.rollout_status?.revision ?? 0;
  const { value, error, retry } = useRead(async () => (await readRevisions(name)).reverse(), [name, document.resource_version]);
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
          const isCommon = !!r.group && r.group.since === value[0]!.group?.since && before?.group?.since === r.group.since;
          return (
            <li key={r.revision}>
              <div class="revision">
                <strong>
                  Revision {r.revision}
                  {r.group && ` of group ${r.group.name}`}
                </strong>
                {r.revision === present && <Mark look={{ word: "Current", sign: "info", tone: "busy" }} />}
                {r.rejected && <Mark look={{ word: "Rejected", sign: "cross", tone: "warn" }} />}
                {r.withdrawn && <Mark look={{ word: "Withdrawn", sign: "info", tone: "warn" }} />}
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
                  {r.rejected?.cause && (
                    <Next>
                      <Said text={r.rejected.cause} />
                    </Next>
                  )}
                </span>
                <span class="buttons">
                  {before && (
                    <button type="button" aria-expanded={open === r.revision} onClick={() => setOpen(open === r.revision ? 0 : r.revision)}>
                      Diff
                    </button>
                  )}
                  {r.revision !== present && (
                    <Act kind="deployments" onClick={() => setWanted(r.revision)}>
                      {r.group && document.rollout?.group ? "Roll back group…" : "Roll back…"}
                    </Act>
                  )}
                </span>
              </div>
              {open === r.revision && before && <Differences name={name} group={isCommon ? groupOf(document) : undefined} from={before.revision} to={r.revision} />}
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
  const allowed = useAllowed();
  const path = allowed.on(deploymentPath(name, "rollback"));
  const { value, error, retry } = useRead(() => preview<Plan>("POST", path, wish), [path, revision]);
  const to = value?.revision ?? revision;
  const present = document.rollout_status?.revision ?? 0;
  const group = groupOf(document);
  const plans = value ? [value, ...(value.others ?? [])].sort((a, b) => byName(a.id, b.id)) : [];
  return (
    <Dialog
      title={`Roll back ${subjectOf(name, group)} to ${to ? `revision ${to}` : "an earlier revision"}`}
      command={`oprc-pm rollout undo ${name}${to ? ` --to-revision=${to}` : ""}`}
      close={close}
      ready={value !== null}
      act={{ name: `Roll back ${group ? "all members " : ""}to revision ${to}`, kind: "deployments", run: () => change(deploymentPath(name), allowed.on("rollback"), document, { revision: to }) }}
    >
      {error && isMistake(error) && <Refused error={error} allowed={allowed} />}
      {error && !isMistake(error) && (error.status === 409 ? <p class="note">{error.message}</p> : <Failure error={error} retry={retry} />)}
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
          {plans.map((plan) => (
            <div key={plan.id}>
              {group && <h3>{plan.id}</h3>}
              <Consequences plan={plan} />
            </div>
          ))}
          {value.notice && <p class="note">{value.notice}</p>}
          {value.restores && <p class="note">The deployment keeps today's sites, and the overrides of those that were added since.</p>}
          {(group || (!value.waits && !value.message)) && (
            <p class="reason warn">
              <span>
                After this, changes to the class and the functions in package <strong>{document.package_name}</strong> do not reach{" "}
                {group ? "any member until you apply the files of all members" : "this deployment until you apply the deployment's own file"} again.
              </span>
            </p>
          )}
          {present > 0 && present !== to && <Differences name={name} group={group} from={present} to={to} />}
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

import { useState } from "preact/hooks";
import { Opener } from "./actions";
import { deploymentPath, get, send } from "./api";
import { Next } from "./cells";
import { Patch } from "./code";
import { Confirm, dryRun } from "./confirm";
import { groupOf, subjectOf } from "./group";
import { deployments } from "./live";
import { byName } from "./names";
import { Ago, Empty, Mark, Moment, Said, Sender, listed } from "./parts";
import { Units } from "./plan";
import { Status, useRead } from "./read";
import { deploymentHref } from "./route";
import { useStore } from "./store";
import type { Deployment, Group, Plan, Revision } from "./types";

export const readRevisions = (key: string): Promise<Revision[]> => get(deploymentPath(key, "revisions"));

const readDiff = async (key: string, from: number, to: number): Promise<string> => (await send(deploymentPath(key, "revisions", String(from), "diff") + "?to=" + to)).text();

/** What differs between two revisions of a deployment, or of each member of its group. */
export function Differences({ name, group, from, to }: { name: string; group: Group | undefined; from: number; to: number }) {
  if (!group) return <Difference name={name} from={from} to={to} />;
  return <>{group.members.map((key) => <MemberDifference key={key} name={key} from={from} to={to} />)}</>;
}

function Difference({ name, from, to }: { name: string; from: number; to: number }) {
  const reading = useRead(() => readDiff(name, from, to), [name, from, to]);
  if (reading.value === null) return <Status of={reading} />;
  if (!reading.value) return <p class="soft">The deployment is the same in both revisions; its package changed.</p>;
  return <Patch label={`From revision ${from} to ${to}`} text={reading.value} />;
}

/** A revision of a group may lack a member. */
function MemberDifference({ name, from, to }: { name: string; from: number; to: number }) {
  const reading = useRead(async () => {
    const revisions = await readRevisions(name);
    const [had, has] = [from, to].map((number) => revisions.some((r) => r.revision === number && !r.withdrawn));
    if (had && has) return { patch: await readDiff(name, from, to), word: "does not change" };
    return { patch: "", word: has ? "is added" : had ? "is withdrawn" : "is in neither revision" };
  }, [name, from, to]);
  const { value } = reading;
  if (!value) return <Status of={reading} />;
  if (!value.patch) return <p class="soft">{`${name} ${value.word}.`}</p>;
  return (
    <>
      <p class="soft">{`${name} changes:`}</p>
      <Patch label={`${name} from revision ${from} to ${to}`} text={value.patch} />
    </>
  );
}

/** Every revision that is kept, the newest first, with what it changed and the way back to it. */
export function Revisions({ document }: { document: Deployment }) {
  const name = document.key;
  const behind = document.rollout_status?.behind;
  const present = document.rollout_status?.revision ?? 0;
  const reading = useRead(async () => (await readRevisions(name)).reverse(), [name], [document.resource_version]);
  const { value } = reading;
  const [open, setOpen] = useState(0);
  if (!value) return <Status of={reading} />;
  if (value.length === 0) return <Empty>This deployment has no revision yet.</Empty>;
  return (
    <>
      <Status of={reading} />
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
                        passed <Ago at={r.good_since} /> ago{r.revision === present && behind && `, but has not reached ${listed(behind)}`}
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
                    <Opener kind="deployments" dialog={(close) => <RollBack document={document} revision={r.revision} close={close} />}>
                      {r.group && document.rollout?.group ? "Roll back group…" : "Roll back…"}
                    </Opener>
                  )}
                </span>
              </div>
              {open === r.revision && before && <Differences name={name} group={isCommon ? groupOf(document) : undefined} from={before.revision} to={r.revision} />}
            </li>
          );
        })}
      </ol>
    </>
  );
}

function whatChanged(r: Revision): string {
  if (r.cause) return r.cause + ";";
  return r.changed ? `${r.changed} changed;` : r.revision === 1 ? "first revision;" : "planned again;";
}

/** Shows what a return would do, and makes it. Revision 0 leaves the choice to the server. */
export function RollBack({ document, revision, close }: { document: Deployment; revision: number; close: () => void }) {
  const { key } = document;
  const group = groupOf(document);
  const present = useStore(deployments).byKey.get(key)?.revision ?? document.rollout_status?.revision ?? 0;
  const targetOf = (plan: Plan | undefined): number => plan?.revision ?? revision;
  return (
    <Confirm<Plan>
      title={(plan) => `Roll back ${subjectOf(key, group)} to ${targetOf(plan) ? `revision ${targetOf(plan)}` : "an earlier revision"}`}
      command={(plan) => `oprc-pm rollout undo ${key}${targetOf(plan) ? ` --to-revision=${targetOf(plan)}` : ""}`}
      kind="deployments"
      close={close}
      preview={(allowed) => dryRun("POST", allowed.on(deploymentPath(key, "rollback")), revision ? { revision } : {})}
      action={(plan) => ({ name: `Roll back ${group ? "all members " : ""}to revision ${targetOf(plan)}` })}
      refusal={() =>
        !revision && (
          <p>
            <a href={deploymentHref(key, "history")} onClick={close}>
              Choose a revision in the history
            </a>
          </p>
        )
      }
    >
      {(plan) => (
        <>
          {[plan, ...(plan.others ?? [])].sort((a, b) => byName(a.id, b.id)).map((one) => (
            <div key={one.id}>
              {group && <h3>{one.id}</h3>}
              <Units plan={one} />
            </div>
          ))}
          {plan.notice && <p class="note">{plan.notice}</p>}
          {plan.restores && <p class="note">The deployment keeps today's sites, and the overrides of those that were added since.</p>}
          {(group || (!plan.waits && !plan.message)) && (
            <p class="reason warn">
              <span>
                After this, changes to the class and the functions in package <strong>{document.package_name}</strong> do not reach {group ? "any member" : "this deployment"} until you ship the fix.
              </span>
            </p>
          )}
          {present > 0 && present !== targetOf(plan) && <Differences name={key} group={group} from={present} to={targetOf(plan)} />}
        </>
      )}
    </Confirm>
  );
}
